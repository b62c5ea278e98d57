package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Applies the {@link Trimming} of a topic. Each keeper does so by itself.
 *
 * <p>A position does not show which events a subscription has handled, and which it has only passed
 * because of their subject or their bucket. The trimmer therefore reads each record in which a
 * position has advanced, and decides on the single events. It works in limited steps.
 *
 * <p>A keeper that has missed the creation of a subscription would find no interest in its events.
 * It therefore acts on a {@link View} only once that is <em>confirmed</em>: the keeper has polled
 * the others since, and so knows each subscription that existed at the time of the view. A work
 * queue needs no such wait, because it removes only what a subscription has handled.
 */
final class Trimmer {
  private static final long STEP_BYTES = 2 << 20;

  /** The fewest events, and the most intervals, that it releases between retained events. */
  private static final int MIN_RUN = 64;

  private static final int MAX_RUNS = 24;

  /** The time between two releases. */
  private static final long RELEASE_MS = 10_000;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final SubscriptionTable subscriptions;
  private final Replicator replicator;

  /** The subscriptions that decide on the events, as of the last step. */
  private final Map<Definition, Examined> examined = new LinkedHashMap<>();

  /** The events whose fate may have changed since they were last read. */
  private final Map<StreamId, Ranges> due = new TreeMap<>();

  private Trimming.Policy policy = Trimming.Policy.LIMITS;

  /** The confirmed ends of the streams, as of the last step. */
  private Map<StreamId, Long> judged = Collections.emptyMap();

  private View confirmed = View.EMPTY;

  /** The view at {@link #pollingSinceMs}, or null if it awaits no polls. */
  private @Nullable View unconfirmed;

  private long pollingSinceMs;
  private long budgetBytes;
  private long releaseDueMs = Long.MIN_VALUE;

  /** The ends of the streams, and the positions of the subscriptions. */
  private record View(
      Map<StreamId, Long> ends, Map<Definition, Map<StreamId, BucketOffsets>> positions) {
    static final View EMPTY = new View(Collections.emptyMap(), Collections.emptyMap());
  }

