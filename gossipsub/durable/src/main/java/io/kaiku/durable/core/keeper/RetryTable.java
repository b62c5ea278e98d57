package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.FailureState.Resolved;
import io.kaiku.durable.core.rpc.FailureState.Retry;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The dead letters of one subscription that wait for their retry, and those whose retry has ended.
 * Keepers merge both by union.
 */
final class RetryTable {
  /** The most retries in a grant. */
  private static final int MAX_OFFERED = 128;

  /** The size after which no further batch is sent for one heartbeat. */
  private static final int MAX_FETCH_BYTES = 1 << 20;

  /** The widest gap between resolved dead letters that is read in order to close it. */
  private static final int MAX_GAP = 64;

  private static final Comparator<Resolved> OLDEST_FIRST =
      Comparator.comparingLong(Resolved::timeMs).thenComparing(Resolved::stream);

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Supplier<String> subscription;
  private final NavigableSet<Retry> pending = new TreeSet<>(Retry.ORDER);
  private final Map<StreamId, Resolved> resolved = new TreeMap<>();

  RetryTable(KeeperContext context, StreamIndex streams, Supplier<String> subscription) {
    this.subscription = subscription;
    this.context = context;
    this.streams = streams;
  }

  List<Retry> pending() {
    return List.copyOf(pending);
  }

  List<Resolved> resolved() {
    return List.copyOf(resolved.values());
  }

  /**
   * Returns the first retries of each given bucket, so that a failing retry does not hold up the
   * other buckets.
   */
  List<Retry> offeredTo(long buckets) {
    List<Retry> own =
        pending.stream().filter(retry -> BucketOffsets.contains(buckets, retry.bucket())).toList();
    long each = MAX_OFFERED / Math.max(1, own.stream().mapToInt(Retry::bucket).distinct().count());
    int[] counts = new int[BucketOffsets.BUCKETS];
    List<Retry> offered = new ArrayList<>();
    for (Retry retry : own) {
      if (counts[retry.bucket()]++ < each) {
        offered.add(retry);
      }
    }
    return offered;
  }

  boolean hasPending() {
    return !pending.isEmpty();
  }

  InterventionState stateOf(Retry retry) {
    if (isResolved(retry.letter())) {
      return InterventionState.RESOLVED;
    }
    if (!isOpen(retry.letter(), retry.event())) {
      return InterventionState.NO_EVENT;
    }
    return pending.contains(retry) ? InterventionState.PENDING : InterventionState.OPEN;
  }

  /** Returns whether a dead letter is not resolved, and the topic still has its event. */
  boolean isOpen(EventRef letter, EventRef event) {
    KeptStream stream = streams.get(event.stream());
    return !isResolved(letter)
        && stream != null
        && event.number() <= stream.stable
        && !stream.gone.contains(event.number());
  }

  /** Adds the retry that a manager requests, if that is possible, and returns whether it has. */
  boolean add(Retry retry) {
    return stateOf(retry) == InterventionState.OPEN
        && pending.size() < FailureState.MAX_RETRIES
        && pending.add(retry);
  }

  /** Resolves open dead letters without a retry, and returns whether there were any. */
  boolean discard(List<Retry> letters) {
    return merge(
        List.of(),
        letters.stream()
            .filter(retry -> isOpen(retry.letter(), retry.event()))
            .map(Retry::resolved)
            .toList());
  }

  /**
   * Merges what another peer knows, and forgets what has expired. Returns whether anything has
   * changed.
   */
  boolean merge(List<Retry> retries, List<Resolved> ended) {
    List<Resolved> before = resolved();
    ended.forEach(some -> resolved.merge(some.stream(), some, this::union));
    resolved.values().removeIf(some -> some.timeMs() < context.forgetBeforeMs() && areGone(some));
    boolean changed = pending.removeIf(retry -> isResolved(retry.letter()) || isExpired(retry));
    for (Retry retry : retries) {
      changed |=
          pending.size() < 2 * FailureState.MAX_RETRIES
              && !isResolved(retry.letter())
              && !isExpired(retry)
              && pending.add(retry);
    }
    forgetExcess();
    return changed || !before.equals(resolved());
  }

