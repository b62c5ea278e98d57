package io.kaiku.spring;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.spring.DurableConsumers.State;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.bus.EventBus;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Tracks the state of the bus for the health indicator and the gauges. */
final class BusHealth {
  private final EventBus bus;
  private final DurableConsumers consumers;
  private final TopicDeclarations declarations;
  private final StalledSubscriptions stalled;
  private final CompletableFuture<?> stopped;
  private final Set<PeerId> connected = ConcurrentHashMap.newKeySet();
  private volatile boolean joined;

  /**
   * @param expectsPeers whether the bus has seeds
   */
  BusHealth(
      EventBus bus,
      DurableConsumers consumers,
      TopicDeclarations declarations,
      boolean expectsPeers) {
    this.bus = bus;
    this.consumers = consumers;
    this.declarations = declarations;
    this.stalled = new StalledSubscriptions(consumers, System::nanoTime);
    this.stopped = bus.peer().stopped().toCompletableFuture();
    this.joined = !expectsPeers;
    var unused =
        bus.peer()
            .onPeers(
                change -> {
                  switch (change) {
                    case PeerChange.Connected(PeerId peer) -> {
                      connected.add(peer);
                      joined = true;
                    }
                    case PeerChange.Disconnected(PeerId peer, var reason) -> connected.remove(peer);
                  }
                });
  }

  /**
   * Returns the status code. A bus that has joined stays up in a partition, because a restart would
   * not help. It also stays up with a stalled subscription, because one bad event would otherwise
   * take all replicas out of service.
   */
  String status() {
    Map<String, State> states = consumers.states();
    if (stopped.isDone()
        || bus.storeFailure().isPresent()
        || declarations.hasRefusal()
        || states.containsValue(State.ENDED)) {
      return "DOWN";
    }
    return joined && !states.containsValue(State.STARTING) ? "UP" : "OUT_OF_SERVICE";
  }

  Map<String, Object> details() {
    Map<String, Object> details = new LinkedHashMap<>();
    details.put("peerId", bus.id());
    details.put("connectedPeers", connectedPeers());
    details.put("subscriptions", consumers.states());
    var stalls = stalled.get();
    if (!stalls.isEmpty()) {
      details.put("stalled", stalls);
    }
    var failures = stalled.failures();
    if (!failures.isEmpty()) {
      details.put("statusFailures", failures);
    }
    bus.storeFailure().ifPresent(cause -> details.put("storeFailure", cause));
    bus.peer().runtime().keeperProblem().ifPresent(cause -> details.put("keeperProblem", cause));
    var undeclared = declarations.problems();
    if (!undeclared.isEmpty()) {
      details.put("undeclaredTopics", undeclared);
    }
    return details;
  }

  int stalledListeners() {
    return stalled.get().size();
  }

  int connectedPeers() {
    return connected.size();
  }
}
