package io.kaiku.durable.core.client;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.List;

/** What a {@link SubscriptionMember} needs from the application, or reports to it. */
public sealed interface MemberEvent {

  /**
   * A task, whose result must be returned with its ticket. Until then, its buckets wait and its
   * events are not committed.
   */
  sealed interface Task extends MemberEvent {
    long ticket();
  }

  /**
   * Calls the handler for some events, in their order, until one call fails. The caller may stop
   * earlier, and the remaining events are then handed out again.
   *
   * @param untilMs the time from which no call may start, because a lease may have run out
   */
  record Handle(long ticket, List<Call> calls, long untilMs) implements Task {}

  /**
   * One call of the handler.
   *
   * @param attempt from 1, counted by this member
   * @param token the fencing token of the lease of the event's bucket
   */
  record Call(
      Batch batch, int index, EventAttributes attributes, int bucket, int attempt, long token) {}

  /** Stores an event as a dead letter. It has succeeded once that is acknowledged. */
  record DeadLetter(long ticket, Batch batch, int index, int attempts, String cause)
      implements Task {}

  /**
   * Notifies the application that events have expired or were given up. The range includes all
   * subjects and buckets.
   */
  record Missed(long ticket, StreamId stream, long first, long last) implements Task {}

  /** The subscription exists, so it will receive every event that is acknowledged from now on. */
  record Ready() implements MemberEvent {}

  /** Too few keepers respond, or store the progress of the member. It is repeated. */
  record Waiting(String cause) implements MemberEvent {}

  /** Another member does something else with its share of the events. It is repeated. */
  record RolesDiffer(String own, String other) implements MemberEvent {}

  /** The member has ended, because it cannot work. */
  record Failed(String cause, boolean isDenied) implements MemberEvent {
    Failed(String cause) {
      this(cause, false);
    }
  }

  /** The member has ended as requested, and a majority has its progress. */
  record Stopped() implements MemberEvent {}
}
