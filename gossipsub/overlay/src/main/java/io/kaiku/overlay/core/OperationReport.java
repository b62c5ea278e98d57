package io.kaiku.overlay.core;

import io.kaiku.swarm.peers.PeerLabels;
import java.util.List;

/**
 * The part of a {@link MemberStatus} that describes its recent publishes, handlers and calls.
 *
 * @param periodMs the time in which the operations have ended
 * @param omitted whether the member had more kinds of operations than fit
 */
public record OperationReport(long periodMs, List<Entry> entries, boolean omitted) {
  public static final int MAX_ENTRIES = 64;
  public static final int MAX_SERVERS = 4;

  private static final int MAX_NAME = 256;

  /**
   * What the operations of an entry have in common.
   *
   * @param operation such as {@code publish} or {@code call}
   * @param destination the topic, the subject or the service
   * @param name the subscription, the queue group or the method; may be empty
   * @param serverDataCentre where a call was sent to; may be empty
   */
  public record Key(String operation, String destination, String name, String serverDataCentre) {}

  /**
   * The totals of some operations.
   *
   * @param servers some of the peers to which the calls were sent
   * @param durations those of all the operations, including the failed ones
   */
  public record Entry(Key key, List<String> servers, long errors, Durations durations) {}

  /** Returns this report within the limits that {@link MemberStatus#sanitised} describes. */
  OperationReport sanitised() {
    return new OperationReport(
        Math.max(1, periodMs),
        MemberStatus.truncate(entries, MAX_ENTRIES, OperationReport::sanitise),
        omitted || entries.size() > MAX_ENTRIES);
  }

  private static Entry sanitise(Entry entry) {
    return new Entry(
        new Key(
            PeerLabels.clean(entry.key.operation),
            PeerLabels.clean(entry.key.destination, MAX_NAME),
            PeerLabels.clean(entry.key.name, MAX_NAME),
            PeerLabels.clean(entry.key.serverDataCentre)),
        MemberStatus.truncate(entry.servers, MAX_SERVERS, PeerLabels::clean),
        MemberStatus.number(entry.errors),
        entry.durations.sanitised());
  }
}
