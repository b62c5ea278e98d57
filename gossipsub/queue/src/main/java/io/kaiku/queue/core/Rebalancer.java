package io.kaiku.queue.core;

import io.kaiku.queue.core.OwnerTable.Ownership;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which buckets a member of a queue group takes and passes on. Not thread-safe.
 *
 * <p>Only the owner passes a bucket on. It does so when no event of the bucket is running, the
 * successor receives all events that remain in it, and a status can list exactly which events are
 * unfinished. Each event is therefore handled once. The bucket of a member that has fallen silent
 * goes to the oldest member, which has received the most events. The new owner repeats the events
 * that were handled after the silent member's last status.
 *
 * <p>A bucket leaves its assigned member while that member cannot handle its events: because its
 * filter rejects the next one, a stream does not reach it, or its handler is stuck.
 */
final class Rebalancer<E> {
  /** How long an event waits for a successor that knows nothing of its stream. */
  static final long ORPHAN_MS = 5_000;

  /** How long a stream counts as active after an event. */
  private static final long ACTIVE_MS = 1_000;

  /** How long a bucket stays away from a member whose filter has rejected one of its events. */
  private static final long HOLD_MS = 5_000;

  /** How long an owner with waiting events keeps a bucket that another member asks for. */
  private static final long TURN_MS = 1_000;

  private static final int MAX_ASSIGNMENTS = 16;

  private final LocalMember self;
  private final QueueGroupRoster roster;
  private final OwnerTable table;
  private final QueueGroupDispatcher<E> dispatcher;
  private final MemberBacklog<E> backlog;
  private final QueueGroupStreams streams;

  /** A cache of the results of {@link Buckets#assign}. */
  private final Map<List<Long>, long[]> assignments = new HashMap<>();

  /** The own buckets that are about to be passed on. */
  private long releasing;

  /** Those of them that must first finish their overtaken events. */
  private long catchingUp;

