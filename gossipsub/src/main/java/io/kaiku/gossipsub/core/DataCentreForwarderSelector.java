package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Selects, for one topic, the connected peer that forwards locally published messages into each
 * data centre in which this peer has no directly usable subscriber.
 *
 * <p>At first every neighbour forwards the messages. The first neighbour that reports {@code
 * Reached} for a data centre becomes its <em>delegate</em>, and remains so while it keeps
 * reporting. The copies that are sent to all other neighbours list that data centre as already
 * served, so that they do not forward into it.
 */
final class DataCentreForwarderSelector {
  private final long timeoutMs;

  /** The selected forwarding peer for each data centre, by the short id of the data centre. */
  private final Map<Integer, Delegate> delegates = new LinkedHashMap<>();

  private static final class Delegate {
    final Neighbour peer;

    /** The time by which the selected peer must send its next {@code Reached} report. */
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

  /**
   * Groups the peers to which a local message is pushed by the {@link Served} list that their copy
   * of the message carries.
   */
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
