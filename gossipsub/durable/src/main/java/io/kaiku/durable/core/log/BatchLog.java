package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The batches of one topic, as a sequence of segments of which only the last can be active. */
final class BatchLog {
  /** The most calls for which the scrubber rests after a large batch. */
  private static final int MAX_SCRUB_EXCESS = 32;

  private final Volume volume;
  private final String topic;
  private final String directory;
  private final TreeMap<Long, Segment> segments = new TreeMap<>();
  private final Catalog catalog = new Catalog();
  private final TreeSet<StreamId> damaged = new TreeSet<>();
  private long lastNumber;
  private long bytes;
  private long maxSegmentBytes = Long.MAX_VALUE;

  /** The timestamp of the oldest batch that was appended to the last segment. */
  private long oldestActiveMs = Long.MAX_VALUE;

  /** No segment expires at a horizon up to this one, which saves an idle topic the search. */
  private long nextExpiryMs = -1;

  // A pass of the scrubber goes from the newest segment to the oldest, so appends cannot prolong
  // it.
  private long scrubbing = Long.MAX_VALUE;
  private Deque<Index.Extent> unscrubbed = new ArrayDeque<>(0);

  /** What the scrubber has verified beyond its budgets. */
  private long scrubExcess;

  /** Recovers the batches from a directory whose listing is durable. */
  BatchLog(Volume volume, String topic, String directory, List<String> listing) throws IOException {
    this.volume = volume;
    this.topic = topic;
    this.directory = directory;
    var orphans = new LinkedHashSet<>(FileName.select(listing, Segment.INDEX_SUFFIX));
    for (FileName name : FileName.select(listing, Segment.SUFFIX)) {
      orphans.remove(name);
      var segment = new Segment(volume, topic, directory, name);
      // Numbers can repeat if a backup was copied over the directory.
      lastNumber = Math.max(lastNumber + 1, name.number());
      segments.put(lastNumber, segment);
      segment.open(damaged::add).forEach(run -> catalog.add(lastNumber, run));
      bytes += segment.bytes();
    }
    for (FileName name : orphans) {
      var lost = new Segment(volume, topic, directory, name);
      Summary summary = lost.readSummary();
      if (summary != null) {
        summary.runs().forEach(run -> damaged.add(run.stream()));
      }
      lost.deleteIndex();
    }
  }

  Catalog catalog() {
    return catalog;
  }

  long bytes() {
    return bytes;
  }

  /** Seals segments at this size, if the store's is larger. */
  void limitSegments(long maxBytes) {
    maxSegmentBytes = maxBytes;
  }

  /** Appends the leading batches that share a write, and returns their number. */
  int append(List<StoredBatch> run) throws IOException {
    volume.reserve.restore();
    volume.activeIndexes.makeRoom();
    Segment segment = segments.get(lastNumber);
    if (segment == null || !segment.accepts(run.getFirst().size(), maxSegmentBytes)) {
      segment = roll();
    }
    long before = segment.bytes();
    int count = segment.append(run, maxSegmentBytes);
    volume.activeIndexes.update(this, segment.activeIndexBytes());
    bytes += segment.bytes() - before;
    for (StoredBatch batch : run.subList(0, count)) {
      oldestActiveMs = Math.min(oldestActiveMs, batch.timeMs());
      catalog.add(
          lastNumber, new Summary.Run(batch.stream(), batch.first(), batch.last(), batch.timeMs()));
    }
    return count;
  }

  private Segment roll() throws IOException {
    seal();
    var name = new FileName(lastNumber + 1, volume.random.nextLong());
    var segment = new Segment(volume, topic, directory, name);
    segment.create();
    volume.disk.syncDirectory(directory);
    segments.put(++lastNumber, segment);
    nextExpiryMs = -1;
    return segment;
  }

  void takeUnsynced(List<String> files) {
    Segment last = segments.get(lastNumber);
    if (last != null) {
      last.takeUnsynced(files);
    }
  }

  void flush() throws IOException {
    Segment last = segments.get(lastNumber);
    if (last != null) {
      last.flush();
    }
  }

  /** Releases what a deleted topic holds in the volume. */
  void release() {
    volume.activeIndexes.update(this, 0);
    segments.values().forEach(Segment::evictIndex);
  }

  void seal() throws IOException {
    Segment last = segments.get(lastNumber);
    if (last != null) {
      catalog.coalesce(lastNumber, last.seal());
    }
    oldestActiveMs = Long.MAX_VALUE;
    volume.activeIndexes.update(this, 0);
  }

  @Nullable StoredBatch read(StreamId stream, long number) throws IOException {
    long suspect = 0;
    for (Location found; (found = locate(stream, number)) != null; ) {
      StoredBatch batch = segment(found.segment).read(stream, found.slot);
      if (batch != null) {
        return batch;
      }
      // One bad read may be transient, and must not cost a batch that is intact.
      rebuild(found.segment, stream, suspect);
      suspect = number;
    }
    return null;
  }

  long timeOf(StreamId stream, long number) throws IOException {
    Location found = locate(stream, number);
    return found == null ? -1 : found.slot.timeMs();
  }

  private record Location(long segment, Index.Slot slot) {}

  private @Nullable Location locate(StreamId stream, long number) throws IOException {
    for (long segment; (segment = catalog.segmentOf(stream, number)) >= 0; ) {
      Index index = segment(segment).index();
      Index.Slot slot = index == null ? null : index.find(stream, number);
      if (slot != null) {
        return new Location(segment, slot);
      }
      rebuild(segment, stream, 0);
    }
    return null;
  }

