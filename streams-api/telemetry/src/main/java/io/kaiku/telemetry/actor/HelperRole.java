package io.kaiku.telemetry.actor;

import io.kaiku.kernel.disk.Disk;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.telemetry.core.AggregatorKeys;
import io.kaiku.telemetry.core.HelperMachine;
import io.kaiku.telemetry.core.TelemetryCodec;
import io.kaiku.telemetry.core.TelemetryMachine;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.io.IOException;
import java.util.List;

/** Serves the requests of leaders. */
record HelperRole(List<AggregatorKeys> tasks, Disk disk) implements TelemetryRole {
  /** A leader has one request in flight for each of its tasks. */
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(30_000, new PeerQuota.Bounds(32, 512));

  static UnaryProtocol<TelemetryMessage> aggregateProtocol() {
    return UnaryProtocol.of(
            TelemetryCodec.AGGREGATE_PROTOCOL,
            TelemetryCodec.MAX_REQUEST_BYTES,
            TelemetryCodec::encode,
            (connection, message) -> TelemetryCodec.decodeRequest(message))
        .responses(
            TelemetryCodec.MAX_RESPONSE_BYTES,
            (connection, message) -> TelemetryCodec.decodeResponse(message));
  }

  @Override
  public TelemetryMachine machine(ProtocolContext context) throws IOException {
    Tools tools = context.tools();
    return new HelperMachine(tasks, disk, tools.random(), tools.clock().nowMs());
  }

  @Override
  public Carrier<TelemetryMessage> carrier() {
    return aggregateProtocol().carrier(BOUNDS);
  }

  @Override
  public List<String> protocols() {
    return List.of(TelemetryCodec.AGGREGATE_PROTOCOL);
  }
}
