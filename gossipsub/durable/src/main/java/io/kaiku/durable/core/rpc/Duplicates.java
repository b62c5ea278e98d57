package io.kaiku.durable.core.rpc;

import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The numbers that dropped duplicates have taken up. It turns a range of numbers or offsets into a
 * count of events. Immutable.
 *
 * <p>Beyond {@link #MAX_RUNS}, neighbouring runs are merged as in an exponential histogram (Datar
 * et al., "Maintaining Stream Statistics over Sliding Windows", 2002), so the newest stay exact.
 * Totals stay exact too. A count that begins or ends within a merged run is interpolated, and is
 * never 0 if the range may have an event.
 *
 * @param runs disjoint, and in ascending order
 */
public record Duplicates(List<Run> runs) {
  public static final Duplicates NONE = new Duplicates(List.of());
  public static final int MAX_RUNS = 256;

  /** A range that has this many duplicates. */
  public record Run(long first, long last, long count) {
    /** Returns whether all its numbers are duplicates. */
    public boolean isPure() {
      return count == last - first + 1;
    }

    private Run join(Run other) {
      long from = Math.min(first, other.first);
      long to = Math.max(last, other.last);
      return new Run(from, to, Math.min(count + other.count, to - from + 1));
    }

    private long countIn(long from, long to) {
      long overlap = Math.min(last, to) - Math.max(first, from) + 1;
      long size = last - first + 1;
      if (overlap <= 0 || overlap == size || isPure()) {
        return Math.clamp(overlap, 0, count);
      }
      return Math.min(overlap - 1, (long) ((double) overlap * count / size));
    }
  }

  /** Returns the duplicates of a record, if its first event has this number. */
  static Duplicates of(KeptBatch record, long first) {
    if (record.header().duplicates().isEmpty()) {
      return NONE;
    }
    List<Run> runs = new ArrayList<>();
    for (int index = 0; index < record.count(); index++) {
      if (record.isDuplicate(index)) {
        append(runs, new Run(first + index, first + index, 1));
      }
    }
    return new Duplicates(runs);
  }

  private static void append(List<Run> runs, Run next) {
    Run last = runs.isEmpty() ? null : runs.getLast();
    boolean joins =
        last != null
            && (next.first <= last.last
                || (next.first == last.last + 1 && last.isPure() && next.isPure()));
    runs.add(joins ? runs.removeLast().join(next) : next);
  }

  /** Adds other duplicates, none of which it has. */
  public Duplicates plus(Duplicates others) {
    if (others.runs.isEmpty()) {
      return this;
    }
    List<Run> all = new ArrayList<>();
    Stream.concat(runs.stream(), others.runs.stream())
        .sorted(Comparator.comparingLong(Run::first))
        .forEach(run -> append(all, run));
    var sum = new Duplicates(List.copyOf(all));
    return all.size() > MAX_RUNS ? sum.limit(MAX_RUNS * 3 / 4) : sum;
  }

  /** Merges runs until at most some number of them is left, which must be at least 2. */
  public Duplicates limit(int maxRuns) {
    List<Run> result = runs;
    for (double share = 1.0 / maxRuns; result.size() > maxRuns; share *= 1.5) {
      List<Run> merged = new ArrayList<>();
      long newer = 0;
      for (Run run : result.reversed()) {
        if (!merged.isEmpty() && merged.getLast().count + run.count <= share * newer) {
          merged.add(merged.removeLast().join(run));
        } else {
          newer += merged.isEmpty() ? 0 : merged.getLast().count;
          merged.add(run);
        }
      }
      result = List.copyOf(merged.reversed());
    }
    return new Duplicates(result);
  }

  /** Returns the runs that begin at or before a number. */
  public Duplicates upTo(long last) {
    return runs.isEmpty() || runs.getLast().first <= last
        ? this
        : new Duplicates(runs.stream().filter(run -> run.first <= last).toList());
  }

  /** Returns the same duplicates with higher numbers. */
  public Duplicates shiftedBy(long distance) {
    return new Duplicates(
        runs.stream()
            .map(run -> new Run(run.first + distance, run.last + distance, run.count))
            .toList());
  }

  /** Returns how many numbers of an inclusive range are events. */
  public long eventsIn(long first, long last) {
    long events = Math.max(0, last - first + 1);
    for (int i = runs.size() - 1; i >= 0 && runs.get(i).last >= first; i--) {
      events -= runs.get(i).countIn(first, last);
    }
    return events;
  }

  /** Returns the run that contains a number, or null. */
  public @Nullable Run runAt(long number) {
    for (int i = runs.size() - 1; i >= 0 && runs.get(i).last >= number; i--) {
      if (runs.get(i).first <= number) {
        return runs.get(i);
      }
    }
    return null;
  }

  /** Returns the lowest number from a given one on that is not known to be a duplicate. */
  public long firstEventFrom(long number) {
    Run run = runAt(number);
    return run != null && run.isPure() ? firstEventFrom(run.last + 1) : number;
  }

  /** Returns the highest number up to a given one that is not known to be a duplicate, or 0. */
  public long lastEventUpTo(long number) {
    Run run = runAt(number);
    return run != null && run.isPure() ? lastEventUpTo(run.first - 1) : number;
  }

  /** Returns three numbers for each run: its distance from the previous one, size and count. */
  public List<Long> toWire() {
    List<Long> wire = new ArrayList<>();
    long previous = 0;
    for (Run run : runs) {
      wire.addAll(List.of(run.first - previous, run.last - run.first + 1, run.count));
      previous = run.last;
    }
    return wire;
  }

  public static Duplicates fromWire(List<Long> wire) throws MalformedException {
    if (wire.size() % 3 != 0 || wire.size() > 3 * MAX_RUNS || wire.contains(0L)) {
      throw new MalformedException("a set of duplicates is malformed or has too many runs");
    }
    List<Run> runs = new ArrayList<>();
    for (int at = 0; at < wire.size(); at += 3) {
      long first = ValueDecoder.number(wire.get(at)) + (at == 0 ? 0 : runs.getLast().last);
      long size = ValueDecoder.number(wire.get(at + 1));
      long count = Math.min(size, ValueDecoder.number(wire.get(at + 2)));
      runs.add(new Run(first, ValueDecoder.number(first + size - 1), count));
    }
    return new Duplicates(List.copyOf(runs));
  }
}