  Rebalancer(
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

  /** Keeps a bucket away for a while from the members whose filters reject a subject. */
  void onDisputed(int bucket, String subject) {
    table.get(bucket).disputedSubject = subject;
    table.get(bucket).disputedUntilMs = self.clockMs + HOLD_MS;
  }

  /** Takes and passes on the buckets for which that is due, and lets the remaining own ones run. */
  void rebalance(long nowMs) {
    // Leaving members count, because all members must agree on the one that takes over.
    if (roster.all().stream().noneMatch(other -> other.isOlderThan(self.startedMs, self.id))) {
      takeOver();
    }
    releasing = 0;
    catchingUp = 0;
    List<RemoteMember> others = roster.staying();
    IntFunction<@Nullable RemoteMember> targets = assignment(others, self.takesShare());
    for (long owned = table.owned(); owned != 0; owned &= owned - 1) {
      int bucket = Long.numberOfTrailingZeros(owned);
      backlog.missEvicted(bucket);
      unblock(bucket);
      RemoteMember successor =
          table.owns(bucket) ? successorOf(bucket, targets.apply(bucket), others) : null;
      if (successor != null) {
        release(bucket, successor);
      }
    }
    dispatcher.schedule(table.owned() & ~releasing, catchingUp, nowMs);
  }

  /** Returns the member to which an own bucket should go now, or null. */
  private @Nullable RemoteMember successorOf(
      int bucket, @Nullable RemoteMember assigned, List<RemoteMember> staying) {
    Ownership entry = table.get(bucket);
    for (RemoteMember other : roster.all()) {
      if (Buckets.contains(other.requested, bucket)
          && (backlog.pending(bucket).isEmpty() || self.clockMs - entry.sinceMs >= TURN_MS)) {
        return other;
      }
    }
    RemoteMember target = assigned;
    Predicate<RemoteMember> accepts = other -> other.subjects.test(entry.disputedSubject);
    if (target != null && self.clockMs < entry.disputedUntilMs && !accepts.test(target)) {
      target =
          assignment(staying.stream().filter(accepts).toList(), self.takesShare()).apply(bucket);
    }
    if (target != null
        && !target.isStalled()
        && meets(bucket, target)
        && canContinue(bucket, target)) {
      return target;
    }
    if (self.takesShare()) {
      return null;
    }
    return staying.stream()
        .filter(other -> (self.inputEnded || meets(bucket, other)) && canContinue(bucket, other))
        .findFirst()
        .orElse(self.stuck ? assigned : null);
  }

  /**
   * Assigns the buckets to the given members, and to the local member if {@code withThis} is set.
   * The returned function yields null for a bucket that no remote member gets.
   */
  private IntFunction<@Nullable RemoteMember> assignment(
      List<RemoteMember> others, boolean withThis) {
    if (others.isEmpty()) {
      return bucket -> null;
    }
    Map<Long, RemoteMember> byId = new HashMap<>();
    others.forEach(other -> byId.put(other.id, other));
    Set<Long> ids = new TreeSet<>(byId.keySet());
    if (withThis) {
      ids.add(self.id);
    }
    if (assignments.size() >= MAX_ASSIGNMENTS) {
      assignments.clear();
    }
    long[] owners = assignments.computeIfAbsent(List.copyOf(ids), Buckets::assign);
    return bucket -> byId.get(owners[bucket]);
  }

  /**
   * Passes an own bucket on if its next event is one that only other members handle. It skips the
   * event if none of them receives it in time.
   */
  private void unblock(int bucket) {
    while (table.owns(bucket)) {
      QueueGroupJob<E> next = backlog.blocker(bucket);
      if (next == null || dispatcher.isRunning(bucket)) {
        return;
      }
      if (!table.get(bucket).overtaken) {
        // Members interleave the streams differently, so each could otherwise wait for the other.
        table.get(bucket).overtaken = true;
        backlog.retainUnblocked(bucket);
        continue;
      }
      boolean overdue = self.tickMs - next.receivedMs >= ORPHAN_MS;
      RemoteMember handler = assignment(roster.handlersOf(next), false).apply(bucket);
      if (handler != null) {
        if (overdue || self.inputEnded || meets(bucket, handler)) {
          // The events that the successor lacks start their streams, so they can run first.
          backlog.trim(bucket, job -> !handler.beganBy(job));
          release(bucket, handler);
        }
        return;
      }
      if (!overdue && roster.anyWants(next)) {
        return;
      }
      next.abandoned |=
          roster.all().stream()
              .anyMatch(other -> other.wants(next) && other.knownSinceMs < next.receivedMs);
      backlog.skip(next);
    }
  }

  /**
   * Returns whether another member receives all events that wait in a bucket, and accepts those
   * that this one wants.
   */
  private boolean canContinue(int bucket, RemoteMember other) {
    for (QueueGroupJob<E> job : backlog.pending(bucket)) {
      boolean rejects = roster.anyRejects(job.subject) && !other.subjects.test(job.subject);
      if (!other.beganBy(job) || (self.wants(job) && (rejects || other.isStalledBefore(job)))) {
        return false;
      }
    }
    return true;
  }

  /** Passes a bucket on, or prepares for that if it would now repeat an event. */
  private void release(int bucket, RemoteMember successor) {
    backlog.updateProgress(bucket);
    if (self.stuck) {
      // The successor makes the next attempt of a hanging call. If none is left, the queue is about
      // to give the event up.
      if (!dispatcher.runsLastAttempt(bucket)) {
        pass(bucket, successor);
      }
      return;
    }
    boolean isExact = streams.fitsInStatus(bucket);
    // If an event keeps failing, repeating those that have overtaken it is better than losing it.
    boolean catchesUp =
        !isExact
            && !(self.isGraceOver()
                && backlog.overtaken(bucket).anyMatch(job -> job.attempts() > 0));
    List<QueueGroupJob<E>> outstanding =
        Stream.concat(
                backlog.retained(bucket).stream(),
                catchesUp ? backlog.overtaken(bucket) : Stream.empty())
            .toList();
    if (outstanding.isEmpty() && !dispatcher.isRunning(bucket)) {
      pass(bucket, successor);
    } else if (self.leaving || outstanding.stream().allMatch(job -> job.attempts() == 0)) {
      // A member that stays does not hold up the other keys of a bucket for a failing one.
      releasing |= 1L << bucket;
      catchingUp |= catchesUp ? 1L << bucket : 0;
    }
  }

  private void pass(int bucket, RemoteMember successor) {
    backlog.advanceIfIdle(bucket);
    table.passTo(bucket, successor.id);
  }

  /**
   * Returns whether this member has received each stream up to the first event that the successor
   * has received, so that a hand-over leaves no gap. It returns false for an active stream of which
   * the successor has received nothing yet.
   */
  private boolean meets(int bucket, RemoteMember successor) {
    return streams.all().stream()
        .allMatch(
            source ->
                source.received == 0
                    || (successor.began(source) == 0
                        ? self.tickMs - source.activeMs >= ACTIVE_MS
                        : Math.max(source.received, source.position(bucket))
                            >= successor.began(source) - 1));
  }

  /** Takes the buckets that have no owner, or whose owner is silent. */
  private void takeOver() {
    boolean settled = roster.isSettled(self.clockMs);
    Map<QueueGroupStream, Long> gaps = new HashMap<>();
    for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
      Ownership entry = table.get(bucket);
      if (entry.term == 0
          ? settled
          : !roster.isAlive(self, entry.owner)
              && self.clockMs - entry.sinceMs >= QueueGroupRoster.SILENCE_MS) {
        if (entry.term > 0) {
          for (QueueGroupStream source : streams.all()) {
            gaps.merge(source, giveUpGap(source, bucket), Math::max);
          }
        }
        table.passTo(bucket, self.id);
      }
    }
    gaps.values().forEach(backlog::addMissed);
  }

  /**
   * Returns an upper bound on the events of a stream that a failed owner has left unfinished in a
   * bucket and that this member has not received.
   */
  private long giveUpGap(QueueGroupStream source, int bucket) {
    long handled = source.position(bucket) > 0 ? source.position(bucket) : source.firstReported - 1;
    long last = source.began == 0 ? source.lastReported : source.began - 1;
    if (last > handled && roster.all().stream().allMatch(other -> other.began(source) == 0)) {
      // No member has these events, and the next takeover must not report them again.
      source.pass(bucket, last);
    }
    return Math.max(0, last - handled);
  }
}
