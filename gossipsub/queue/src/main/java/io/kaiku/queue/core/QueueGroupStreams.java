package io.kaiku.queue.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.queue.core.QueueGroupStatus.Ahead;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The streams that a member of a queue group has received, or that other members have reported. Not
 * thread-safe.
 */
final class QueueGroupStreams {
  static final int MAX_STREAMS = 4_096;

  /**
   * How long a silent stream is remembered. It exceeds the time for which its last batch can be
   * repaired.
   */
  static final long TTL_MS = 900_000;

  private static final long REPORT_SLACK_MS = 30_000;

  private final Map<Bytes, QueueGroupStream> sources = new LinkedHashMap<>();
  private final Consumer<QueueGroupStream> onForgotten;

  QueueGroupStreams(Consumer<QueueGroupStream> onForgotten) {
    this.onForgotten = onForgotten;
  }

  Collection<QueueGroupStream> all() {
    return sources.values();
  }

  /**
   * Returns a stream that another member has reported. Small differences in its last activity are
   * ignored, or the transit times of the reports would keep it active for ever.
   */
  QueueGroupStream reported(Bytes stream, long activeMs) {
    QueueGroupStream known = sources.get(stream);
    return known != null && activeMs - known.activeMs < REPORT_SLACK_MS
        ? known
        : sourceOf(stream, activeMs);
  }

  /** Returns a stream, and records when it was last active. */
  QueueGroupStream sourceOf(Bytes stream, long activeMs) {
    QueueGroupStream source = sources.get(stream);
    if (source == null) {
      if (sources.size() >= MAX_STREAMS) {
        forget(Collections.min(sources.values(), Comparator.comparingLong(each -> each.activeMs)));
      }
      source = new QueueGroupStream(stream, activeMs);
      sources.put(stream, source);
    }
    source.activeMs = Math.max(source.activeMs, activeMs);
    return source;
  }

  void forget(QueueGroupStream source) {
    sources.remove(source.id);
    onForgotten.accept(source);
  }

  /** Returns the number of open events of a bucket in all streams. */
  int openEvents(int bucket) {
    return all().stream().mapToInt(source -> source.open(bucket).size()).sum();
  }

  /**
   * Returns what is finished beyond the positions of a bucket, as far as a status has room for it.
   */
  List<Ahead> ahead(int bucket) {
    List<Ahead> entries = new ArrayList<>(0);
    int room = QueueGroupStatus.MAX_OPEN;
    int index = 0;
    for (QueueGroupStream source : all()) {
      List<Long> open = source.open(bucket);
      int count = Math.min(room, open.size());
      if (count > 0 && entries.size() < QueueGroupStatus.MAX_STREAMS_AHEAD) {
        long frontier = count < open.size() ? open.get(count) - 1 : source.frontier(bucket);
        entries.add(new Ahead(bucket, index, frontier, open.subList(0, count)));
        room -= count;
      }
      index++;
    }
    return entries;
  }

  /** Returns whether {@link #ahead} omits nothing. */
  boolean fitsInStatus(int bucket) {
    return ahead(bucket).stream().mapToInt(entry -> entry.open().size()).sum()
        == openEvents(bucket);
  }
}
