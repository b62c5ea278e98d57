package io.kaiku.lab.sim.gossip;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.machine.In;

/**
 * An event that the simulator delivers to a peer. Only {@link Frame} and {@link Signal} travel
 * between peers.
 */
sealed interface ScenarioEvent {
  /**
   * An RPC. {@code hops} is the number of links that its message has crossed, including this one.
   */
  record Frame(Rpc rpc, int hops) implements ScenarioEvent {}

  /** A change in the state of a connection. */
  enum Signal implements ScenarioEvent {
    DIALED,
    ACCEPTED,
    CLOSED
  }

  /** An input for one incarnation of the peer's router. It is ignored after a restart. */
  record Input(Gossipsub router, In<GossipsubCommand, Rpc, GossipsubTimer> in)
      implements ScenarioEvent {}

  /** An action that the peer has scheduled for itself. */
  record Task(Runnable action) implements ScenarioEvent {}
}
