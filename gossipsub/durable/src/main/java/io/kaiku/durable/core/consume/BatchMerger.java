package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Merges the fetched batches of all streams by timestamp, across pages and keepers.
 *
 * <p>A stream is <em>outstanding</em> while a keeper has announced events of it that have not been
 * fetched. Its <em>watermark</em> is a lower bound for their timestamps. A batch waits until a
 * keeper has announced it, because that announcement also covers all that was stable before it. It
 * then waits until no stream that was outstanding at that moment has a lower watermark. Streams
 * that become outstanding later do not delay it, or a busy topic would never deliver anything.
 */
final class BatchMerger {
  /** The approximate memory of a decoded batch and of each event, beyond their bytes. */
  private static final int BATCH_OVERHEAD_BYTES = 512;

  private static final int EVENT_OVERHEAD_BYTES = 64;

  /**
   * The round number of a batch that is not announced yet, or of a stream that is not outstanding.
   */
  private static final long NEVER = Long.MAX_VALUE;

  private final StreamReader.Destination destination;

  /** The streams that are outstanding or have waiting batches. */
  private final Map<StreamId, Input> inputs = new HashMap<>();

  private final NavigableSet<Waiting> waiting =
      new TreeSet<>(
          Comparator.<Waiting>comparingLong(entry -> entry.timeMs)
              .thenComparingLong(entry -> entry.arrival));

  /** Counts the calls of {@link #release}. */
  private long round;

  private long lastArrival;
  private long bytes;
  private long blockingMs = Long.MAX_VALUE;

  private static final class Input {
    final Deque<Waiting> batches = new ArrayDeque<>();
    long watermarkMs = Long.MIN_VALUE;
    long outstandingRound = NEVER;
  }

  private static final class Waiting {
    final Input input;
    final KeptBatch batch;
    final long timeMs;
    final long arrival;
    final long receivedMs;
    long announcedRound = NEVER;

    Waiting(Input input, KeptBatch batch, long timeMs, long arrival, long receivedMs) {
      this.input = input;
      this.batch = batch;
      this.timeMs = timeMs;
      this.arrival = arrival;
      this.receivedMs = receivedMs;
    }
  }

  BatchMerger(StreamReader.Destination destination) {
    this.destination = destination;
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Returns the approximate memory of the waiting batches. */
  long bytes() {
    return bytes;
  }

  boolean hasWaiting(StreamId stream) {
    Input input = inputs.get(stream);
    return input != null && !input.batches.isEmpty();
  }

  /** Returns the number of the next event to fetch. */
  long next(StreamId stream) {
    Input input = inputs.get(stream);
    long fetched =
        input == null || input.batches.isEmpty() ? 0 : input.batches.getLast().batch.last();
    return Math.max(destination.next(stream), fetched + 1);
  }

  long watermarkMs(StreamId stream) {
    Input input = inputs.get(stream);
    return input == null ? Long.MIN_VALUE : input.watermarkMs;
  }

  /** Returns whether the waiting batches need another stream to be fetched before this one. */
  boolean isAhead(StreamId stream) {
    return watermarkMs(stream) > blockingMs;
  }

  /** Records that the next batch of a stream is not older than a time. */
  void raiseWatermark(StreamId stream, long timeMs) {
    Input input = inputOf(stream);
    input.watermarkMs = Math.max(input.watermarkMs, timeMs);
  }

  /** Adds a batch if it contains the next event to fetch, and returns whether it does. */
  boolean add(KeptBatch batch, long nowMs) {
    if (!batch.contains(next(batch.stream()))) {
      return false;
    }
    Input input = inputOf(batch.stream());
    // A stream keeps its order even if its publisher lets the timestamps fall.
    long timeMs =
        Math.max(batch.timeMs(), input.batches.isEmpty() ? 0 : input.batches.getLast().timeMs);
    var entry = new Waiting(input, batch, timeMs, ++lastArrival, nowMs);
    input.batches.add(entry);
    input.watermarkMs = timeMs;
    waiting.add(entry);
    bytes += sizeOf(batch);
    return true;
  }

  /** Passes the batches that need not wait to the destination, the oldest first. */
  void release(Set<StreamId> outstanding, Predicate<KeptBatch> isAnnounced) {
    round++;
    outstanding.forEach(this::inputOf);
    inputs.forEach(
        (stream, input) ->
            input.outstandingRound =
                outstanding.contains(stream) ? Math.min(input.outstandingRound, round) : NEVER);
    Map<Long, Long> limits = new HashMap<>();
    blockingMs = Long.MAX_VALUE;
    for (Iterator<Waiting> entries = waiting.iterator(); entries.hasNext(); ) {
      Waiting entry = entries.next();
      if (entry.announcedRound == NEVER && isAnnounced.test(entry.batch)) {
        entry.announcedRound = round;
      }
      if (entry.announcedRound != NEVER && blockingMs == Long.MAX_VALUE) {
        long limitMs = limits.computeIfAbsent(entry.announcedRound, this::lowestWatermarkMs);
        if (entry.timeMs <= limitMs) {
          entries.remove();
          deliver(entry);
        } else {
          blockingMs = limitMs;
        }
      }
    }
    inputs.values().removeIf(input -> input.outstandingRound == NEVER && input.batches.isEmpty());
  }

  private long lowestWatermarkMs(long upToRound) {
    return inputs.values().stream()
        .filter(input -> input.outstandingRound <= upToRound)
        .mapToLong(input -> input.watermarkMs)
        .min()
        .orElse(Long.MAX_VALUE);
  }

  /**
   * Passes on the oldest batches regardless of the watermarks, while too much is waiting or they
   * were received before a time.
   */
  void flush(long maxBytes, long receivedBeforeMs) {
    while (!isEmpty() && (bytes > maxBytes || waiting.first().receivedMs < receivedBeforeMs)) {
      deliver(waiting.removeFirst());
    }
  }

  /** Discards the newest batches while too much is waiting. They have to be fetched again. */
  void trim(long maxBytes, Consumer<StreamId> onDiscarded) {
    while (bytes > maxBytes) {
      Waiting entry = waiting.removeLast();
      entry.input.batches.removeLast();
      entry.input.watermarkMs = entry.timeMs;
      bytes -= sizeOf(entry.batch);
      onDiscarded.accept(entry.batch.stream());
    }
  }

  void clear() {
    inputs.clear();
    waiting.clear();
    bytes = 0;
    blockingMs = Long.MAX_VALUE;
  }

  private void deliver(Waiting entry) {
    entry.input.batches.removeFirst();
    bytes -= sizeOf(entry.batch);
    // The position moves ahead when a member gives up buckets.
    if (entry.batch.contains(destination.next(entry.batch.stream()))) {
      destination.onBatch(entry.batch);
    }
  }

  private Input inputOf(StreamId stream) {
    return inputs.computeIfAbsent(stream, same -> new Input());
  }

  private static long sizeOf(KeptBatch batch) {
    return batch.size() + BATCH_OVERHEAD_BYTES + (long) EVENT_OVERHEAD_BYTES * batch.count();
  }
}
