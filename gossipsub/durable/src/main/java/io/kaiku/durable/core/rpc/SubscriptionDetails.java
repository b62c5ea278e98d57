package io.kaiku.durable.core.rpc;

import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * The members and the failing events of a subscription, as one keeper sees them.
 *
 * @param blockedCount the number of failing events, of which {@code blocked} has those that failed
 *     first
 * @param retries the number of dead letters that wait for their retry
 */
public record SubscriptionDetails(
    boolean stalled, int blockedCount, int retries, List<Member> members, List<Blocked> blocked) {
  /** What a keeper of release 1.0 reports. */
  public static final SubscriptionDetails NONE =
      new SubscriptionDetails(false, 0, 0, List.of(), List.of());

  /** The most members, and the most failing events, in the report of a topic. */
  public static final int MAX_ROWS = 2_048;

  /** A subscription is stalled when an event has failed this often, or for this long. */
  private static final int STALL_ATTEMPTS = 3;

  private static final long STALL_FAILING_MS = 10_000;

  /** It is also stalled when events have waited this long without any progress. */
  private static final long STALL_IDLE_MS = 60_000;

  /**
   * What a member reports of itself.
   *
   * @param stuck whether it has given up its share, because its application takes no events
   */
  public record Load(String dataCentre, int concurrency, int running, int queued, boolean stuck) {
    /** The load of a member that does not report one. */
    public static final Load UNKNOWN = new Load("", 0, 0, 0, false);

    /** Truncates the name of the data centre. */
    public Load {
      dataCentre = FailedEvent.truncate(dataCentre, DurableMessage.MAX_TEXT_BYTES);
    }
  }

  /** A member, with the number of its buckets. */
  public record Member(long id, PeerId peer, int buckets, Load load) {}

  /** A failing event, with the ID of the member that owns its bucket, or 0. */
  public record Blocked(FailedEvent failure, long member) {}

  /**
   * Returns whether a subscription needs attention.
   *
   * @param waitingMs how long events have waited without any progress
   */
  public static boolean isStalled(
      List<Member> members, List<Blocked> blocked, long waitingMs, long clockMs) {
    return waitingMs >= STALL_IDLE_MS
        || members.stream().anyMatch(member -> member.load.stuck)
        || blocked.stream()
            .map(Blocked::failure)
            .anyMatch(
                failure ->
                    failure.attempts().count() >= STALL_ATTEMPTS
                        || clockMs - failure.sinceMs() >= STALL_FAILING_MS);
  }

  /** Returns a copy without keys and errors. */
  public SubscriptionDetails redacted() {
    return new SubscriptionDetails(
        stalled,
        blockedCount,
        retries,
        members,
        blocked.stream().map(one -> new Blocked(one.failure.redacted(), one.member)).toList());
  }
}
