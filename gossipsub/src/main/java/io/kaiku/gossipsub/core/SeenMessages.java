package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.SeenCache.Slice;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;

/**
 * Rejects duplicates whose ids have left the {@link SeenCache}, by a high-water mark on the
 * sequence numbers of each author and topic.
 *
 * <p>A mark rises exactly when the cache drops a slice, to the highest number accepted in that
 * slice. Every accepted message is therefore either in the cache or at or below a mark, at any
 * message rate, and messages may arrive out of order for as long as the cache remembers.
 *
 * <p>There is one mark per run: the numbers that share their upper 32 bits. An author whose clock
 * has gone back across a restart, or that draws random numbers as js-libp2p does, starts a new run.
 * Numbers below 2^32 are counters that start over with the process (nim-libp2p, py-libp2p). Their
 * marks expire together with the ids that they stand for, and are not stored.
 */
public final class HighWaterMarks {
  /** Beyond this number of runs, the least recently used one is dropped. */
  private static final int MAX_MARKS = 16_384;

  private final LinkedHashMap<Run, HighWater> runs = new LinkedHashMap<>(16, 0.75f, true);

  /** The highest accepted number of a run, as it is stored across restarts of a peer. */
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

  /** The highest number of a run among the ids of one slice. */
  private static final class Step {
    final Slice slice;
    long highest = -1;

    Step(Slice slice) {
      this.slice = slice;
    }
  }

  /** The state of one run; all numbers are lower halves. */
  private static final class HighWater {
    final boolean expires;

    /** At most one per slice of the cache, oldest first. */
    final ArrayDeque<Step> steps = new ArrayDeque<>(1);

    long mark = -1;
    long expiresMs = Long.MAX_VALUE;

    HighWater(boolean expires) {
      this.expires = expires;
    }

    /** Applies the slices that the cache has dropped, and returns the mark; -1 if there is none. */
    long advance(long nowMs) {
      expire(nowMs);
      while (!steps.isEmpty() && steps.getFirst().slice.isDropped()) {
        Step step = steps.removeFirst();
        if (step.highest >= mark) {
          mark = step.highest;
          expiresMs = step.slice.expiresMs;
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
      return steps.stream().mapToLong(step -> step.highest).reduce(mark, Math::max);
    }
  }

  HighWaterMarks() {}

  /** Returns the highest accepted number of each run, except for counters. */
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

  /** Applies a stored mark at once. Marks of counters are ignored. */
  public void restore(Mark mark) {
    HighWater water = run(mark.topic, mark.author, (int) (mark.seqno >>> 32));
    if (!water.expires) {
      water.mark = Math.max(water.mark, mark.seqno & 0xffff_ffffL);
    }
  }

  /** Returns whether the number of the message is at or below the mark of its run. */
  boolean covers(GossipMessage message, long nowMs) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    if (author == null || seqno == null) {
      return false;
    }
    HighWater water = runs.get(new Run(message.topic(), author, seqno.beInt(0)));
    return water != null && seqno.beU32(4) <= water.advance(nowMs);
  }

  /**
   * Records an authenticated message that {@link #covers} has just let pass.
   *
   * @param slice the slice that holds its id
   */
  void record(String topic, GossipMessage message, Slice slice) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    if (author == null || seqno == null) {
      return;
    }
    ArrayDeque<Step> steps = run(topic, author, seqno.beInt(0)).steps;
    if (steps.isEmpty() || steps.getLast().slice != slice) {
      steps.add(new Step(slice));
    }
    Step step = steps.getLast();
    step.highest = Math.max(step.highest, seqno.beU32(4));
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
