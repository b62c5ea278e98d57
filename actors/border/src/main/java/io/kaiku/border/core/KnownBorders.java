package io.kaiku.border.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * The border nodes to which a peer keeps a direct connection, and when each is dialed again. They
 * are remembered for a while, so that a restarted one or a repaired link is found at once.
 */
final class KnownBorders {
  /** How long a border node is remembered after the last route to it has gone. */
  static final long MEMORY_MS = 600_000;

  /** Bounds the dials that peers without the right to be a border node can cause. */
  static final int MAX_HINTS = 16;

  private static final long HINT_INTERVAL_MS = 2_000;

  private static final int MAX_KNOWN = 2 * RouteAdvert.MAX_ROUTES;

  /**
   * A lost link is dialed often at first, because the circuits that wait for it can still go on.
   */
  private static final int QUICK_DIALS = 30;

  private static final Backoff SOON_AFTER_LINK = new Backoff(250, 500);

  private static final long LONG_AFTER_LINK_MS = 3_000;

  /** The delays for a border node that may never be reached. */
  private static final Backoff WITHOUT_LINK = new Backoff(1_000, 60_000);

  /** The failed dials, over at least 7 s, after which a border node counts as unreachable. */
  private static final int UNREACHABLE_FAILURES = 4;

  private static final class Entry {
    Route route;

    /** Whether a peer with the right to be a border node has listed it. Otherwise it is a hint. */
    boolean isConfirmed;

    boolean isListed;

    /** When it is forgotten, unless it is listed. */
    long expiryMs;

    boolean wasLinked;
    boolean isReported;
    boolean isDialing;
    long nextDialMs;
    int failures;

    Entry(Route route, long nowMs) {
      this.route = route;
      this.nextDialMs = nowMs;
    }

    long redialDelayMs() {
      if (!wasLinked) {
        return WITHOUT_LINK.delayMs(failures);
      }
      return failures < QUICK_DIALS ? SOON_AFTER_LINK.delayMs(failures) : LONG_AFTER_LINK_MS;
    }
  }

  private final Map<PeerId, Entry> entries = new TreeMap<>();

  /** Limits the dials of hints, which any admitted neighbour can replace as often as it likes. */
  private final TokenBucket hintDials;

  KnownBorders(long nowMs) {
    hintDials = new TokenBucket(MAX_HINTS, 1_000.0 / HINT_INTERVAL_MS, nowMs);
  }

  /**
   * Replaces what the neighbours list. A hint changes no confirmed entry, and is forgotten as soon
   * as it is no longer listed.
   *
   * @param isWanted selects the border nodes that the peer connects to
   */
  void update(List<Route> confirmed, List<Route> hints, Predicate<Hop> isWanted, long nowMs) {
    for (Entry entry : entries.values()) {
      if (entry.isListed) {
        entry.isListed = false;
        entry.expiryMs = nowMs + (entry.isConfirmed ? MEMORY_MS : 0);
      }
    }
    confirmed.stream()
        .filter(route -> isWanted.test(route.target()))
        .forEach(route -> list(route, true, nowMs));
    hints.stream()
        .filter(route -> isWanted.test(route.target()))
        .forEach(route -> list(route, false, nowMs));
    entries
        .values()
        .removeIf(
            entry ->
                (!entry.isListed && nowMs - entry.expiryMs >= 0)
                    || !isWanted.test(entry.route.target()));
  }

  private void list(Route route, boolean isConfirmed, long nowMs) {
    Entry entry = entries.get(route.target().peer());
    if (entry == null && makeRoom(isConfirmed)) {
      entry = new Entry(route, nowMs);
      entries.put(route.target().peer(), entry);
    }
    if (entry != null && (isConfirmed || !entry.isConfirmed)) {
      entry.route = isConfirmed ? route : route.withoutNames();
      entry.isConfirmed = isConfirmed;
      entry.isListed = true;
    }
  }

  /** Returns whether there is room. A confirmed entry replaces the one that would expire first. */
  private boolean makeRoom(boolean isConfirmed) {
    if (isConfirmed && entries.size() >= MAX_KNOWN) {
      entries.values().stream()
          .filter(entry -> !entry.isListed)
          .reduce((one, other) -> one.expiryMs - other.expiryMs <= 0 ? one : other)
          .ifPresent(oldest -> entries.remove(oldest.route.target().peer()));
    }
    return entries.size() < MAX_KNOWN
        && (isConfirmed || select(entry -> !entry.isConfirmed).size() < MAX_HINTS);
  }

  /** Returns the border nodes to dial now, and records those that are linked. */
  List<Route> takeDue(Predicate<PeerId> isLinked, Predicate<Route> isDialable, long nowMs) {
    List<Route> due = new ArrayList<>();
    entries.forEach(
        (peer, entry) -> {
          if (isLinked.test(peer)) {
            entry.wasLinked |= entry.isConfirmed;
            entry.failures = 0;
          } else if (!entry.isDialing
              && nowMs - entry.nextDialMs >= 0
              && (entry.wasLinked || isDialable.test(entry.route))) {
            entry.isDialing = entry.isConfirmed || hintDials.take(nowMs);
            if (entry.isDialing) {
              due.add(entry.route);
            } else {
              entry.nextDialMs = nowMs + HINT_INTERVAL_MS;
            }
          }
        });
    return due;
  }

  /** Returns, once each, the running border nodes that have never been reached. */
  List<PeerId> takeUnreachable() {
    List<PeerId> found = new ArrayList<>();
    entries.forEach(
        (peer, entry) -> {
          boolean isRunning = entry.isConfirmed && entry.isListed;
          if (isRunning
              && !entry.wasLinked
              && !entry.isReported
              && entry.failures >= UNREACHABLE_FAILURES) {
            entry.isReported = true;
            found.add(peer);
          }
        });
    return found;
  }

  /** Returns the times at which a back-off ends or an entry expires. Some may have passed. */
  LongStream deadlinesMs() {
    return entries.values().stream()
        .flatMapToLong(
            entry ->
                entry.isListed
                    ? LongStream.of(entry.nextDialMs)
                    : LongStream.of(entry.nextDialMs, entry.expiryMs));
  }

  /** Starts the back-off, which has no effect if the dial has led to a link. */
  void onDialEnded(PeerId peer, long nowMs) {
    Entry entry = entries.get(peer);
    if (entry != null) {
      entry.isDialing = false;
      entry.nextDialMs = nowMs + entry.redialDelayMs();
      entry.failures++;
    }
  }

  /** Returns the border nodes that are more than a hint, by PeerId. */
  List<Route> confirmed() {
    return select(entry -> entry.isConfirmed);
  }

  /** Returns the border nodes that are or were connected directly, by PeerId. */
  List<Route> everLinked() {
    return select(entry -> entry.wasLinked);
  }

  boolean anyHasExternalAddress() {
    return !select(entry -> entry.isConfirmed && !entry.route.external().isEmpty()).isEmpty();
  }

  private List<Route> select(Predicate<Entry> test) {
    return entries.values().stream().filter(test).map(entry -> entry.route).toList();
  }
}
