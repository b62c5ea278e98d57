package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.SeenCache.Slice;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The duplicate suppression state of a peer: a {@link SeenCache} of message ids for each topic,
 * backed by high-water marks on the sequence numbers of each author and topic. It outlives the
 * router, so that a restarted router does not deliver a message again. Only one router may use it
 * at a time.
 *
 * <p>A high-water mark rises exactly when the cache drops a time slice, to the highest number
 * accepted in that slice. Every accepted message is therefore either in the cache or at or below a
 * mark, at any message rate, and messages may arrive out of order for as long as the cache retains
 * their ids.
 *
 * <p>There is one mark for each range of sequence numbers that share their upper 32 bits, which the
 * code calls a run. An author whose clock has gone back across a restart, or that draws random
 * numbers as js-libp2p does, starts a new run. Numbers below 2^32 are counters that start over with
 * the process (nim-libp2p, py-libp2p). Their marks expire together with the ids that they replace,
 * and are not stored.
 */
public final class SeenMessages {
  /** The maximum number of high-water marks. Beyond it, the least recently used is dropped. */
  private static final int MAX_MARKS = 16_384;

  private final GossipsubConfig config;
  private final long salt;
  private final Map<String, SeenCache> caches = new LinkedHashMap<>();
  private final LinkedHashMap<Run, HighWater> runs = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * The highest accepted sequence number among those of one author and topic that share their upper
   * 32 bits, as it is stored across restarts of a peer.
   */
  public record Mark(String topic, Bytes author, long seqno) {}

  private record Run(String topic, Bytes author, int upper) implements Comparable<Run> {
    @Override
    public int compareTo(Run other) {
      return Comparator.comparing(Run::author)
          .thenComparingInt(Run::upper)
          .thenComparing(Run::topic)
          .compare(this, other);
    }
  }

  /**
   * The highest sequence number, within one {@link HighWater} range, among the messages of one time
   * slice of the seen cache.
   */
  private static final class SliceMaximum {
    final Slice slice;
    long highest = -1;

    SliceMaximum(Slice slice) {
      this.slice = slice;
    }
  }

  /**
   * The high-water mark for one range of an author's sequence numbers that share their upper 32
   * bits. It stores only the lower 32 bits.
   */
  private static final class HighWater {
    final boolean expires;

    /** The highest sequence number in each slice of the cache, oldest slice first. */
    final ArrayDeque<SliceMaximum> maxima = new ArrayDeque<>(1);

    long mark = -1;

    /** The mark that an earlier process has stored, or -1. */
    long restored = -1;

    long expiresMs = Long.MAX_VALUE;

    HighWater(boolean expires) {
      this.expires = expires;
    }

    /**
     * Raises the high-water mark to cover the time slices that the seen cache has dropped, and
     * returns the mark, or -1 if there is none.
     */
    long advance(long nowMs) {
      expire(nowMs);
      while (!maxima.isEmpty() && maxima.getFirst().slice.isDropped()) {
        SliceMaximum maximum = maxima.removeFirst();
        if (maximum.highest >= mark) {
          mark = maximum.highest;
          expiresMs = maximum.slice.expiresMs;
          expire(nowMs);
        }
      }
      return mark;
    }

    private void expire(long nowMs) {
      if (expires && nowMs > expiresMs) {
        mark = -1;
      }
    }

    long highest() {
      return maxima.stream().mapToLong(maximum -> maximum.highest).reduce(mark, Math::max);
    }
  }

  SeenMessages(GossipsubConfig config, long salt) {
    this.config = config;
    this.salt = salt;
  }

  /**
   * Returns the high-water marks to persist. Sequence numbers below 2^32 are omitted, because their
   * authors count from the start again after a restart.
   */
  public List<Mark> marks() {
    List<Mark> marks = new ArrayList<>();
    runs.forEach(
        (run, water) -> {
          if (!water.expires) {
            marks.add(new Mark(run.topic, run.author, (long) run.upper << 32 | water.highest()));
          }
        });
    return marks;
  }

  /**
   * Applies a stored high-water mark at once. A mark below 2^32 is ignored, because its author
   * counts from the start again after a restart.
   */
  public void restore(Mark mark) {
    HighWater water = run(mark.topic, mark.author, (int) (mark.seqno >>> 32));
    if (!water.expires) {
      water.mark = Math.max(water.mark, mark.seqno & 0xffff_ffffL);
      water.restored = water.mark;
    }
  }

  /** Returns the seen cache of a topic, creating it if necessary. */
  SeenCache of(String topic) {
    return caches.computeIfAbsent(
        topic,
        unused -> new SeenCache(config.timing().seenTtlMs(), config.limits().maxSeen(), salt));
  }

  /** Returns whether the sequence number of a message is at or below its high-water mark. */
  boolean isReplay(GossipMessage message, long nowMs) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    if (author == null || seqno == null) {
      return false;
    }
    HighWater water = runs.get(new Run(message.topic(), author, seqno.beInt(0)));
    return water != null && seqno.beU32(4) <= water.advance(nowMs);
  }

  /**
   * Returns whether the sequence number of a message is at or below a {@linkplain #restore stored}
   * mark.
   */
  boolean isBelowRestoredMark(GossipMessage message) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    HighWater water =
        author == null || seqno == null
            ? null
            : runs.get(new Run(message.topic(), author, seqno.beInt(0)));
    return water != null && seqno != null && seqno.beU32(4) <= water.restored;
  }

  /**
   * Records the sequence number of an authenticated message that is not a {@linkplain #isReplay
   * replay}.
   *
   * @param slice the slice of the seen cache that holds the id of the message
   */
  void recordSeqno(String topic, GossipMessage message, Slice slice) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    if (author == null || seqno == null) {
      return;
    }
    ArrayDeque<SliceMaximum> maxima = run(topic, author, seqno.beInt(0)).maxima;
    if (maxima.isEmpty() || maxima.getLast().slice != slice) {
      maxima.add(new SliceMaximum(slice));
    }
    SliceMaximum maximum = maxima.getLast();
    maximum.highest = Math.max(maximum.highest, seqno.beU32(4));
  }

  /** Drops expired ids, and the empty caches of topics that are not in use. */
  void expire(long nowMs, Predicate<String> inUse) {
    caches.values().forEach(cache -> cache.expire(nowMs));
    caches
        .entrySet()
        .removeIf(cache -> cache.getValue().size() == 0 && !inUse.test(cache.getKey()));
  }

  private HighWater run(String topic, Bytes author, int upper) {
    HighWater water = runs.get(new Run(topic, author, upper));
    if (water == null) {
      water = new HighWater(upper == 0);
      runs.put(new Run(topic, author.compact(), upper), water);
      if (runs.size() > MAX_MARKS) {
        runs.pollFirstEntry();
      }
    }
    return water;
  }
}
