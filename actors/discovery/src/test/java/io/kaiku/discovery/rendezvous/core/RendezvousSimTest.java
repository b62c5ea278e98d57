package io.kaiku.discovery.rendezvous.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.rendezvous.core.Rendezvous.Command;
import io.kaiku.discovery.rendezvous.core.Rendezvous.Event;
import io.kaiku.discovery.rendezvous.core.Rendezvous.Timer;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Peer 0 is the rendezvous point, and the only peer that the others know at first. */
class RendezvousSimTest {
  private static final int PEERS = 60;
  private static final Rendezvous.Bounds BOUNDS =
      new Rendezvous.Bounds(16, 10_000, 16 << 20, 7_200);

  private final Map<PeerId, RendezvousTestPeer> clients = new HashMap<>();
  private final AtomicLong incarnations = new AtomicLong();

  private SimNetwork<Command, RendezvousRpc, Timer, Event> network(long seed) {
    var point = RendezvousTestPeer.number(0).id();
    SimNetwork<Command, RendezvousRpc, Timer, Event> network =
        SimNetwork.seeded(
            seed,
            (id, random) -> {
              var config = new Rendezvous.Config("acme", List.of(point), BOUNDS);
              return overTheWire(
                  new Rendezvous(id, config, incarnations.incrementAndGet() << 32, random, 0));
            });
    network.latency(Latency.uniform(10, 120));
    for (int i = 0; i < PEERS; i++) {
      var client = RendezvousTestPeer.number(i);
      clients.put(client.id(), client);
      network.command(network.add(client.id()), client.self());
    }
    return network.wire(Topology.star());
  }

  /** Passes every request and response through the codec, which verifies their records. */
  private static Machine<Command, RendezvousRpc, Timer, Event> overTheWire(Rendezvous machine) {
    return (in, nowMs, out) ->
        machine.handle(
            switch (in) {
              case In.Asked<Command, RendezvousRpc, Timer>(var from, long exchange, var request) ->
                  new In.Asked<>(from, exchange, RendezvousTestPeer.roundTrip(request));
              case In.Answered<Command, RendezvousRpc, Timer>(long exchange, var response) ->
                  new In.Answered<>(exchange, RendezvousTestPeer.roundTrip(response));
              default -> in;
            },
            nowMs,
            out);
  }

  private static List<SimPeer<Command, RendezvousRpc, Timer, Event>> clients(
      SimNetwork<Command, RendezvousRpc, Timer, Event> network) {
    return network.peers().subList(1, PEERS);
  }

  @Test
  void clientsConnectAndSurviveTheLossOfThePoint() {
    var network = network(1);
    network.runForMs(60_000);
    assertThat(clients(network))
        .allSatisfy(peer -> assertThat(peer.neighbours()).hasSizeBetween(8, 50));

    network.kill(network.peer(0));
    network.runForMs(60_000);
    assertThat(clients(network))
        .allSatisfy(peer -> assertThat(peer.neighbours()).hasSizeBetween(7, 50));
  }

  @Test
  void clientsRegisterAgainAfterThePointRestarts() {
    var network = network(2);
    network.runForMs(60_000);
    network.kill(network.peer(0));
    network.runForMs(5_000);
    network.restart(network.peer(0));
    clients(network).forEach(peer -> network.connect(peer, network.peer(0)));
    network.runForMs(10_000);
    var late = RendezvousTestPeer.number(PEERS);
    clients.put(late.id(), late);
    var newcomer = network.add(late.id());
    network.connect(newcomer, network.peer(0));
    network.command(newcomer, late.self());
    network.runForMs(10_000);

    assertThat(newcomer.neighbours()).hasSizeGreaterThan(8);
  }

  @Test
  void retriesAPointThatClosesTheStreamWithoutAResponse() {
    var client = RendezvousTestPeer.number(1);
    var point = RendezvousTestPeer.number(0).id();
    var config = new Rendezvous.Config("acme", List.of(point), BOUNDS);
    var requests = new AtomicLong();
    Machine<Command, RendezvousRpc, Timer, Event> mute =
        (in, nowMs, out) -> {
          if (in instanceof In.Asked<Command, RendezvousRpc, Timer> request) {
            requests.incrementAndGet();
            out.reply(request.exchange(), new RendezvousRpc.NoResponse());
          }
        };
    SimNetwork<Command, RendezvousRpc, Timer, Event> network =
        SimNetwork.seeded(
            5, (id, random) -> id.equals(point) ? mute : new Rendezvous(id, config, 0, random, 0));
    var events = new ArrayList<Event>();
    network.told((peer, event) -> events.add(event));
    network.add(point);
    network.command(network.add(client.id()), client.self());

    network.runForMs(120_000);

    assertThat(requests.get()).isBetween(3L, 6L);
    assertThat(events).singleElement().isInstanceOf(Event.RequestFailed.class);
  }

  @Test
  void sendsFewRequestsInASteadyState() {
    var network = network(3);
    network.runForMs(600_000);
    var requests = new AtomicLong();
    network.watch(
        (peer, in, effects, nowMs) ->
            effects.forEach(effect -> requests.addAndGet(effect instanceof Out.Ask ? 1 : 0)));
    network.runForMs(600_000);

    assertThat(requests.get()).isLessThan(12L * PEERS);
  }

  @Test
  void shutdownUnregisters() {
    var network = network(4);
    network.runForMs(60_000);
    var lastEvents = new HashMap<PeerId, Event>();
    network.told((peer, event) -> lastEvents.put(peer.id(), event));
    network.command(network.peer(1), new Command.Shutdown());
    network.runForMs(1_000);

    assertThat(lastEvents)
        .containsExactly(Map.entry(network.peer(1).id(), new Event.Unregistered()));
  }
}
