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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Peer 0 is a point, and all that the others know. */
class RendezvousSimTest {
  private static final int PEERS = 60;
  private static final Rendezvous.Bounds BOUNDS =
      new Rendezvous.Bounds(16, 10_000, 16 << 20, 7_200);

  private final Map<PeerId, RendezvousTestPeer> guests = new HashMap<>();
  private final AtomicLong lives = new AtomicLong();

  private SimNetwork<Command, RendezvousRpc, Timer, Event> network(long seed) {
    var point = RendezvousTestPeer.number(0).id();
    SimNetwork<Command, RendezvousRpc, Timer, Event> network =
        SimNetwork.seeded(
            seed,
            (id, random) -> {
              var config = new Rendezvous.Config("acme", List.of(point), BOUNDS);
              return overTheWire(
                  new Rendezvous(id, config, lives.incrementAndGet() << 32, random, 0));
            });
    network.latency(Latency.uniform(10, 120));
    for (int i = 0; i < PEERS; i++) {
      var guest = RendezvousTestPeer.number(i);
      guests.put(guest.id(), guest);
      network.command(network.add(guest.id()), guest.own());
    }
    return network.wire(Topology.star());
  }

  /** What is asked and answered is read from bytes, which verifies it. */
  private static Machine<Command, RendezvousRpc, Timer, Event> overTheWire(Rendezvous machine) {
    return (in, nowMs, out) ->
        machine.handle(
            switch (in) {
              case In.Asked<Command, RendezvousRpc, Timer>(var from, long exchange, var question) ->
                  new In.Asked<>(from, exchange, RendezvousTestPeer.coded(question));
              case In.Answered<Command, RendezvousRpc, Timer>(long exchange, var answer) ->
                  new In.Answered<>(exchange, RendezvousTestPeer.coded(answer));
              default -> in;
            },
            nowMs,
            out);
  }

  private static List<SimPeer<Command, RendezvousRpc, Timer, Event>> guests(
      SimNetwork<Command, RendezvousRpc, Timer, Event> network) {
    return network.peers().subList(1, PEERS);
  }

  @Test
  void strangersMeetAndThePointMayGo() {
    var network = network(1);
    network.runForMs(60_000);
    assertThat(guests(network))
        .allSatisfy(peer -> assertThat(peer.neighbours()).hasSizeBetween(8, 50));

    network.kill(network.peer(0));
    network.runForMs(60_000);
    assertThat(guests(network))
        .allSatisfy(peer -> assertThat(peer.neighbours()).hasSizeBetween(7, 50));
  }

  @Test
  void whoHasMetIsListedAgainWhenThePointBeginsAnew() {
    var network = network(2);
    network.runForMs(60_000);
    network.kill(network.peer(0));
    network.runForMs(5_000);
    network.restart(network.peer(0));
    guests(network).forEach(peer -> network.connect(peer, network.peer(0)));
    network.runForMs(10_000);
    var late = RendezvousTestPeer.number(PEERS);
    guests.put(late.id(), late);
    var newcomer = network.add(late.id());
    network.connect(newcomer, network.peer(0));
    network.command(newcomer, late.own());
    network.runForMs(10_000);

    assertThat(newcomer.neighbours()).hasSizeGreaterThan(8);
  }

  @Test
  void asksLittleWhenNothingHappens() {
    var network = network(3);
    network.runForMs(600_000);
    var asked = new AtomicLong();
    network.watch(
        (peer, in, effects, nowMs) ->
            effects.forEach(effect -> asked.addAndGet(effect instanceof Out.Ask ? 1 : 0)));
    network.runForMs(600_000);

    assertThat(asked.get()).isLessThan(12L * PEERS);
  }

  @Test
  void whoEndsIsNotListedAnyMore() {
    var network = network(4);
    network.runForMs(60_000);
    var left = new HashMap<PeerId, Event>();
    network.told((peer, event) -> left.put(peer.id(), event));
    network.command(network.peer(1), new Command.Leave());
    network.runForMs(1_000);

    assertThat(left).containsExactly(Map.entry(network.peer(1).id(), new Event.Left()));
  }
}