  /**
   * Adds resolved dead letters, together with the letters of other subscriptions that lie between
   * them and the previous ones. Interleaved letters would otherwise each need an interval, and
   * those beyond the limit would be open again, and hold back the topic for good.
   */
  private Resolved union(Resolved known, Resolved other) {
    Ranges added = other.letters().minus(known.letters());
    Ranges all = known.letters().union(added);
    // More intervals than one request has come from another keeper, which has closed their gaps.
    for (int i = 0; i < Math.min(added.size(), FailureState.MAX_RETRIES); i++) {
      long last = added.first(i) - 1;
      long first = all.intersect(Ranges.of(1, last)).highest() + 1;
      if (first <= last && last - first < MAX_GAP && areOfOthers(known.stream(), first, last)) {
        all = all.union(Ranges.of(first, last));
      }
    }
    return new Resolved(known.stream(), all, Math.max(known.timeMs(), other.timeMs()));
  }

  private boolean areOfOthers(StreamId stream, long first, long last) {
    StreamIndex dead = streams.sibling();
    KeptBatch record = null;
    for (long number = first; dead != null && number <= last; number++) {
      if (record == null || !record.contains(number)) {
        record = KeptBatch.read(dead.store(), stream, number);
      }
      if (record == null) {
        return false;
      }
      DeadLetterRecord letter = letterIn(record, (int) (number - record.first()));
      if (letter != null && letter.subscription().equals(subscription.get())) {
        return false;
      }
    }
    return dead != null;
  }

  /** Returns null if the event is no dead letter, as any reader can write to their topic. */
  static @Nullable DeadLetterRecord letterIn(KeptBatch record, int index) {
    try {
      return DeadLetterRecord.decode(
          DeadLetterRecord.originOf(record.stream().topic()),
          record.signed().entry(index).payload());
    } catch (MalformedException e) {
      return null;
    }
  }

  /** Forgets the oldest resolved dead letters, which then count as open again. */
  private void forgetExcess() {
    int excess =
        resolved.values().stream().mapToInt(some -> some.letters().size()).sum()
            - FailureState.MAX_INTERVALS;
    while (excess > 0 || resolved.size() > FailureState.MAX_RESOLVED) {
      Resolved oldest = Collections.min(resolved.values(), OLDEST_FIRST);
      Ranges forgotten = excess > 0 ? oldest.letters().limit(excess) : oldest.letters();
      excess -= forgotten.size();
      if (forgotten.equals(oldest.letters())) {
        resolved.remove(oldest.stream());
      } else {
        resolved.put(
            oldest.stream(),
            new Resolved(oldest.stream(), oldest.letters().minus(forgotten), oldest.timeMs()));
      }
    }
  }

  void clear() {
    pending.clear();
    resolved.clear();
  }

  /**
   * Returns the batches of pending retries that this keeper holds, as far as they fit into one
   * response.
   */
  List<Bytes> batchesOf(List<Retry> wanted) {
    List<Bytes> batches = new ArrayList<>();
    StoredBatch last = null;
    long bytes = 0;
    for (Retry retry : wanted) {
      EventRef event = retry.event();
      boolean isCovered =
          last != null
              && last.stream().equals(event.stream())
              && last.first() <= event.number()
              && event.number() <= last.last();
      if (!isCovered && bytes < MAX_FETCH_BYTES && stateOf(retry) == InterventionState.PENDING) {
        last = context.store.read(event.stream(), event.number());
        if (last != null) {
          batches.add(last.body());
          bytes += last.size();
        }
      }
    }
    return batches;
  }

  private boolean isResolved(EventRef letter) {
    Resolved some = resolved.get(letter.stream());
    return some != null && some.letters().contains(letter.number());
  }

  /** The time of an imported event does not show when its dead letter expires. */
  private boolean areGone(Resolved some) {
    StreamIndex dead = streams.sibling();
    return dead != null && dead.store().held(some.stream()).intersect(some.letters()).isEmpty();
  }

  private boolean isExpired(Retry retry) {
    KeptStream stream = streams.get(retry.event().stream());
    return stream == null
        ? retry.timeMs() < context.forgetBeforeMs()
        : stream.gone.contains(retry.event().number());
  }
}
