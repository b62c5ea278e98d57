package io.kaiku.lab.sim.gossip;

import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.PartitionEventQueue;

/** The state that the peers of one thread share. */
final class Shard {
  final PartitionEventQueue<ScenarioEvent> queue;
  final ScenarioCounters counters = new ScenarioCounters();
  final Outbox<Rpc, GossipsubTimer, GossipsubEvent> outbox = new Outbox<>();
  final StreamAudit audit;

  Shard(Scenario scenario) {
    this.queue = new PartitionEventQueue<>(scenario.windowMicros());
    this.audit = new StreamAudit(scenario, counters);
  }
}
