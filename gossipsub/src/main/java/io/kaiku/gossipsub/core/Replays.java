package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;

/**
 * Recognises a message that comes again after its id is forgotten: by the highest number that was
 * taken of its author long enough ago, so that messages may still overtake one another.
 *
 * <p>There is a mark for each run of numbers that agree in their upper half. So nothing is refused
 * of an author that begins anew with a clock that has gone back, or that draws its numbers at
 * random as js-libp2p does.
 */
public final class Replays {
  /** Beyond this the mark goes that was not raised for longest. */
  private static final int MAX_MARKS = 16_384;

  private final LinkedHashMap<Run, Highest> runs = new LinkedHashMap<>();

  /** The highest number of a run, as it is kept between two lives of a peer. */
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

  /** Lower halves: now, when marks were last aged, and the time before. */
  private static final class Highest {
    long now = -1;
    long aging = -1;
    long old = -1;
  }

  Replays() {}

  /** All marks, as high as they are now. */
  public List<Mark> marks() {
    List<Mark> marks = new ArrayList<>();
    runs.forEach(
        (run, highest) ->
            marks.add(new Mark(run.topic, run.author, (long) run.upper << 32 | highest.now)));
    return marks;
  }

  /** Takes a mark of a former life, which holds at once. */
  public void restore(Mark mark) {
    Highest highest = raise(mark.topic, mark.author, mark.seqno);
    highest.aging = highest.now;
    highest.old = highest.now;
  }

  boolean knows(GossipMessage message) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    if (author == null || seqno == null) {
      return false;
    }
    Highest highest = runs.get(new Run(message.topic(), author, seqno.beInt(0)));
    return highest != null && seqno.beU32(4) <= highest.old;
  }

  /** Of a message that is known to be its author's. */
  void took(String topic, GossipMessage message) {
    Bytes author = message.from();
    Bytes seqno = message.seqno();
    if (author != null && seqno != null) {
      var unused = raise(topic, author, seqno.beLong(0));
    }
  }

  /** To be called twice within the time for which ids are remembered. */
  void age() {
    for (Highest highest : runs.values()) {
      highest.old = highest.aging;
      highest.aging = highest.now;
    }
  }

  private Highest raise(String topic, Bytes author, long seqno) {
    int upper = (int) (seqno >>> 32);
    Highest highest = runs.get(new Run(topic, author, upper));
    if (highest == null || highest.now == highest.aging) {
      highest = highest == null ? new Highest() : highest;
      runs.putLast(new Run(topic, author.compact(), upper), highest);
      if (runs.size() > MAX_MARKS) {
        runs.pollFirstEntry();
      }
    }
    highest.now = Math.max(highest.now, seqno & 0xffff_ffffL);
    return highest;
  }
}
