package io.kaiku.node.metrics;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.AnchoredClock;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.event.Level;

/**
 * Log lines that a remote peer can cause: at most one per class, peer and minute, with the number
 * of those left out; and for all peers together at most a burst per minute. Each class has a few
 * reserved lines, so a flood of one class cannot hide another, and suppressed events are always
 * counted in a later line. Thread-safe, bounded.
 */
public final class RateLimitedLog {

  private static final long INTERVAL_MS = 60_000;
  private static final int MAX_ENTRIES = 1_024;
  private static final int MAX_LINES_PER_INTERVAL = 200;
  private static final int RESERVED_LINES_PER_CLASS = 10;

  private record Key(String what, Object who, String kind, Level level) {}

  private static final class Line {
    long writtenAtMs;
    long leftOut;
    Supplier<@Nullable String> last;

    Line(long writtenAtMs, Supplier<@Nullable String> last) {
      this.writtenAtMs = writtenAtMs;
      this.last = last;
    }
  }

  /** The state of one class of events, over all peers. */
  private static final class Totals {
    int linesInInterval;

    /** Suppressed events that no entry counts. */
    long suppressed;

    long suppressedSinceMs;
  }

  private record EventClass(String what, Level level) {}

  private final Logger logger;
  private final AnchoredClock clock;
  private final LinkedHashMap<Key, Line> entries = new LinkedHashMap<>(16, 0.75f, true);

  /** Bounded because class names come from code. */
  private final Map<EventClass, Totals> classes = new LinkedHashMap<>();

  private long intervalStartMs;
  private int linesInInterval;

  /** Creates a log that writes to a logger. */
  public RateLimitedLog(Logger logger, AnchoredClock clock) {
    this.logger = logger;
    this.clock = clock;
    this.intervalStartMs = clock.nowMs();
  }

  /**
   * Notes something that a remote peer did, for those who look closer.
   *
   * @param what its class, such as {@code link.malformed}; from code, never from the network
   * @param detail one sentence, only asked for when a line is written
   */
  public void note(String what, PeerId peer, Supplier<@Nullable String> detail) {
    note(new Key(what, peer, "peer", Level.INFO), detail);
  }

  /**
   * Notes something that came from an address, before it was known who is there; an IP address
   * counts as one peer.
   */
  public void note(String what, Multiaddr remote, Supplier<@Nullable String> detail) {
    note(keyOf(what, remote, Level.INFO), detail);
  }

  /** Says what users miss, with the remedy: that a peer is refused, or too slow. */
  public void warn(String what, PeerId peer, Supplier<@Nullable String> detail) {
    note(new Key(what, peer, "peer", Level.WARN), detail);
  }

  /** The same of an address. */
  public void warn(String what, Multiaddr remote, Supplier<@Nullable String> detail) {
    note(keyOf(what, remote, Level.WARN), detail);
  }

  private static Key keyOf(String what, Multiaddr remote, Level level) {
    return new Key(what, remote.ip().<Object>map(ip -> ip).orElse(remote), "address", level);
  }

  /** Writes what was left out and no later line has told; to be called every few seconds. */
  public void summarise() {
    List<Runnable> all = new ArrayList<>();
    synchronized (this) {
      long nowMs = clock.nowMs();
      entries.forEach(
          (key, line) -> {
            if (line.leftOut > 0 && nowMs - line.writtenAtMs >= INTERVAL_MS) {
              var last = line.last;
              long before = line.leftOut - 1;
              all.add(() -> write(key, last, before));
              line.writtenAtMs = nowMs;
              line.leftOut = 0;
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
    long leftOut = logger.isEnabledForLevel(key.level) ? admit(key, detail) : -1;
    if (leftOut >= 0) {
      write(key, detail, leftOut);
    }
  }

  /** Writes one event, and how many before it were left out. */
  private void write(Key key, Supplier<@Nullable String> detail, long leftOut) {
    String who = key.who instanceof InetAddress ip ? ip.getHostAddress() : "" + key.who;
    String text = printable(detail.get());
    String more = leftOut == 0 ? "" : " (and " + leftOut + " more like this)";
    logger
        .atLevel(key.level)
        .addKeyValue("event", key.what)
        .addKeyValue(key.kind, key.who)
        .log("{}{}{}", text.contains(who) ? "" : who + ": ", text, more);
  }

  private void writeSuppressed(EventClass eventClass, long count) {
    logger
        .atLevel(eventClass.level)
        .addKeyValue("event", eventClass.what)
        .log("{} {} events were not logged because of the rate limit", count, eventClass.what);
  }

  /** How many before it were left out, or -1 if this one is, too. */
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
      entry.leftOut++;
      entry.last = detail;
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
      countSuppressed(eldest.getKey(), eldest.getValue().leftOut, nowMs);
    }
    return entry == null ? 0 : entry.leftOut;
  }

  private Totals totalsOf(Key key) {
    return classes.computeIfAbsent(new EventClass(key.what, key.level), first -> new Totals());
  }

  private void countSuppressed(Key key, long count, long nowMs) {
    Totals totals = totalsOf(key);
    if (totals.suppressed == 0) {
      totals.suppressedSinceMs = nowMs;
    }
    totals.suppressed += count;
  }

  /** Remote text must not forge lines. */
  private static String printable(@Nullable String given) {
    String text = String.valueOf(given);
    StringBuilder out = new StringBuilder(Math.min(text.length(), 512));
    for (int i = 0; i < text.length() && i < 512; i++) {
      char c = text.charAt(i);
      out.append(changesLines(c) ? '\ufffd' : c);
    }
    return out.toString();
  }

  /** Begins another line, or turns the direction of what stands around it. */
  private static boolean changesLines(char c) {
    return switch (Character.getType(c)) {
      case Character.CONTROL,
          Character.FORMAT,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR ->
          true;
      default -> false;
    };
  }
}
