package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;

/**
 * Maps the events of a topic to segments. It takes 32 bytes for each run of a stream in a segment,
 * and nothing for each batch.
 *
 * <p>Runs of different segments may overlap: a batch that was fetched again is also listed by the
 * segment with the damaged copy, if a crash undid the correction of that segment's index.
 */
final class Catalog {
  private static final int SEGMENT = 0;
  private static final int FIRST = 1;
  private static final int LAST = 2;
  private static final int NEWEST = 3;
  private static final int WIDTH = 4;

  private final TreeMap<StreamId, Runs> streams = new TreeMap<>();

  void add(long segment, Summary.Run run) {
    streams
        .computeIfAbsent(run.stream(), stream -> new Runs())
        .add(segment, run.first(), run.last(), run.newestMs());
  }

  /** Replaces the runs of the newest segment, which appends out of order have left in pieces. */
  void coalesce(long segment, List<Summary.Run> whole) {
    for (Summary.Run run : whole) {
      Runs runs = streams.get(run.stream());
      while (runs != null && runs.end > 0 && runs.fields[runs.end - WIDTH + SEGMENT] == segment) {
        runs.end -= WIDTH;
      }
    }
    whole.forEach(run -> add(segment, run));
  }

  List<StreamId> streams() {
    return List.copyOf(streams.keySet());
  }

  Ranges held(StreamId stream) {
    Runs runs = streams.get(stream);
    return runs == null ? Ranges.EMPTY : runs.held;
  }

  long newestMs(StreamId stream) {
    Runs runs = streams.get(stream);
    return runs == null ? -1 : runs.newestMs;
  }

  /** Returns the segment that was last added with an event, or -1 if there is none. */
  long segmentOf(StreamId stream, long number) {
    Runs runs = streams.get(stream);
    if (runs != null && runs.held.contains(number)) {
      for (int at = runs.end - WIDTH; at >= 0; at -= WIDTH) {
        if (runs.fields[at + FIRST] <= number && number <= runs.fields[at + LAST]) {
          return runs.fields[at + SEGMENT];
        }
      }
    }
    return -1;
  }

  /** Returns the events that some segments hold. */
  SortedMap<StreamId, Ranges> heldIn(LongPredicate segments) {
    SortedMap<StreamId, Ranges> held = new TreeMap<>();
    streams.forEach(
        (stream, runs) -> {
          for (int at = 0; at < runs.end; at += WIDTH) {
            if (segments.test(runs.fields[at + SEGMENT])) {
              Ranges run = Ranges.of(runs.fields[at + FIRST], runs.fields[at + LAST]);
              held.merge(stream, run, Ranges::union);
            }
          }
        });
    return held;
  }

  /** Returns the segments that hold any other events than some. */
  Set<Long> segmentsWithOtherThan(Map<StreamId, Ranges> events) {
    Set<Long> segments = new TreeSet<>();
    streams.forEach(
        (stream, runs) -> {
          Ranges own = events.getOrDefault(stream, Ranges.EMPTY);
          for (int at = 0; at < runs.end; at += WIDTH) {
            if (own.runEnd(runs.fields[at + FIRST]) < runs.fields[at + LAST]) {
              segments.add(runs.fields[at + SEGMENT]);
            }
          }
        });
    return segments;
  }

  void remove(LongPredicate segments) {
    for (StreamId stream : heldIn(segments).keySet()) {
      streams.computeIfPresent(
          stream,
          (key, runs) -> {
            Runs rest = runs.without(segments);
            return rest.end == 0 ? null : rest;
          });
    }
  }

  /** The runs of one stream in the order in which they were added, packed into one array. */
  private static final class Runs {
    long[] fields = new long[WIDTH];
    int end;
    Ranges held = Ranges.EMPTY;
    long newestMs = -1;

    void add(long segment, long first, long last, long timeMs) {
      held = held.union(Ranges.of(first, last));
      newestMs = Math.max(newestMs, timeMs);
      int at = end - WIDTH;
      if (at < 0 || fields[at + SEGMENT] != segment || fields[at + LAST] != first - 1) {
        if (end == fields.length) {
          fields = Arrays.copyOf(fields, end + WIDTH * (1 + end / WIDTH / 4));
        }
        at = end;
        end += WIDTH;
        fields[at + SEGMENT] = segment;
        fields[at + FIRST] = first;
        fields[at + NEWEST] = timeMs;
      }
      fields[at + LAST] = last;
      fields[at + NEWEST] = Math.max(fields[at + NEWEST], timeMs);
    }

    Runs without(LongPredicate segments) {
      var rest = new Runs();
      for (int at = 0; at < end; at += WIDTH) {
        if (!segments.test(fields[at + SEGMENT])) {
          rest.add(
              fields[at + SEGMENT], fields[at + FIRST], fields[at + LAST], fields[at + NEWEST]);
        }
      }
      return rest;
    }
  }
}
