package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the log of a replicated topic in its order, and finds places in it by their origins. It
 * uses the index that some records carry, and so keeps nothing itself. It is valid for one step.
 */
public final class OriginIndex {
  private final KeeperContext context;
  private final StreamIndex streams;
  private final TopicTables tables;
  private final String home;

  /** The streams of the log by their terms. */
  private final NavigableMap<Integer, StreamEnd> ends = new TreeMap<>();

  /** The event with a number in the stream of a term. */
  public record Place(int term, long number) {
    static final Place START = new Place(0, 1);
  }

  /** What the log has at a place. */
  public sealed interface Found {}

  /** A readable record, and the place after it. */
  public record Held(KeptBatch record, OriginPlace origin, Place next) implements Found {
    public OriginEnd end() {
      return origin.endAfter(record.count());
    }
  }

  /** Events that have expired or were given up, or the time before the first stream. */
  public record Gone(Place next) implements Found {}

  /** The absence of a record. */
  public enum Missing implements Found {
    /** The place is the end of the log. */
    END,
    /** The store has yet to sync, copy or repair it. */
    PENDING
  }

  OriginIndex(KeeperContext context, StreamIndex streams, TopicTables tables) {
    this.context = context;
    this.streams = streams;
    this.tables = tables;
    this.home = tables.entry().site().name();
    // The tables forget old streams, whose events a site that was cut off may still need.
    streams.all().stream()
        .filter(stream -> !Ranges.of(1, stream.stable).minus(stream.gone).isEmpty())
        .map(stream -> new StreamEnd(stream.id, stream.stable, stream.lastMs, 0, Bytes.EMPTY))
        .forEach(end -> ends.put(LogStream.termOf(end.stream()), end));
    tables.ends().forEach(end -> ends.put(LogStream.termOf(end.stream()), end));
    ends.remove(0);
  }

  /** Returns a time before which the expired events were stored. It is not 0. */
  public long horizonMs() {
    return Math.max(1, context.horizonMs);
  }

  /**
   * Returns the {@link io.kaiku.durable.core.rpc.Shipment.Need#goneMs} of the events that are gone
   * before a place. A table cleans only the beginning of its log, so later events were given up.
   */
  public long goneMsBefore(Place place) {
    if (tables.rows() == null) {
      return horizonMs();
    }
    for (KeptStream stream : streams.all()) {
      int term = LogStream.termOf(stream.id);
      if (term <= place.term
          && stream.gone.runEnd(1) < (term < place.term ? stream.stable : place.number - 1)) {
        return context.clockMs;
      }
    }
    return Shipment.CLEANED_MS;
  }

  /** Returns the place of the next record. */
  public Place end() {
    Map.Entry<Integer, StreamEnd> last = ends.lastEntry();
    return last == null ? Place.START : new Place(last.getKey(), last.getValue().last() + 1);
  }

  public Found find(Place place) {
    StreamEnd end = ends.get(place.term);
    if (end == null || place.number > end.last()) {
      Integer next = ends.higherKey(place.term);
      if (next == null) {
        return Missing.END;
      }
      return end == null ? new Gone(new Place(next, 1)) : find(new Place(next, 1));
    }
    KeptStream stream = streams.get(end.stream());
    if (stream == null) {
      return end.timeMs() < context.horizonMs
          ? new Gone(new Place(place.term, end.last() + 1))
          : Missing.PENDING;
    }
    if (stream.gone.contains(place.number)) {
      long last = Math.min(end.last(), stream.gone.runEnd(place.number));
      return new Gone(new Place(place.term, last + 1));
    }
    KeptBatch record =
        stream.synced.contains(place.number)
            ? KeptBatch.read(context.store, end.stream(), place.number)
            : null;
    return record == null
        ? Missing.PENDING
        : new Held(record, OriginPlace.of(record, home), new Place(place.term, record.last() + 1));
  }

