package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;

/**
 * Counts the events of each author by period. An event counts until the last event of its period
 * has expired.
 */
final class QuotaTable {
  private static final int PERIODS_PER_RETENTION = 16;

  /** Beyond this, the author that has been silent for longest starts again at zero. */
  private static final int MAX_AUTHORS = 16_384;

  /**
   * For each author, the event count of each period, keyed by the time of the period's last event.
   */
  private final SequencedMap<PeerId, NavigableMap<Long, Long>> authors = new LinkedHashMap<>();

  void add(PeerId author, long events, long timeMs, long maxAgeMs) {
    NavigableMap<Long, Long> periods =
        Objects.requireNonNullElseGet(authors.remove(author), TreeMap::new);
    long periodMs = Math.ceilDiv(maxAgeMs, PERIODS_PER_RETENTION);
    Map<Long, Long> current = periods.tailMap(timeMs - timeMs % periodMs, true);
    long sum = events + sumOf(current);
    current.clear();
    periods.put(timeMs, sum);
    authors.put(author, periods);
    if (authors.size() > MAX_AUTHORS) {
      authors.pollFirstEntry();
    }
  }

  long eventsOf(PeerId author, long horizonMs) {
    NavigableMap<Long, Long> periods = authors.get(author);
    return periods == null ? 0 : sumOf(periods.tailMap(horizonMs, true));
  }

  Set<PeerId> authors() {
    return Collections.unmodifiableSet(authors.keySet());
  }

  private static long sumOf(Map<Long, Long> periods) {
    return periods.values().stream().mapToLong(Long::longValue).sum();
  }

  void expire(long beforeMs) {
    authors.values().forEach(periods -> periods.headMap(beforeMs).clear());
    authors.values().removeIf(Map::isEmpty);
  }

  List<LogWire.Author> toWire() {
    return authors.entrySet().stream()
        .map(
            author ->
                LogWire.Author.newBuilder()
                    .setPeer(ValueEncoder.peer(author.getKey()))
                    .addAllUntilMs(author.getValue().keySet())
                    .addAllEvents(author.getValue().values())
                    .build())
        .toList();
  }

  void restore(List<LogWire.Author> all) throws MalformedException {
    for (LogWire.Author wire : all) {
      if (wire.getUntilMsCount() != wire.getEventsCount()) {
        throw new MalformedException("a period has no count");
      }
      NavigableMap<Long, Long> periods = new TreeMap<>();
      for (int i = 0; i < wire.getEventsCount(); i++) {
        periods.put(wire.getUntilMs(i), wire.getEvents(i));
      }
      authors.put(ValueDecoder.peer(wire.getPeer()), periods);
    }
  }
}
