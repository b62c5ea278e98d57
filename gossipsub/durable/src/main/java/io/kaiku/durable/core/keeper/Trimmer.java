package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.keeper.StreamIndex.KeptStream;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Applies the {@link Trimming} of a topic. Each keeper does so by itself.
 *
 * <p>A position does not show which events a subscription has handled, and which it has only passed
 * because of their subject or their bucket. The trimmer therefore reads each record in which a
 * position has advanced, and decides on the single events. It works in limited steps.
 *
 * <p>A keeper that has missed a commit only retains too much. A keeper that has missed the creation
 * of a subscription would remove its events, so it concludes from the absence of a subscription or
 * of a commit only for <em>confirmed</em> events: those that were stable before it last polled a
 * majority.
 */
final class Trimmer {
  private static final long STEP_BYTES = 2 << 20;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final SubscriptionTable subscriptions;
  private final Replicator replicator;

  private final Map<String, Examined> examined = new TreeMap<>();

  /** The events whose fate may have changed since they were last read. */
  private final Map<StreamId, Ranges> due = new TreeMap<>();

  private Trimming.Policy policy = Trimming.Policy.LIMITS;
  private Map<StreamId, Long> confirmed = new HashMap<>();

  /** The ends of the streams at {@link #pollingSinceMs}, or null if it awaits no polls. */
  private @Nullable Map<StreamId, Long> unconfirmed;

  private long pollingSinceMs;
  private long budgetBytes;

  /** A subscription as of the last step. */
  private record Examined(
      Definition definition, SubjectFilter filter, Map<StreamId, BucketOffsets> offsets) {
    long startIn(StreamId stream) {
      return definition.start().getOrDefault(stream, 0L);
    }

    BucketOffsets positionIn(StreamId stream) {
      return offsets.getOrDefault(stream, BucketOffsets.NONE);
    }
  }

  Trimmer(
      KeeperContext context,
      StreamIndex streams,
      SubscriptionTable subscriptions,
      Replicator replicator) {
    this.context = context;
    this.streams = streams;
    this.subscriptions = subscriptions;
    this.replicator = replicator;
  }

  /** Confirms events. Unlike a step, it must not run while the response to a poll is applied. */
  void tick() {
    if (!context.order.trimming().removesFinished() || context.manifest.hasOneKeeper()) {
      return;
    }
    if (unconfirmed != null && replicator.isInformedSince(pollingSinceMs)) {
      confirm(unconfirmed);
      unconfirmed = null;
    }
    if (unconfirmed == null && !ends().equals(confirmed)) {
      unconfirmed = ends();
      pollingSinceMs = context.nowMs - 1;
      replicator.onNews(keeper -> true);
    } else if (unconfirmed != null) {
      replicator.onNews(keeper -> !replicator.isUpToDateSince(pollingSinceMs, keeper::equals));
    }
  }

  private Map<StreamId, Long> ends() {
    Map<StreamId, Long> ends = new HashMap<>();
    streams.all().forEach(stream -> ends.put(stream.id, stream.stable));
    return ends;
  }

  private void confirm(Map<StreamId, Long> ends) {
    if (policy == Trimming.Policy.INTEREST) {
      ends.forEach((id, last) -> markDue(id, Ranges.of(confirmedIn(id) + 1, last)));
    }
    confirmed = ends;
  }

  private long confirmedIn(StreamId stream) {
    return confirmed.getOrDefault(stream, 0L);
  }

  private void markDue(StreamId stream, Ranges events) {
    if (!events.isEmpty()) {
      due.merge(stream, events, Ranges::union);
    }
  }

