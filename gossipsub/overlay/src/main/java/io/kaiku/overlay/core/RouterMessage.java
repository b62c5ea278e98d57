package io.kaiku.overlay.core;

import com.google.protobuf.ByteString;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.overlay.proto.Report;
import io.kaiku.overlay.proto.Route;
import io.kaiku.overlay.proto.Update;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A message of the {@link ReportRouter}.
 *
 * @param distances the sender's distance from each watcher to which it has a route. They replace
 *     those of its earlier messages
 */
public record RouterMessage(Map<PeerId, Integer> distances, List<RoutedReport> reports) {
  /** The size limit of a message. */
  public static final int MAX_BYTES = 256 << 10;

  /** The response to every message. */
  public static final RouterMessage ACK = new RouterMessage(Collections.emptyMap(), List.of());

  /** The most watchers to which reports are routed. For more, the topic is cheaper. */
  static final int MAX_WATCHERS = 8;

  /** The distance that counts as unreachable, and the most hops of a report. */
  static final int MAX_DISTANCE = 16;

  static final int MAX_REPORTS = 256;

  static final int MAX_PEER_BYTES = 64;

  /** The total size of the signed statuses that fit into a message with all other fields. */
  static final int MAX_REPORT_BYTES = MAX_BYTES - MAX_WATCHERS * 2 * MAX_PEER_BYTES;

  /**
   * A status on its way to a watcher.
   *
   * @param hops the number of peers that have forwarded it
   */
  public record RoutedReport(PeerId watcher, int hops, SignedStatus status) {}

  /** Returns the protobuf encoding. */
  public Bytes encode() {
    var message = Update.newBuilder();
    distances.forEach(
        (watcher, distance) ->
            message.addRoutes(
                Route.newBuilder()
                    .setWatcher(ProtoBytes.toByteString(watcher.bytes()))
                    .setDistance(distance)));
    for (RoutedReport report : reports) {
      message.addReports(
          Report.newBuilder()
              .setWatcher(ProtoBytes.toByteString(report.watcher.bytes()))
              .setHops(report.hops)
              .setSignature(ProtoBytes.toByteString(report.status.signature()))
              .setStatus(ProtoBytes.toByteString(report.status.status())));
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message without verifying its signatures. */
  public static RouterMessage decode(Bytes encoded) throws MalformedException {
    Update message = OverlayLimits.UPDATE.parse(encoded, Update.parser());
    Map<PeerId, Integer> distances = new LinkedHashMap<>();
    for (Route route : message.getRoutesList()) {
      distances.put(PeerId.fromBytes(copy(route.getWatcher())), bounded(route.getDistance()));
    }
    List<RoutedReport> reports = new ArrayList<>();
    for (Report report : message.getReportsList()) {
      reports.add(
          new RoutedReport(
              PeerId.fromBytes(copy(report.getWatcher())),
              bounded(report.getHops()),
              new SignedStatus(copy(report.getSignature()), copy(report.getStatus()))));
    }
    return new RouterMessage(distances, reports);
  }

  /** Copies a field, so that a queued report does not keep its whole message in memory. */
  private static Bytes copy(ByteString field) {
    return ProtoBytes.fromByteString(field).compact();
  }

  private static int bounded(int unsigned) {
    return Math.clamp(Integer.toUnsignedLong(unsigned), 0, MAX_DISTANCE);
  }
}
