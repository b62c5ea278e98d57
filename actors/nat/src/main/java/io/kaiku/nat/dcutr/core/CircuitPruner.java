package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.nat.dcutr.core.HolePuncher.CloseIdleCircuits;
import io.kaiku.nat.dcutr.core.HolePuncher.ConnectionInfo;
import io.kaiku.nat.dcutr.core.HolePuncher.PruneTimer;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Tracks the peers that have a relayed connection, and periodically selects the circuits that a
 * better connection has replaced. If a peer has only circuits, the side with the lower PeerId
 * chooses, because the two sides may rank them differently.
 */
final class CircuitPruner {
  private static final long INTERVAL_MS = 5_000;

  private final PeerId self;

  /** All connections of the peers that have a circuit, the preferred one first. */
  private final Map<PeerId, List<ConnectionInfo>> connections = new LinkedHashMap<>();

  private final Set<PeerId> scheduled = new LinkedHashSet<>();

  CircuitPruner(PeerId self) {
    this.self = self;
  }

  /** Returns whether a peer had a circuit at its latest update. */
  boolean hasCircuit(PeerId peer) {
    return connections.containsKey(peer);
  }

  /** Records the connections of a peer, and starts the timer if one of them may be redundant. */
  void update(PeerId peer, List<ConnectionInfo> current, Outbox<?, HolePuncher.Timer, ?> out) {
    if (current.stream().noneMatch(ConnectionInfo::relayed)) {
      connections.remove(peer);
      return;
    }
    connections.put(peer, current);
    if (current.size() > 1 && scheduled.add(peer)) {
      out.after(INTERVAL_MS, new PruneTimer(peer));
    }
  }

  /** Selects the redundant circuits of a peer, but none while a hole punch may still use them. */
  void onTimer(
      PeerId peer, boolean isPunching, Outbox<?, HolePuncher.Timer, HolePuncher.Event> out) {
    List<ConnectionInfo> current = connections.getOrDefault(peer, List.of());
    if (current.size() < 2
        || !current.getLast().relayed()
        || (current.getFirst().relayed() && self.compareTo(peer) > 0)) {
      scheduled.remove(peer);
      return;
    }
    List<Long> redundant =
        current.stream()
            .skip(1)
            .filter(connection -> !isPunching && connection.relayed())
            .map(ConnectionInfo::id)
            .toList();
    out.emit(new CloseIdleCircuits(peer, current.getFirst().id(), redundant));
    out.after(INTERVAL_MS, new PruneTimer(peer));
  }
}