  /**
   * Removes the events that are purged, or that the subscriptions have finished with. Returns false
   * if it has left some records for another step.
   */
  boolean step() {
    Trimming.Policy wanted = context.order.trimming().policy();
    if (wanted != policy) {
      policy = wanted;
      examined.clear();
      due.clear();
      confirmed = new HashMap<>();
    }
    budgetBytes = STEP_BYTES;
    context.order.applyPurge();
    // Unlike a work queue, a topic can give up the policy INTEREST.
    if (policy == Trimming.Policy.WORK_QUEUE
        || (policy == Trimming.Policy.INTEREST && context.order.knowsSettings())) {
      if (context.manifest.hasOneKeeper()) {
        confirm(ends());
      }
      followSubscriptions();
      due.keySet().removeIf(id -> streams.get(id) == null);
      due.replaceAll((id, events) -> examine(Objects.requireNonNull(streams.get(id)), events));
      due.values().removeIf(Ranges::isEmpty);
    }
    for (KeptStream stream : streams.all()) {
      if (policy != Trimming.Policy.LIMITS || stream.removed.count() > 0) {
        settle(stream);
      }
    }
    return budgetBytes > 0;
  }

  private void followSubscriptions() {
    for (Examined old : List.copyOf(examined.values())) {
      Definition current = subscriptions.definitionOf(old.definition.name());
      if (current == null
          || !current.generation().equals(old.definition.generation())
          || !current.subjects().equals(old.definition.subjects())) {
        examined.remove(old.definition.name());
        for (KeptStream stream : streams.all()) {
          long passed = Math.max(old.startIn(stream.id), old.positionIn(stream.id).lowest(-1));
          markDue(stream.id, Ranges.of(passed + 1, stream.stable));
        }
      }
    }
    for (KeptSubscription live : subscriptions.live().toList()) {
      Examined known =
          examined.computeIfAbsent(
              live.definition.name(),
              name ->
                  new Examined(
                      live.definition,
                      new SubjectFilter(live.definition.subjects()),
                      new HashMap<>()));
      known.offsets.keySet().retainAll(live.offsets.keySet());
      live.offsets.forEach(
          (stream, position) -> {
            Ranges passed = position.finishedBeyond(known.positionIn(stream));
            markDue(stream, passed.minus(Ranges.of(1, known.startIn(stream))));
            known.offsets.put(stream, position);
          });
    }
  }

  /** Reads some events, and returns those that it could not read yet. */
  private Ranges examine(KeptStream stream, Ranges events) {
    long end = policy == Trimming.Policy.INTEREST ? confirmedIn(stream.id) : stream.stable;
    Ranges readable =
        events.minus(stream.gone).intersect(stream.synced).intersect(Ranges.of(1, end));
    long number = nextIn(readable, stream, 1);
    while (number != Long.MAX_VALUE && budgetBytes > 0) {
      KeptBatch record = read(stream, number);
      if (record == null) {
        break;
      }
      for (; number <= record.last(); number = nextIn(readable, stream, number + 1)) {
        int index = (int) (number - record.first());
        if (!record.isDuplicate(index) && !isNeeded(record, index)) {
          streams.remove(stream, number);
        }
      }
    }
    // The confirmation of the later events makes them due again.
    return events
        .intersect(Ranges.of(1, policy == Trimming.Policy.INTEREST ? end : events.highest()))
        .minus(stream.gone)
        .minus(readable.intersect(Ranges.of(1, Math.min(number - 1, end))));
  }

  /** Returns the next of some events that is not removed, or {@link Long#MAX_VALUE}. */
  private static long nextIn(Ranges events, KeptStream stream, long from) {
    long number = events.ceiling(from);
    while (number != Long.MAX_VALUE && stream.removed.nextAbsent(number) != number) {
      number = events.ceiling(stream.removed.nextAbsent(number));
    }
    return number;
  }

  private @Nullable KeptBatch read(KeptStream stream, long number) {
    KeptBatch record = KeptBatch.read(context.store, stream.id, number);
    budgetBytes -= StreamIndex.READ_BYTES + (record == null ? 0 : record.size());
    return record;
  }

  private boolean isNeeded(KeptBatch record, int index) {
    long number = record.first() + index;
    EventAttributes attributes = EventAttributes.decode(record.entry(index).attributes());
    int bucket = BucketOffsets.bucketOf(attributes.key(), number);
    boolean isHandled = false;
    for (Examined one : examined.values()) {
      if (number > one.startIn(record.stream()) && one.filter.test(attributes.subject())) {
        if (!one.positionIn(record.stream()).isFinished(bucket, number)) {
          return true;
        }
        isHandled = true;
      }
    }
    return !isHandled && policy == Trimming.Policy.WORK_QUEUE;
  }

