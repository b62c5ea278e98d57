package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** Builds and reads the report on the members and the failing events of a subscription. */
public final class SubscriptionDetails {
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

  private SubscriptionDetails() {}

  public static Wire.MemberReport member(long id, PeerId peer, int buckets, Load load) {
    return Wire.MemberReport.newBuilder()
        .setId(id)
        .setPeer(ValueEncoder.peer(peer))
        .setBuckets(buckets)
        .setLoad(ValueEncoder.load(load))
        .build();
  }

  public static Wire.BlockedReport blocked(FailedEvent failure, long member) {
    return Wire.BlockedReport.newBuilder()
        .setFailure(ValueEncoder.failure(failure))
        .setMember(member)
        .build();
  }

  public static PeerId peerOf(Wire.MemberReport member) {
    try {
      return ValueDecoder.peer(member.getPeer());
    } catch (MalformedException e) {
      throw new IllegalArgumentException("the report has not been validated", e);
    }
  }

  public static EventRef eventOf(String topic, Wire.FailedEvent failure) {
    Wire.EventRef event = failure.getEvent();
    try {
      return new EventRef(new ValueDecoder(topic).stream(event.getStream()), event.getNumber());
    } catch (MalformedException e) {
      throw new IllegalArgumentException("the report has not been validated", e);
    }
  }

  /**
   * Returns whether a subscription needs attention.
   *
   * @param waitingMs how long events have waited without any progress
   */
  public static boolean isStalled(
      List<Wire.MemberReport> members,
      List<Wire.BlockedReport> blocked,
      long waitingMs,
      long clockMs) {
    return waitingMs >= STALL_IDLE_MS
        || members.stream().anyMatch(member -> member.getLoad().getStuck())
        || blocked.stream()
            .map(Wire.BlockedReport::getFailure)
            .anyMatch(
                failure ->
                    failure.getAttempts() >= STALL_ATTEMPTS
                        || clockMs - failure.getSinceMs() >= STALL_FAILING_MS);
  }

  /** Returns what a peer may see that has no right to read events: no keys and no errors. */
  public static Wire.SubscriptionDetails redacted(Wire.SubscriptionDetails details) {
    var copy = details.toBuilder().clearBlocked();
    for (Wire.BlockedReport one : details.getBlockedList()) {
      copy.addBlocked(
          one.toBuilder().setFailure(one.getFailure().toBuilder().clearKey().clearError()));
    }
    return copy.build();
  }
}
