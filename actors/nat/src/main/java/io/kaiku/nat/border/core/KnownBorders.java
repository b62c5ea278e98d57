package io.kaiku.nat.border.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The border nodes to which a peer keeps a direct connection, and when each is dialed again. They
 * are remembered for a while, so that a restarted one or a repaired link is found at once.
 */
final class KnownBorders {
  /** How long a border node is remembered after the last route to it has gone. */
  static final long MEMORY_MS = 600_000;

  /** Bounds the dials that peers without the right to be a border node can cause. */
  static final int MAX_HINTS = 16;

  private static final int MAX_KNOWN = 2 * Advert.MAX_ROUTES;

  /** The delays for a border node that has been connected, and for one that may never be. */
  private static final Backoff AFTER_LINK = new Backoff(250, 3_000);

  private static final Backoff WITHOUT_LINK = new Backoff(1_000, 60_000);

  private static final class Entry {
    Route route;

    /** Whether a peer with the right to be a border node has listed it. Otherwise it is a hint. */
    boolean isConfirmed;

    boolean wasLinked;
    boolean isDialing;
    long listedMs;
    long nextDialMs;
    int failures;

    Entry(Route route) {
      this.route = route;
    }
  }

  private final Map<PeerId, Entry> entries = new TreeMap<>();

  boolean isEmpty() {
    return entries.isEmpty();
  }

  /** Records that a neighbour lists a border node. A hint changes no confirmed entry. */
  void onListed(Route route, boolean isConfirmed, long nowMs) {
    PeerId peer = route.target().peer();
    Entry entry = entries.get(peer);
    if (entry == null) {
      long hints = entries.values().stream().filter(other -> !other.isConfirmed).count();
      if (!isConfirmed && (hints >= MAX_HINTS || entries.size() >= MAX_KNOWN)) {
        return;
      }
      if (entries.size() >= MAX_KNOWN) {
        entries.values().stream()
            .reduce((one, other) -> one.listedMs - other.listedMs <= 0 ? one : other)
            .ifPresent(oldest -> entries.remove(oldest.route.target().peer()));
      }
      entry = new Entry(route);
      entry.nextDialMs = nowMs;
      entries.put(peer, entry);
    }
    if (isConfirmed || !entry.isConfirmed) {
      entry.route = route;
      entry.isConfirmed = isConfirmed;
      entry.listedMs = nowMs;
    }
  }

  /** Forgets the hints that were not listed just now, and the border nodes that are long gone. */
  void expire(long nowMs, Predicate<Hop> isWanted) {
    entries
        .values()
        .removeIf(
            entry ->
                nowMs - entry.listedMs > (entry.isConfirmed ? MEMORY_MS : 0)
                    || !isWanted.test(entry.route.target()));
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
            entry.isDialing = true;
            due.add(entry.route);
          }
        });
    return due;
  }

  /** Starts the back-off, which has no effect if the dial has led to a link. */
  void onDialEnded(PeerId peer, long nowMs) {
    Entry entry = entries.get(peer);
    if (entry != null) {
      entry.isDialing = false;
      entry.nextDialMs =
          nowMs + (entry.wasLinked ? AFTER_LINK : WITHOUT_LINK).delayMs(entry.failures++);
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
    return !select(entry -> !entry.route.external().isEmpty()).isEmpty();
  }

  private List<Route> select(Predicate<Entry> test) {
    return entries.values().stream().filter(test).map(entry -> entry.route).toList();
  }
}
