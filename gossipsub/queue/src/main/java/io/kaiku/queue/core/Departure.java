package io.kaiku.queue.core;

import java.util.List;
import java.util.stream.Stream;

/**
 * Decides when a leaving member of a queue group needs no further events, and when it may stop. Not
 * thread-safe.
 */
final class Departure<E> {
  private final LocalMember self;
  private final QueueGroupRoster roster;
  private final OwnerTable table;
  private final QueueGroupDispatcher<E> dispatcher;
  private final MemberBacklog<E> backlog;
  private final QueueGroupStreams streams;

  Departure(
      LocalMember self,
      QueueGroupRoster roster,
      OwnerTable table,
      QueueGroupDispatcher<E> dispatcher) {
    this.self = self;
    this.roster = roster;
    this.table = table;
    this.dispatcher = dispatcher;
    this.backlog = dispatcher.backlog;
    this.streams = backlog.streams;
  }

  /**
   * Begins to pass on all buckets.
   *
   * @param noMoreEvents whether the subscription has ended. Until then, a bucket is passed on only
   *     once this member has received all events that precede those of its successor.
   */
  void begin(boolean noMoreEvents, long nowMs) {
    if (!self.leaving) {
      self.graceEndMs = nowMs + LocalMember.RETRY_GRACE_MS;
      streams.all().forEach(source -> source.cutoff = source.received);
    }
    self.leaving = true;
    self.inputEnded |= noMoreEvents;
    self.announce();
  }

  /**
   * Drops the events that keep failing and that no other member takes, because they could keep this
   * one from ever leaving.
   */
  void endRetries(long nowMs) {
    if (self.leaving) {
      dispatcher.cancelRetries(this::isTooLate, this::lacksSuccessor, nowMs);
    }
  }

  /**
   * Returns whether a failed event gets no retry, because its next attempt is due after the grace
   * period. A member that is alone decides this without waiting for the period to end.
   */
  private boolean isTooLate(QueueGroupJob<E> failed) {
    return failed.dueMs() >= self.graceEndMs
        && (self.isGraceOver() || (roster.all().isEmpty() && hasHandedOver()));
  }

  private boolean lacksSuccessor(QueueGroupJob<E> job) {
    if (backlog.isRetained(job)) {
      return true;
    }
    // A bucket that is still active has no successor yet. With equal filters, the oldest member
    // takes it as soon as the events that it lacks are gone.
    List<RemoteMember> staying = roster.staying();
    return dispatcher.isActive(job.bucket())
        && (staying.isEmpty()
            || roster.filtersDiffer()
            || !staying.getFirst().beganBy(job)
            || staying.getFirst().isStalledBefore(job));
  }

  /**
   * Returns whether a leaving member needs no further events: it has no buckets, or no other member
   * can take them.
   */
  boolean hasHandedOver() {
    if (!self.leaving) {
      return false;
    }
    if (roster.staying().isEmpty()) {
      return !roster.expectsMember(self.clockMs);
    }
    // A successor that leaves at the same moment reports that in its response.
    return table.owned() == 0
        && roster.all().stream()
            .allMatch(member -> member.leaving || !self.isOutdated(member.confirmed));
  }

  /**
   * Returns whether this member may stop. Its buckets have been passed on, or have been handled if
   * no other member can take them. The other members have acknowledged that, so none has crashed
   * and left events that only this member has.
   */
  boolean hasLeft() {
    if (!self.inputEnded
        || backlog.ownEvents() > 0
        || (dispatcher.queue.size() > 0 && !self.stuck)
        || !hasHandedOver()) {
      return false;
    }
    List<Long> owners = table.owners();
    return table.isComplete()
        && owners.stream().allMatch(owner -> roster.isAlive(self, owner))
        && roster.all().stream()
            .allMatch(
                member ->
                    (member.leaving && !owners.contains(member.id) && member.delegated.isEmpty())
                        || !self.isOutdated(member.confirmed))
        && owed().findAny().isEmpty();
  }

  /** Returns the number of events that this member has yet to finish. */
  int unfinished() {
    return backlog.ownEvents() + (self.leaving ? (int) owed().count() : 0);
  }

  /** Returns the events in the buckets of others that would be lost if this member stopped now. */
  private Stream<QueueGroupJob<E>> owed() {
    List<RemoteMember> staying = roster.staying();
    return roster.all().stream()
        .flatMap(
            owner ->
                backlog
                    .wantedAt(owner)
                    .filter(
                        job ->
                            roster.anyRejects(job.subject)
                                || owner.received(job.source) < job.sequence))
        .filter(job -> staying.stream().noneMatch(member -> member.canHandle(job)));
  }
}