  private record Examined(
      Definition definition, Predicate<String> filter, Map<StreamId, BucketOffsets> offsets) {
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

  /** Confirms a view. Unlike a step, it must not run while the response to a poll is applied. */
  void tick() {
    if (!context.order.trimming().removesFinished() || context.manifest.hasOneKeeper()) {
      return;
    }
    if (unconfirmed != null && replicator.isInformedSince(pollingSinceMs)) {
      confirmed = unconfirmed;
      unconfirmed = null;
    }
    if (unconfirmed == null && !view().equals(confirmed)) {
      unconfirmed = view();
      pollingSinceMs = context.nowMs - 1;
    }
    if (unconfirmed != null) {
      replicator.onNews(keeper -> !replicator.isUpToDateSince(pollingSinceMs, keeper::equals));
    }
  }

  private View view() {
    var view = new View(new TreeMap<>(), new LinkedHashMap<>());
    streams.all().forEach(stream -> view.ends.put(stream.id, stream.stable));
    subscriptions
        .live()
        .forEach(
            one -> view.positions.put(withoutOptions(one.definition), new TreeMap<>(one.offsets)));
    return view;
  }

  private static Definition withoutOptions(Definition definition) {
    return definition.with(definition.subjects(), Definition.Options.NONE);
  }

  /**
   * Returns the number up to which it has the commits that a majority had for a stream's events.
   */
  long judgedIn(KeptStream stream) {
    return policy == Trimming.Policy.LIMITS ? stream.stable : judged.getOrDefault(stream.id, 0L);
  }

  /** Runs a step, and returns whether nothing that it knows of is left to be removed. */
  boolean catchUp() {
    return step() && due.isEmpty() && context.order.knowsSettings();
  }

  /** Returns whether an event with a subject would stay in the topic. */
  boolean wouldRetain(String subject) {
    return policy != Trimming.Policy.INTEREST
        || examined.values().stream().anyMatch(one -> one.filter.test(subject));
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
      judged = Collections.emptyMap();
      confirmed = View.EMPTY;
    }
    budgetBytes = STEP_BYTES;
    applyPurge();
    // Unlike a work queue, a topic can give up the policy INTEREST.
    if (policy == Trimming.Policy.WORK_QUEUE
        || (policy == Trimming.Policy.INTEREST && context.order.knowsSettings())) {
      View current = view();
      confirmed = context.manifest.hasOneKeeper() ? current : confirmed;
      follow(policy == Trimming.Policy.INTEREST ? confirmed : current, current);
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

  /** Marks the purged events as gone. */
  private void applyPurge() {
    long purged = context.order.purged();
    for (KeptStream stream : purged == 0 ? List.<KeptStream>of() : streams.all()) {
      streams.markGone(
          stream, Ranges.of(1, Math.min(stream.stable, lastPurgedIn(stream.id, purged))));
    }
  }

  private static long lastPurgedIn(StreamId stream, long purged) {
    LogStream fields = LogStream.of(stream);
    return fields == null ? Long.MAX_VALUE : Math.max(0, purged - fields.base());
  }

  /** Marks the events that a view may release. A later subscription holds all its events. */
  private void follow(View view, View current) {
    if (policy == Trimming.Policy.INTEREST) {
      view.ends.forEach(
          (id, last) -> markDue(id, Ranges.of(judged.getOrDefault(id, 0L) + 1, last)));
    }
    judged = confirmed.ends;
    Map<Definition, Map<StreamId, BucketOffsets>> positions = new LinkedHashMap<>(view.positions);
    current
        .positions
        .keySet()
        .forEach(later -> positions.putIfAbsent(later, Collections.emptyMap()));
    for (Examined old : List.copyOf(examined.values())) {
      if (!positions.containsKey(old.definition)) {
        examined.remove(old.definition);
        for (KeptStream stream : streams.all()) {
          long passed = Math.max(old.startIn(stream.id), old.positionIn(stream.id).lowest(-1));
          markDue(stream.id, Ranges.of(passed + 1, stream.stable));
        }
      }
    }
    positions.forEach(
        (definition, offsets) -> {
          Examined old = examined.get(definition);
          var next =
              new Examined(definition, old == null ? definition.filter() : old.filter, offsets);
          offsets.forEach(
              (stream, position) ->
                  markDue(
                      stream,
                      position
                          .finishedBeyond(old == null ? BucketOffsets.NONE : old.positionIn(stream))
                          .minus(Ranges.of(1, next.startIn(stream)))));
          examined.put(definition, next);
        });
  }

  /** Reads some events, and returns those that it could not read yet. */
  private Ranges examine(KeptStream stream, Ranges events) {
    long end = policy == Trimming.Policy.INTEREST ? judgedIn(stream) : stream.stable;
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

  /**
   * Lets the removed events go that are older than a time: those before the oldest retained event,
   * and long runs between later ones. Keepers announce only a few intervals of events that are
   * gone, so a run must be a good part of the store, unless it extends such an interval.
   */
  void release(long beforeMs) {
    if (context.nowMs < releaseDueMs) {
      return;
    }
    releaseDueMs = context.nowMs + RELEASE_MS;
    for (KeptStream stream : streams.all()) {
      if (stream.removed.count() == 0 && stream.removed.settled <= stream.gone.runEnd(1)) {
        continue;
      }
      long end = stream.lastBefore(beforeMs, context.store);
      streams.release(stream, Ranges.of(1, Math.min(end, stream.removed.settled)));
      Ranges gone = stream.gone;
      for (int i = 1; i < gone.size(); i++) {
        streams.release(stream, runAround(gone.first(i) - 1, stream, end));
        streams.release(stream, runAround(gone.last(i) + 1, stream, end));
      }
      long least = Math.max(MIN_RUN, stream.synced.count() / MAX_RUNS);
      long probe = stream.removed.nextRemoved(stream.removed.settled + 1);
      while (probe <= end && stream.gone.size() < MAX_RUNS) {
        Ranges run = runAround(probe, stream, end);
        if (run.count() >= least) {
          streams.release(stream, run);
        }
        probe = stream.removed.nextRemoved(Math.max(probe + least, run.highest() + 1));
      }
    }
  }

  /** Returns the numbers around one, and up to an end, that belong to no retained event. */
  private static Ranges runAround(long number, KeptStream stream, long end) {
    long next = stream.nextRetained(number);
    return next == number
        ? Ranges.EMPTY
        : Ranges.of(stream.removed.previousAbsent(number - 1) + 1, Math.min(end, next - 1));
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
