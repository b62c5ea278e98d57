package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Who carries our messages of a topic into the data centres to which we have no bridge
 * (docs/extension.md, "Data centres"). At first every neighbour tries. The first to report success
 * is the deputy for as long as it goes on reporting, and all others are told that the data centre
 * is served.
 */
final class BridgeDelegates {
  private final long patienceMs;

  /** By the mark of the data centre. */
  private final Map<Integer, Delegate> all = new LinkedHashMap<>();

  private static final class Delegate {
    final Neighbour peer;

    /** When its next report is due. */
    long dueMs = Long.MAX_VALUE;

    Delegate(Neighbour peer) {
      this.peer = peer;
    }
  }

  BridgeDelegates(long patienceMs) {
    this.patienceMs = patienceMs;
  }

  /** A neighbour reports that a message of ours has entered a data centre. */
  void onReached(int dataCentre, Neighbour by) {
    Delegate present = all.get(dataCentre);
    if (present == null ? all.size() < MessageForwarder.MAX_BRIDGES : present.peer == by) {
      all.put(dataCentre, new Delegate(by));
    }
  }

  /** The first hop of a message, grouped by what is written beside their copies. */
  Map<Served, List<Neighbour>> groupByServed(Served byUs, List<Neighbour> firstHop, long nowMs) {
    all.keySet().removeIf(byUs::contains);
    all.values()
        .removeIf(one -> nowMs > one.dueMs || one.peer.slow || !firstHop.contains(one.peer));
    Map<Served, List<Neighbour>> shares = new LinkedHashMap<>();
    List<Neighbour> others = new ArrayList<>(firstHop);
    for (Delegate deputy : all.values()) {
      deputy.dueMs = Math.min(deputy.dueMs, nowMs + patienceMs);
      if (others.remove(deputy.peer)) {
        List<Integer> notItsOwn =
            all.entrySet().stream()
                .filter(one -> one.getValue().peer != deputy.peer)
                .map(Map.Entry::getKey)
                .toList();
        shares.computeIfAbsent(byUs.plus(notItsOwn), first -> new ArrayList<>()).add(deputy.peer);
      }
    }
    shares.computeIfAbsent(byUs.plus(all.keySet()), first -> new ArrayList<>()).addAll(others);
    return shares;
  }
}