  /** Finds the oldest event that a stream retains. */
  private void settle(KeptStream stream) {
    KeptBatch record = null;
    while (true) {
      long next = stream.removed.nextAbsent(stream.gone.runEnd(stream.removed.settled + 1) + 1);
      stream.removed.settled = next - 1;
      if (stream.gone.contains(next)) {
        continue;
      } else if (next > stream.stable || stream.duplicates.all().runAt(next) == null) {
        return;
      }
      if (record == null || !record.contains(next)) {
        record = budgetBytes > 0 ? read(stream, next) : null;
      }
      if (record == null || !record.isDuplicate((int) (next - record.first()))) {
        return;
      }
      stream.removed.settled = next;
    }
  }

  /** Returns whether the topic refuses new events, after some that are on their way to it. */
  boolean isFull(long admitted) {
    long maxEvents = context.order.trimming().maxEvents();
    if (maxEvents == 0
        || context.manifest.retention().discardsOldest()
        || streams.retained() + admitted < maxEvents) {
      return false;
    }
    var unused = step();
    return streams.retained() + admitted >= maxEvents;
  }

  /**
   * Discards the oldest events beyond the topic's maximum number. A topic that refuses new events
   * instead keeps a surplus, which the last batch or a lower limit can cause.
   */
  void enforceMaxEvents() {
    long room = context.order.trimming().maxEvents();
    if (room == 0
        || !context.manifest.retention().discardsOldest()
        || streams.retained() <= room
        || !context.order.knowsSettings()
        || !step()
        || !due.isEmpty()) {
      return;
    }
    for (KeptStream stream : streams.newestFirst()) {
      long end = policy == Trimming.Policy.LIMITS ? stream.stable : confirmedIn(stream.id);
      if (!Ranges.of(1, end).minus(stream.gone).minus(stream.duplicates.counted()).isEmpty()) {
        return;
      }
      long retained = stream.retainedIn(0, end);
      if (retained > room) {
        streams.markGone(stream, Ranges.of(1, beforeLast(room, stream, end)));
      }
      room = Math.max(0, room - retained);
    }
  }

  /** Returns the highest number that is certainly followed by some events, up to an end. */
  private static long beforeLast(long events, KeptStream stream, long end) {
    long low = stream.gone.runEnd(1);
    for (long high = end; low < high; ) {
      long middle = high - (high - low) / 2;
      if (stream.retainedIn(middle, end) >= events) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    Duplicates.Run interpolated = stream.duplicates.all().runAt(low + 1);
    return interpolated == null || interpolated.isPure() ? low : interpolated.first() - 1;
  }

  /** Lets the removed events up to the oldest retained one go, if they are older than a time. */
  void release(long beforeMs) {
    for (KeptStream stream : streams.all()) {
      if (stream.removed.settled > stream.gone.runEnd(1)) {
        long last = stream.lastBefore(beforeMs, context.store);
        streams.markGone(stream, Ranges.of(1, Math.min(last, stream.removed.settled)));
      }
    }
  }

  /**
   * Returns the time of the oldest event of a work queue if no subscription takes it, or else 0.
   */
  long unclaimedMs() {
    for (KeptStream stream :
        policy == Trimming.Policy.WORK_QUEUE
            ? streams.newestFirst().reversed()
            : List.<KeptStream>of()) {
      long number = stream.removed.settled + 1;
      KeptBatch record = number > stream.stable ? null : read(stream, number);
      if (record != null) {
        String subject =
            EventAttributes.decode(record.entry((int) (number - record.first())).attributes())
                .subject();
        return examined.values().stream()
                .anyMatch(one -> number > one.startIn(stream.id) && one.filter.test(subject))
            ? 0
            : record.timeMs();
      }
    }
    return 0;
  }
}