  /**
   * Verifies a whole segment, and forgets its damaged batches. No batch returns that was forgotten
   * before.
   *
   * @param suspect an event of the stream whose batch is forgotten even if it is intact this time,
   *     so that a read ends on an unreliable disk; 0 for none
   */
  private void rebuild(long number, @Nullable StreamId stream, long suspect) throws IOException {
    Segment segment = segment(number);
    SortedMap<StreamId, Ranges> before = catalog.heldIn(other -> other == number);
    bytes -= segment.bytes();
    List<Summary.Run> runs =
        segment.rebuild(
            batch ->
                before.getOrDefault(batch.stream(), Ranges.EMPTY).runEnd(batch.first())
                        >= batch.last()
                    && !(batch.stream().equals(stream)
                        && batch.first() <= suspect
                        && suspect <= batch.last()));
    bytes += segment.bytes();
    nextExpiryMs = -1;
    catalog.remove(other -> other == number);
    runs.forEach(run -> catalog.add(number, run));
    before.forEach(
        (affected, ranges) -> {
          if (!ranges.minus(catalog.held(affected)).isEmpty()) {
            damaged.add(affected);
          }
        });
  }

  boolean scrub(long budget) throws IOException {
    // A batch can be much larger than the budget, and the next calls then make up for it.
    if (scrubExcess > 0 && scrubExcess >= budget) {
      scrubExcess -= budget;
      return false;
    }
    long verified = scrubExcess;
    scrubExcess = 0;
    while (true) {
      Segment segment = segments.get(scrubbing);
      if (segment == null || unscrubbed.isEmpty()) {
        if (!scrubNextSegment()) {
          return true;
        }
      } else if (verified > 0 && verified >= budget) {
        scrubExcess = Math.min(verified - budget, MAX_SCRUB_EXCESS * budget);
        return false;
      } else {
        Index.Extent extent = unscrubbed.removeFirst();
        int size = segment.verify(extent.start());
        verified += size < 0 ? segment.bytes() : size;
        if (size < 0) {
          rebuild(scrubbing, null, 0);
          unscrubbed.clear();
        } else if (extent.start() + size < extent.end()) {
          unscrubbed.addFirst(new Index.Extent(extent.start() + size, extent.end()));
        }
      }
    }
  }

  private boolean scrubNextSegment() throws IOException {
    Map.Entry<Long, Segment> next = segments.lowerEntry(scrubbing);
    scrubbing = next == null ? Long.MAX_VALUE : next.getKey();
    unscrubbed.clear();
    if (next == null) {
      return false;
    }
    if (next.getValue().index() == null) {
      rebuild(scrubbing, null, 0);
    }
    unscrubbed = Objects.requireNonNull(next.getValue().index()).extents();
    return true;
  }

  List<StreamId> takeDamaged() {
    List<StreamId> streams = List.copyOf(damaged);
    damaged.clear();
    return streams;
  }

  SortedMap<StreamId, Long> expiring(long horizonMs) {
    Map<Long, Segment> expired = expired(horizonMs);
    SortedMap<StreamId, Long> highest = new TreeMap<>();
    if (!expired.isEmpty()) {
      catalog
          .heldIn(expired::containsKey)
          .forEach((stream, ranges) -> highest.put(stream, ranges.highest()));
    }
    return highest;
  }

  void dropBefore(long horizonMs) throws IOException {
    delete(expired(horizonMs));
    if (oldestActiveMs < horizonMs) {
      // Otherwise a trickle of new batches would keep the old ones of a quiet topic.
      seal();
    }
  }

  void drop(Map<StreamId, Ranges> events) throws IOException {
    Map<Long, Segment> unneeded = new TreeMap<>(segments);
    unneeded.keySet().removeAll(catalog.segmentsWithOtherThan(events));
    delete(unneeded);
    // Otherwise new batches would keep those of the last segment.
    if (catalog.heldIn(number -> number == lastNumber).entrySet().stream()
        .anyMatch(
            held ->
                !held.getValue()
                    .intersect(events.getOrDefault(held.getKey(), Ranges.EMPTY))
                    .isEmpty())) {
      seal();
    }
  }

  private void delete(Map<Long, Segment> unneeded) throws IOException {
    if (!unneeded.isEmpty()) {
      // Indexes go first, because an index without its segment is reported as damage.
      for (Segment segment : unneeded.values()) {
        segment.deleteIndex();
      }
      volume.disk.syncDirectory(directory);
      for (Segment segment : unneeded.values()) {
        segment.deleteLog();
        bytes -= segment.bytes();
      }
      volume.disk.syncDirectory(directory);
      segments.keySet().removeAll(unneeded.keySet());
      catalog.remove(unneeded::containsKey);
    }
  }

  long horizonToFree(long wanted) {
    List<Segment> oldestFirst =
        segments.values().stream()
            .filter(segment -> segment.newestMs() >= 0)
            .sorted(Comparator.comparingLong(Segment::newestMs))
            .toList();
    long horizonMs = -1;
    long freed = 0;
    for (int i = 0; i < oldestFirst.size() && freed < wanted; i++) {
      horizonMs = oldestFirst.get(i).newestMs() + 1;
      freed += oldestFirst.get(i).bytes();
    }
    return horizonMs;
  }

  private Map<Long, Segment> expired(long horizonMs) {
    Map<Long, Segment> expired = new TreeMap<>();
    if (horizonMs <= nextExpiryMs) {
      return expired;
    }
    nextExpiryMs = Long.MAX_VALUE;
    segments.forEach(
        (number, segment) -> {
          nextExpiryMs = Math.min(nextExpiryMs, segment.newestMs());
          if (segment.newestMs() < horizonMs) {
            expired.put(number, segment);
          }
        });
    return expired;
  }

  private Segment segment(long number) {
    return Objects.requireNonNull(segments.get(number));
  }
}
