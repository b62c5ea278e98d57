package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Writes the records of an ordered topic, and compares them with what the store already holds. */
final class TopicWriter {
  /** The bytes of records after which no further one joins their write. */
  private static final int RUN_BYTES = 48 << 10;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Appender appender;

  /** The records for which there has been no space yet. */
  private final Deque<KeptBatch> unwritten = new ArrayDeque<>(1);

  /** The last written number of each stream, which readers see only once it is durable. */
  private final Map<StreamId, Long> undurable = new LinkedHashMap<>();

  private long unwrittenBytes;
  private Bytes lastHash = Bytes.EMPTY;

  TopicWriter(KeeperContext context, StreamIndex streams, Appender appender) {
    this.context = context;
    this.streams = streams;
    this.appender = appender;
  }

  /** Returns the number of written events that are not stable yet. */
  long undurableEvents() {
    return undurable.entrySet().stream()
        .mapToLong(last -> Math.max(0, last.getValue() - streams.getOrAdd(last.getKey()).stable))
        .sum();
  }

  long unwrittenBytes() {
    return unwrittenBytes;
  }

  /**
   * Adds the next records of the log, which belong to one stream.
   *
   * @param isDurable whether a replicated log has them
   */
  void add(List<KeptBatch> records, boolean isDurable) {
    for (KeptBatch record : records) {
      unwritten.add(record);
      unwrittenBytes += record.size();
    }
    writeWaiting();
    if (isDurable) {
      KeptBatch last = records.getLast();
      streams.extend(last.stream(), last.last(), last.timeMs());
    }
  }

  void writeWaiting() {
    while (!unwritten.isEmpty() && closePredecessor(unwritten.getFirst())) {
      int count = write(nextRun());
      if (count == 0) {
        return;
      }
      for (int i = 0; i < count; i++) {
        KeptBatch record = unwritten.remove();
        unwrittenBytes -= record.size();
        undurable.put(record.stream(), record.last());
      }
    }
  }

  /**
   * Returns the first unwritten record. If the store has had nothing of its stream from there on,
   * the records that continue it follow.
   */
  private List<KeptBatch> nextRun() {
    KeptBatch first = unwritten.getFirst();
    KeptStream stream = streams.get(first.stream());
    if (unwritten.size() == 1
        || context.store.held(first.stream()).highest() >= first.first()
        || (stream != null && stream.gone.highest() >= first.first())) {
      return List.of(first);
    }
    List<KeptBatch> run = new ArrayList<>();
    int bytes = 0;
    for (KeptBatch record : unwritten) {
      if (!run.isEmpty()
          && (bytes >= RUN_BYTES
              || !record.stream().equals(first.stream())
              || !record.header().previous().equals(run.getLast().hash()))) {
        break;
      }
      run.add(record);
      bytes += record.size();
    }
    return run;
  }

  /**
   * Makes the end of a stream durable before the next stream begins, so that no reader passes over
   * its last events after a restart.
   */
  private boolean closePredecessor(KeptBatch record) {
    if (record.first() == 1 && LogStream.offsetOf(record.stream(), 0) > 0) {
      context.store.sync();
      onDurable();
      try {
        streams.save();
      } catch (StoreException.Full e) {
        appender.onFull(e);
        return false;
      }
      context.store.sync();
    }
    return true;
  }

  /** Makes the written records readable. */
  void onDurable() {
    undurable.forEach((stream, last) -> streams.extend(stream, last, 0));
    undurable.clear();
  }

  /**
   * Stores a record unless it is held or has expired. Returns false if there is no space, or if the
   * store contradicts it.
   */
  boolean write(KeptBatch record) {
    return write(List.of(record)) > 0;
  }

  /** Does the same for the first record of a run and any further ones, and returns their number. */
  private int write(List<KeptBatch> run) {
    KeptBatch record = run.getFirst();
    StreamId id = record.stream();
    KeptStream stream = streams.get(id);
    if (stream != null && stream.gone.runEnd(record.first()) >= record.last()) {
      return 1;
    }
    StoredBatch stored = context.store.read(id, record.first());
    if (stored != null && stored.body().equals(record.encoded())) {
      onStored(record);
      return 1;
    }
    if (!context.store.held(id).intersect(Ranges.of(record.first(), record.last())).isEmpty()
        || !followsPredecessor(record)) {
      context.group.onDiverged(
          "its store has other events of topic "
              + context.topic
              + " around offset "
              + LogStream.offsetOf(id, record.first()));
      return 0;
    }
    List<StoredBatch> batches = new ArrayList<>(run.size());
    run.forEach(next -> batches.add(next.toStored()));
    int count = appender.writeSome(batches);
    run.subList(0, count).forEach(this::onStored);
    return count;
  }

  private void onStored(KeptBatch record) {
    lastHash = record.hash();
    streams.count(record);
  }

  private boolean followsPredecessor(KeptBatch record) {
    if (record.first() == 1 || record.header().previous().equals(lastHash)) {
      return true;
    }
    KeptBatch previous = KeptBatch.read(context.store, record.stream(), record.first() - 1);
    return previous == null || previous.hash().equals(record.header().previous());
  }
}
