package io.kaiku.app.admin;

import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Selects one page from a replay, in bounded memory. Not thread-safe.
 *
 * <p>Two replays may interleave the events of one millisecond differently. A page is therefore
 * sorted by {@link Position}, and a scan ends only between two milliseconds, so that paging neither
 * repeats nor omits an event.
 */
final class PageCollector<T> {
  private final @Nullable Position after;
  private final Size maxPage;
  private final Size maxScan;
  private final NavigableMap<Position, Item<T>> items = new TreeMap<>();
  private long pageBytes;
  private long scanned;
  private long scannedBytes;
  private @Nullable Position lastScanned;

  /** The first match for which the page has no room. */
  private @Nullable Position overflow;

  private boolean hasStopped;

  /** A limit, which the first event may exceed. */
  record Size(int events, long bytes) {}

  private record Item<T>(T value, int bytes) {}

  /** The place of an event in the order of pages. Its text is the cursor of the HTTP API. */
  record Position(long timeMs, String stream, long sequence) implements Comparable<Position> {
    private static final Pattern TEXT = Pattern.compile("(\\d{1,18})-(\\w+)-(\\d{1,18})");
    private static final Comparator<Position> ORDER =
        Comparator.comparingLong(Position::timeMs)
            .thenComparing(Position::stream)
            .thenComparingLong(Position::sequence);

    static Position parse(String text) {
      var parts = TEXT.matcher(text);
      if (!parts.matches()) {
        throw new IllegalArgumentException("it is malformed");
      }
      return new Position(
          Long.parseLong(parts.group(1)), parts.group(2), Long.parseLong(parts.group(3)));
    }

    @Override
    public int compareTo(Position other) {
      return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
      return timeMs + "-" + stream + "-" + sequence;
    }
  }

  /** Creates the page that follows a position, or the first page for null. */
  PageCollector(@Nullable Position after, Size maxPage, Size maxScan) {
    this.after = after;
    this.maxPage = maxPage;
    this.maxScan = maxScan;
  }

  /**
   * Takes the next event of the replay, and returns whether the scan goes on.
   *
   * @param match the event, or null if the filter excludes it
   * @param isLate whether the scan has used up its time
   */
  boolean offer(Position position, int bytes, @Nullable T match, boolean isLate) {
    if (after != null && position.compareTo(after) <= 0) {
      return true;
    }
    boolean isFull = overflow != null || scanned >= maxScan.events || scannedBytes >= maxScan.bytes;
    if ((isFull || isLate) && lastScanned != null && position.timeMs > lastScanned.timeMs) {
      hasStopped = true;
      return false;
    }
    scanned++;
    scannedBytes += bytes;
    if (lastScanned == null || position.compareTo(lastScanned) > 0) {
      lastScanned = position;
    }
    if (match != null && (overflow == null || position.compareTo(overflow) < 0)) {
      add(position, new Item<>(match, bytes));
    }
    return true;
  }

  private void add(Position position, Item<T> item) {
    items.put(position, item);
    pageBytes += item.bytes;
    while (items.size() > maxPage.events || (items.size() > 1 && pageBytes > maxPage.bytes)) {
      var last = items.pollLastEntry();
      overflow = last.getKey();
      pageBytes -= last.getValue().bytes;
    }
  }

  List<T> items() {
    return items.values().stream().map(Item::value).toList();
  }

  long scanned() {
    return scanned;
  }

  /** Returns the position after which the next page begins, unless this is the last page. */
  Optional<Position> next() {
    if (overflow != null) {
      return Optional.of(items.lastKey());
    }
    return hasStopped ? Optional.ofNullable(lastScanned) : Optional.empty();
  }
}
