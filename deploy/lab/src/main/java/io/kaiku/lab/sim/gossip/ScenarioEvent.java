package io.kaiku.lab.sim.gossip;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.machine.In;

/** What can happen to a simulated peer. Only the first two travel between peers. */
sealed interface ScenarioEvent {
  /** An RPC; {@code hops} is how many links its message has crossed with this one. */
  record Frame(Rpc rpc, int hops) implements ScenarioEvent {}

  /** What becomes of a connection. */
  enum Signal implements ScenarioEvent {
    DIALED,
    ACCEPTED,
    CLOSED
  }

  /** An input for one life of its router. */
  record Input(Gossipsub router, In<GossipsubCommand, Rpc, GossipsubTimer> in)
      implements ScenarioEvent {}

  /** Something that it has planned. */
  record Plan(Runnable action) implements ScenarioEvent {}
}
