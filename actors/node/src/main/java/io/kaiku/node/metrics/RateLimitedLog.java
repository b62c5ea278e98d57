package io.kaiku.node.metrics;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.concurrent.AnchoredClock;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.event.Level;

/**
 * A log for events that remote peers can cause, which they therefore must not be able to flood.
 *
 * <p>It writes at most one line per minute for each event name and peer, and 200 lines per minute
 * in total. Beyond that total, each event name still has 10 lines, so a flood of one event cannot
 * hide another. Suppressed events are always counted in a later line. Details are truncated to 512
 * characters, and control characters are replaced. Thread-safe, with bounded memory.
 */
public final class RateLimitedLog {

  private static final long INTERVAL_MS = 60_000;
  private static final int MAX_ENTRIES = 1_024;
  private static final int MAX_LINES_PER_INTERVAL = 200;
  private static final int RESERVED_LINES_PER_CLASS = 10;

  private record Key(String event, Object source, String sourceKind, Level level) {}

  private static final class Line {
    long writtenAtMs;
    long suppressed;
    Supplier<@Nullable String> lastDetail;

    Line(long writtenAtMs, Supplier<@Nullable String> lastDetail) {
      this.writtenAtMs = writtenAtMs;
      this.lastDetail = lastDetail;
    }
  }

  /** The rate limit state of one kind of event, summed over all peers. */
  private static final class Totals {
    int linesInInterval;

    /**
     * The number of suppressed events for which there is no per-peer entry, for example because the
     * entry was evicted.
     */
    long suppressed;

    long suppressedSinceMs;
  }

  private record EventClass(String event, Level level) {}

  private final Logger logger;
  private final AnchoredClock clock;
  private final LinkedHashMap<Key, Line> entries = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * The totals of each class of events. The map stays small, because the names of the classes are
   * constants in the code.
   */
  private final Map<EventClass, Totals> classes = new LinkedHashMap<>();

  private volatile Function<PeerId, @Nullable String> names = peer -> null;
  private long intervalStartMs;
  private int linesInInterval;

  /** Creates a log that writes to a logger. */
  public RateLimitedLog(Logger logger, AnchoredClock clock) {
    this.logger = logger;
    this.clock = clock;
    this.intervalStartMs = clock.nowMs();
  }

  /** Sets the source of the service names that follow PeerIds. It returns null for none. */
  public void setNames(Function<PeerId, @Nullable String> source) {
    names = source;
  }

  /**
   * Logs an event that a peer has caused, at level INFO.
   *
   * @param event the event name, such as {@code link.malformed}; a constant, never text from the
   *     network
   * @param detail supplies one sentence; called only if a line is written, possibly later and on
   *     another thread
   */
  public void note(String event, PeerId peer, Supplier<@Nullable String> detail) {
    note(new Key(event, peer, "peer", Level.INFO), detail);
  }

  /**
   * Logs an event from a peer whose PeerId is not known yet, at level INFO. The rate limit applies
   * per IP address.
   */
  public void note(String event, Multiaddr remote, Supplier<@Nullable String> detail) {
    note(keyOf(event, remote, Level.INFO), detail);
  }

  /**
   * Logs an event that affects the application, such as a rejected or slow peer, at level WARN. The
   * detail should name the remedy.
   */
  public void warn(String event, PeerId peer, Supplier<@Nullable String> detail) {
    note(new Key(event, peer, "peer", Level.WARN), detail);
  }

  /** Logs an event from a peer whose PeerId is not known yet, at level WARN. */
  public void warn(String event, Multiaddr remote, Supplier<@Nullable String> detail) {
    note(keyOf(event, remote, Level.WARN), detail);
  }

  private static Key keyOf(String event, Multiaddr remote, Level level) {
    return new Key(event, remote.ip().<Object>map(ip -> ip).orElse(remote), "address", level);
  }