  /**
   * Returns how far the log had each origin before a place, or null while a record is pending. It
   * reads up to the next index, and takes back what those records have added.
   */
  public @Nullable Collection<OriginEnd> endsBefore(Place start) {
    Map<Long, OriginEnd> before = new TreeMap<>();
    Collection<OriginEnd> later = List.of();
    for (Place place = start; later.isEmpty(); ) {
      switch (find(place)) {
        case Gone(Place next) -> place = next;
        case Held held -> {
          for (Lineage.Gap gap : gapsOf(held.record)) {
            before.putIfAbsent(gap.end().origin(), gap.end().upTo(gap.first() - 1));
          }
          before.putIfAbsent(held.origin.origin(), held.end().upTo(held.origin.first() - 1));
          later = endsAfter(held);
          place = held.next;
        }
        case Missing missing -> {
          if (missing == Missing.PENDING) {
            return null;
          }
          tables.origins().held().ends().forEach(end -> before.putIfAbsent(end.origin(), end));
          return before.values();
        }
      }
    }
    later.forEach(end -> before.putIfAbsent(end.origin(), end));
    return before.values();
  }

  /** Returns the events that the site had given up just before it wrote a record. */
  public static List<Lineage.Gap> gapsOf(KeptBatch record) {
    Lineage lineage = record.lineage();
    return lineage == null ? List.of() : lineage.gaps();
  }

  /** Returns how far the log has each origin after a record, or nothing if it has no index. */
  private List<OriginEnd> endsAfter(Held held) {
    Lineage lineage = held.record.lineage();
    if (lineage != null) {
      return lineage.index();
    }
    return Stream.concat(
            ends.headMap(held.next.term).values().stream().map(end -> end.asOrigin(home)),
            Stream.of(held.end()))
        .toList();
  }

  /**
   * Returns a place before which another site has everything. It lies within one interval of the
   * index before the first record that the site lacks.
   */
  public Place skip(Predicate<OriginEnd> has) {
    for (Map.Entry<Integer, StreamEnd> end : ends.descendingMap().entrySet()) {
      KeptStream stream = streams.get(end.getValue().stream());
      Place place = stream == null ? null : search(end.getKey(), stream, has);
      if (place != null) {
        return place;
      }
    }
    return Place.START;
  }

  /** A binary search that first tries the end, where a site that keeps up is. */
  private @Nullable Place search(int term, KeptStream stream, Predicate<OriginEnd> has) {
    Ranges readable = stream.synced.minus(stream.gone);
    Place found = null;
    long low = readable.isEmpty() ? 1 : Math.ceilDiv(readable.first(0), Lineage.INDEX_INTERVAL);
    long high = readable.highest() / Lineage.INDEX_INTERVAL;
    for (long probe = high; low <= high; probe = low + (high - low) / 2) {
      if (find(new Place(term, probe * Lineage.INDEX_INTERVAL)) instanceof Held held
          && held.next.term == term
          && endsAfter(held).stream().allMatch(has)) {
        found = held.next;
        low = probe + 1;
      } else {
        high = probe - 1;
      }
    }
    return found;
  }

  /** Returns the time of the oldest retained event of this site that another lacks, or 0. */
  public long oldestMsBeyond(OriginVector confirmed) {
    return firstBeyond(end -> !end.site().equals(home) || confirmed.has(end)) instanceof Held held
        ? held.record.timeMs()
        : 0;
  }

  /**
   * Returns the {@linkplain Hold#sinceMs time} of the oldest record that another site has not
   * confirmed. That includes the events of third sites, which may be lost before it has them.
   */
  long neededFromMs(String site) {
    OriginVector confirmed = tables.origins().confirmedBy(site);
    Found first = firstBeyond(end -> end.site().equals(site) || confirmed.has(end));
    if (first instanceof Held held) {
      return held.record.timeMs();
    }
    return first == Missing.END ? Hold.NONE_MS : Hold.UNKNOWN_MS;
  }

  /** Returns the first record that a site lacks, or that follows events which it lacks. */
  private Found firstBeyond(Predicate<OriginEnd> has) {
    for (Place place = skip(has); ; ) {
      switch (find(place)) {
        case Gone(Place next) -> place = next;
        case Held held when has.test(held.end()) && endsAfter(held).stream().allMatch(has) ->
            place = held.next;
        case Found other -> {
          return other;
        }
      }
    }
  }
}
