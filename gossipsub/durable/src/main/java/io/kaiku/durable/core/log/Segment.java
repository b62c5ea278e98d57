package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A file of batches and its index file. A segment is active until it is sealed, and is never
 * appended to again.
 *
 * <p>The index file is written only after the segment has been synced, so a valid summary proves
 * that the segment is durable. Apart from that it is a cache, and may be missing.
 */
final class Segment {
  static final String SUFFIX = ".segment";
  static final String INDEX_SUFFIX = ".index";
  static final int MAX_RECORD_BYTES = StoredBatch.MAX_BYTES + 128;

  /** The most bytes of batches that are copied so that they can share a write. */
  private static final int MAX_SHARED_WRITE_BYTES = 64 << 10;

  private final Volume volume;
  private final String topic;
  private final String directory;
  private final FileName name;

  /** Kept only while the segment is active, because a path is larger than a sealed segment. */
  private @Nullable RecordFile activeLog;

  /** The index while the segment is active. Afterwards it is in the cache or on disk. */
  private @Nullable Index active;

  private boolean dirty;
  private long bytes;
  private long newestMs = -1;

  Segment(Volume volume, String topic, String directory, FileName name) {
    this.volume = volume;
    this.topic = topic;
    this.directory = directory;
    this.name = name;
  }

  long bytes() {
    return bytes;
  }

  /** Returns the timestamp of the newest batch, or -1 if there is none. */
  long newestMs() {
    return newestMs;
  }

  long activeIndexBytes() {
    return active == null ? 0 : active.heapBytes();
  }

  /** Creates the file of an active segment. The caller syncs the directory. */
  void create() throws IOException {
    volume.disk.create(log().path());
    active = new Index();
    activeLog = log();
  }

  /** Returns whether the segment is active and has room for a body. */
  boolean accepts(int bodyBytes, long maxBytes) {
    return active != null && hasRoom(active.batches(), bytes, bodyBytes, maxBytes);
  }

  private boolean hasRoom(int batches, long end, int bodyBytes, long maxBytes) {
    return batches < Index.MAX_BATCHES
        && (end == 0 || end + bodyBytes <= Math.min(maxBytes, volume.options.segmentBytes()));
  }

  /**
   * Appends the first of some batches of a stream, which it {@link #accepts}, in one write with the
   * small ones that follow it and fit. Returns their number.
   */
  int append(List<StoredBatch> run, long maxBytes) throws IOException {
    Index index = Objects.requireNonNull(active);
    List<Index.Slot> slots = new ArrayList<>();
    List<Bytes> parts = new ArrayList<>();
    long end = bytes;
    for (StoredBatch batch : run) {
      if (!slots.isEmpty()
          && !(end - bytes + batch.size() <= MAX_SHARED_WRITE_BYTES
              && hasRoom(index.batches() + slots.size(), end, batch.size(), maxBytes))) {
        break;
      }
      var header = new BatchHeader(batch.stream(), batch.first(), batch.count(), batch.timeMs());
      Bytes start = log().header(end, header.encode(), batch.parts().toArray(Bytes[]::new));
      parts.add(start);
      parts.addAll(batch.parts());
      slots.add(slot(header, end, start.size() + batch.size()));
      end += slots.getLast().size();
    }
    log().appendParts(bytes, parts);
    dirty = true;
    bytes = end;
    for (Index.Slot slot : slots) {
      index.add(run.getFirst().stream(), slot);
      newestMs = Math.max(newestMs, slot.timeMs());
    }
    return slots.size();
  }

  void takeUnsynced(List<String> files) {
    if (dirty) {
      files.add(log().path());
      dirty = false;
    }
  }

  void flush() throws IOException {
    if (dirty) {
      volume.disk.flush(log().path());
    }
  }

  private void sync() throws IOException {
    if (dirty) {
      volume.disk.sync(log().path());
      dirty = false;
    }
  }

  /** Syncs an active segment, writes its index, and returns its runs. Otherwise it returns none. */
  List<Summary.Run> seal() throws IOException {
    Index index = active;
    sync();
    active = null;
    activeLog = null;
    return index == null ? List.of() : save(index);
  }

  /** Returns the summary in the index file, or null if that is missing or damaged. */
  @Nullable Summary readSummary() throws IOException {
    RecordFile.Entry entry = indexFile().read(0);
    return entry == null ? null : Summary.decode(topic, entry.body());
  }