  /**
   * Logs the suppressed events that no later line has reported. The peer calls this every few
   * seconds.
   */
  public void summarise() {
    List<Runnable> all = new ArrayList<>();
    synchronized (this) {
      long nowMs = clock.nowMs();
      entries.forEach(
          (key, line) -> {
            if (line.suppressed > 0 && nowMs - line.writtenAtMs >= INTERVAL_MS) {
              var last = line.lastDetail;
              long before = line.suppressed - 1;
              all.add(() -> write(key, last, before));
              line.writtenAtMs = nowMs;
              line.suppressed = 0;
            }
          });
      classes.forEach(
          (eventClass, totals) -> {
            long suppressed = totals.suppressed;
            if (suppressed > 0 && nowMs - totals.suppressedSinceMs >= INTERVAL_MS) {
              all.add(() -> writeSuppressed(eventClass, suppressed));
              totals.suppressed = 0;
            }
          });
    }
    all.forEach(Runnable::run);
  }

  private void note(Key key, Supplier<@Nullable String> detail) {
    long suppressed = logger.isEnabledForLevel(key.level) ? admit(key, detail) : -1;
    if (suppressed >= 0) {
      write(key, detail, suppressed);
    }
  }

  /** Writes one event, with the number of suppressed events before it. */
  private void write(Key key, Supplier<@Nullable String> detail, long suppressed) {
    String source = key.source instanceof InetAddress ip ? ip.getHostAddress() : "" + key.source;
    String text = sanitize(detail.get());
    String more = suppressed == 0 ? "" : " (and " + suppressed + " more like this)";
    String line = text.contains(source) ? text : source + ": " + text;
    var entry =
        logger
            .atLevel(key.level)
            .addKeyValue("event", key.event)
            .addKeyValue(key.sourceKind, key.source);
    String service = key.source instanceof PeerId peer ? names.apply(peer) : null;
    if (service != null) {
      int end = line.indexOf(source) + source.length();
      line = line.substring(0, end) + " (" + service + ")" + line.substring(end);
      entry = entry.addKeyValue("service", service);
    }
    entry.log("{}{}", line, more);
  }

  private void writeSuppressed(EventClass eventClass, long count) {
    logger
        .atLevel(eventClass.level)
        .addKeyValue("event", eventClass.event)
        .log("{} {} events were not logged because of the rate limit", count, eventClass.event);
  }

  /**
   * Returns the number of suppressed events before this one, or -1 if this one is suppressed too.
   */
  private synchronized long admit(Key key, Supplier<@Nullable String> detail) {
    long nowMs = clock.nowMs();
    if (nowMs - intervalStartMs >= INTERVAL_MS) {
      intervalStartMs = nowMs;
      linesInInterval = 0;
      classes.values().forEach(totals -> totals.linesInInterval = 0);
    }
    Line entry = entries.get(key);
    Totals totals = totalsOf(key);
    boolean overBudget =
        linesInInterval >= MAX_LINES_PER_INTERVAL
            && totals.linesInInterval >= RESERVED_LINES_PER_CLASS;
    if (entry != null && (overBudget || nowMs - entry.writtenAtMs < INTERVAL_MS)) {
      entry.suppressed++;
      entry.lastDetail = detail;
      return -1;
    }
    if (overBudget) {
      countSuppressed(key, 1, nowMs);
      return -1;
    }
    linesInInterval++;
    totals.linesInInterval++;
    entries.put(key, new Line(nowMs, detail));
    if (entries.size() > MAX_ENTRIES) {
      Map.Entry<Key, Line> eldest = entries.pollFirstEntry();
      countSuppressed(eldest.getKey(), eldest.getValue().suppressed, nowMs);
    }
    return entry == null ? 0 : entry.suppressed;
  }

  private Totals totalsOf(Key key) {
    return classes.computeIfAbsent(new EventClass(key.event, key.level), first -> new Totals());
  }

  private void countSuppressed(Key key, long count, long nowMs) {
    Totals totals = totalsOf(key);
    if (totals.suppressed == 0) {
      totals.suppressedSinceMs = nowMs;
    }
    totals.suppressed += count;
  }

  /**
   * Truncates text and replaces unsafe characters, so that a remote peer cannot forge log lines.
   */
  private static String sanitize(@Nullable String given) {
    String text = String.valueOf(given);
    return Printable.replaceControls(text.substring(0, Math.min(text.length(), 512)), '\ufffd');
  }
}
