package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Chooses the neighbours that carry local messages of a topic into data centres to which this peer
 * has no bridge. At first every neighbour forwards them. The first to report {@code Reached}
 * becomes the delegate for as long as it keeps reporting, and the copies for all other neighbours
 * list that data centre as served.
 */
final class DataCentreForwarderSelector {
  private final long timeoutMs;

  /** The delegates, by the short id of their data centre. */
  private final Map<Integer, Delegate> delegates = new LinkedHashMap<>();

  private static final class Delegate {
    final Neighbour peer;

    /** When the delegate's next {@code Reached} is due. */
    long dueMs = Long.MAX_VALUE;

    Delegate(Neighbour peer) {
      this.peer = peer;
    }
  }

  DataCentreForwarderSelector(long timeoutMs) {
    this.timeoutMs = timeoutMs;
  }

  /** Handles a neighbour's report that a local message has entered a data centre. */
  void onReached(int dataCentre, Neighbour reporter) {
    Delegate current = delegates.get(dataCentre);
    if (current == null
        ? delegates.size() < MessageForwarder.MAX_BRIDGES
        : current.peer == reporter) {
      delegates.put(dataCentre, new Delegate(reporter));
    }
  }

  /** Groups the first hop of a message by the served list that each copy carries. */
  Map<Served, List<Neighbour>> groupByServed(
      Served servedLocally, List<Neighbour> firstHop, long nowMs) {
    delegates.keySet().removeIf(servedLocally::contains);
    delegates
        .values()
        .removeIf(
            entry -> nowMs > entry.dueMs || entry.peer.slow || !firstHop.contains(entry.peer));
    Map<Served, List<Neighbour>> groups = new LinkedHashMap<>();
    List<Neighbour> others = new ArrayList<>(firstHop);
    for (Delegate delegate : delegates.values()) {
      delegate.dueMs = Math.min(delegate.dueMs, nowMs + timeoutMs);
      if (others.remove(delegate.peer)) {
        List<Integer> servedByOthers =
            delegates.entrySet().stream()
                .filter(entry -> entry.getValue().peer != delegate.peer)
                .map(Map.Entry::getKey)
                .toList();
        groups
            .computeIfAbsent(servedLocally.plus(servedByOthers), unused -> new ArrayList<>())
            .add(delegate.peer);
      }
    }
    groups
        .computeIfAbsent(servedLocally.plus(delegates.keySet()), unused -> new ArrayList<>())
        .addAll(others);
    return groups;
  }
}