  /** Returns what an existing segment holds, and recovers it unless its summary fits it. */
  List<Summary.Run> open(Consumer<StreamId> damaged) throws IOException {
    Summary summary = readSummary();
    bytes = volume.disk.size(log().path());
    if (summary != null && summary.segmentBytes() == bytes) {
      newestMs = newestOf(summary.runs());
      return summary.runs();
    }
    var index = new Index();
    bytes =
        log()
            .recover(
                volume.reserve,
                collector(index, header -> true),
                metadata -> {
                  BatchHeader header = BatchHeader.decode(topic, metadata);
                  if (header != null) {
                    damaged.accept(header.stream());
                  }
                });
    List<Summary.Run> runs = save(index);
    if (summary != null) {
      var intact = new LinkedHashSet<>(runs);
      summary.runs().stream()
          .filter(run -> !intact.contains(run))
          .forEach(run -> damaged.accept(run.stream()));
    }
    return runs;
  }

  /** Returns the index, or null if it must be rebuilt. */
  @Nullable Index index() throws IOException {
    Index index = active != null ? active : volume.indexes.get(log().path());
    if (index == null) {
      RecordFile.Entry summary = indexFile().read(0);
      RecordFile.Entry entry = summary == null ? null : indexFile().read(summary.end());
      index = entry == null ? null : Index.decode(topic, entry.body());
      if (index != null) {
        volume.indexes.put(log().path(), index);
      }
    }
    return index;
  }

  /** Seals the segment, and indexes those of its intact batches that a filter accepts. */
  List<Summary.Run> rebuild(Predicate<BatchHeader> filter) throws IOException {
    volume.readAhead.clear();
    sync();
    active = null;
    activeLog = null;
    var index = new Index();
    log().scan(collector(index, filter), metadata -> {});
    bytes = Math.max(0, volume.disk.size(log().path()));
    return save(index);
  }

  /** Returns a batch, or null if its record is damaged. */
  @Nullable StoredBatch read(StreamId stream, Index.Slot slot) throws IOException {
    RecordFile.Entry entry = volume.readAhead.read(this, log(), slot.position(), slot.size());
    Bytes expected = new BatchHeader(stream, slot.first(), slot.count(), slot.timeMs()).encode();
    return entry == null || !entry.metadata().equals(expected)
        ? null
        : new StoredBatch(stream, slot.first(), slot.count(), slot.timeMs(), entry.body());
  }

  /** Returns the size of the record at a position, or -1 if it is damaged. */
  int verify(int position) throws IOException {
    return log().verify(position);
  }

  void evictIndex() {
    volume.indexes.remove(log().path());
    volume.unsyncedIndexes.remove(indexFile().path());
  }

  void deleteIndex() throws IOException {
    evictIndex();
    volume.disk.delete(indexFile().path());
  }

  void deleteLog() throws IOException {
    volume.disk.delete(log().path());
  }

  private RecordFile log() {
    return activeLog != null ? activeLog : name.file(volume.disk, directory, SUFFIX);
  }

  private RecordFile indexFile() {
    return name.file(volume.disk, directory, INDEX_SUFFIX);
  }

  private RecordFile.Visitor collector(Index index, Predicate<BatchHeader> filter) {
    return entry -> {
      BatchHeader header = BatchHeader.decode(topic, entry.metadata());
      if (header != null && filter.test(header)) {
        index.add(header.stream(), slot(header, entry.position(), entry.encoded().size()));
      }
    };
  }

  /** Caches the index, and writes its file if there is space. */
  private List<Summary.Run> save(Index index) throws IOException {
    List<Summary.Run> runs = index.runs();
    newestMs = newestOf(runs);
    deleteIndex();
    volume.indexes.put(log().path(), index);
    try {
      volume.disk.create(indexFile().path());
      int end = indexFile().append(0, Bytes.EMPTY, new Summary(bytes, runs).encode());
      indexFile().append(end, Bytes.EMPTY, index.encode());
      volume.unsyncedIndexes.add(indexFile().path());
    } catch (Disk.Full full) {
      volume.disk.delete(indexFile().path());
    }
    return runs;
  }

  private static long newestOf(List<Summary.Run> runs) {
    return runs.stream().mapToLong(Summary.Run::newestMs).max().orElse(-1);
  }

  private static Index.Slot slot(BatchHeader header, long position, int size) {
    return new Index.Slot(
        header.first(), header.count(), header.timeMs(), Math.toIntExact(position), size);
  }
}
