package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerExchange.SetSelf;
import io.kaiku.discovery.pex.core.PeerExchange.Timer;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Out;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import io.kaiku.simkit.Topology;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class PeerExchangeSimTest {
  private static final int PEERS = 100;

  private final Map<PeerId, PexTestPeer> testPeers = new HashMap<>();
  private final Map<PexEntry, KnownPeer> verified = new HashMap<>();

  /** All peers receive the same entries, so one signature check per entry serves them all. */
  private KnownPeer verifyOnce(PexEntry entry) throws MalformedException {
    KnownPeer peer = verified.get(entry);
    if (peer == null) {
      peer = KnownPeer.verify(entry);
      verified.put(entry, peer);
    }
    return peer;
  }

  private SimNetwork<SetSelf, PexMessage, Timer, Event> network(long seed) {
    return network(seed, PEERS);
  }

  private SimNetwork<SetSelf, PexMessage, Timer, Event> network(long seed, int size) {
    SimNetwork<SetSelf, PexMessage, Timer, Event> network =
        SimNetwork.seeded(
            seed,
            (id, random) -> {
              var testPeer = testPeers.get(id);
              var dataCentre = "dc-" + testPeer.number() % 3;
              return new PeerExchange(
                  PexTestPeer.CONFIG,
                  testPeer.metadata(1, "acme", dataCentre),
                  testPeer.entry(1, "acme", dataCentre),
                  List.of(),
                  random,
                  this::verifyOnce);
            });
    network.latency(Latency.uniform(10, 120));
    for (int i = 0; i < size; i++) {
      var testPeer = PexTestPeer.number(i);
      testPeers.put(testPeer.id(), testPeer);
      network.add(testPeer.id());
    }
    return network;
  }

  @Test
  void networkFormsFromOneSeedAndSurvivesItsLoss() {
    var network = network(1).wire(Topology.star());
    network.runForMs(60_000);
    network.kill(network.peer(0));
    network.runForMs(60_000);

    var alive = network.peers().subList(1, PEERS);
    assertThat(alive).allSatisfy(peer -> assertThat(degree(peer)).isBetween(8, 60));
    assertThat(reachable(network, alive.getFirst())).hasSize(PEERS - 1);
  }

  @Test
  void smallPartitionedNetworkRejoins() {
    assertRejoinsAfterAPartition(40);
  }

  @Test
  @Tag("long")
  void largePartitionedNetworkRejoins() {
    assertRejoinsAfterAPartition(PEERS);
  }

  /** Each half meets its connection target, so only the redial of missing peers can rejoin them. */
  private void assertRejoinsAfterAPartition(int size) {
    var network = network(4, size).wire(Topology.star());
    network.runForMs(60_000);

    network.partition(peer -> peer.index() % 2 == 0);
    network.runForMs(5 * 60_000);
    assertThat(reachable(network, network.peer(0))).hasSize(size / 2);

    network.partition(peer -> true);
    network.runForMs(5 * 60_000);
    assertThat(reachable(network, network.peer(0))).hasSize(size);
    assertThat(network.peers()).allSatisfy(peer -> assertThat(degree(peer)).isLessThan(size));
  }

  /** The seed's announcements must not grow quadratically with the number of joining peers. */
  @Test
  void busySeedBatchesItsAnnouncements() {
    var network = network(3);
    for (int i = 1; i < PEERS; i++) {
      var peer = network.peer(i);
      network.after(100L * i, () -> network.connect(peer, network.peer(0)));
    }
    var seedMessages = new AtomicLong();
    network.watch(
        (peer, in, effects, nowMs) -> {
          if (peer.index() == 0) {
            effects.forEach(effect -> seedMessages.addAndGet(effect instanceof Out.Ask ? 1 : 0));
          }
        });
    network.runForMs(10_000);

    assertThat(seedMessages.get()).as("messages in 10 s").isBetween(99L, 1_300L);
  }

  @Test
  void theCostOfAMemberIsBoundedAt60Peers() {
    assertBoundedCost(60);
  }

  @Test
  @Tag("long")
  void theCostOfAMemberIsBoundedAt200Peers() {
    assertBoundedCost(200);
  }

  /**
   * A member dials about its target and is dialed as often, although all join through one seed.
   * Early members are dialed more often, by a logarithmic factor.
   */
  private void assertBoundedCost(int size) {
    var network = network(5, size);
    List<SimPeer<SetSelf, PexMessage, Timer, Event>> members = network.peers().subList(1, size);
    members.forEach(
        peer -> network.after(50L * peer.index(), () -> network.connect(peer, network.peer(0))));
    network.runForMs(50L * size + 15_000);
    long before = network.stats().sent();
    network.runForMs(30_000);

    int target = PexTestPeer.CONFIG.targetDegree();
    var degrees = members.stream().mapToInt(PeerExchangeSimTest::degree).summaryStatistics();
    assertThat(degrees.getAverage()).isBetween((double) target, 2.0 * target);
    assertThat((double) degrees.getMax()).isLessThan(target * (1 + Math.log(size)));
    assertThat((network.stats().sent() - before) / size)
        .as("announcements and their acknowledgements per peer in 30 s")
        .isBetween((long) target, 2 * (2L * target + 2));
  }

  @Test
  void isDeterministic() {
    assertThat(network(2).wire(Topology.star()).runForMs(20_000).traceHash())
        .isEqualTo(network(2).wire(Topology.star()).runForMs(20_000).traceHash());
  }

  private static int degree(SimPeer<SetSelf, PexMessage, Timer, Event> peer) {
    return peer.neighbours().size();
  }

  private static Set<PeerId> reachable(
      SimNetwork<SetSelf, PexMessage, Timer, Event> network,
      SimPeer<SetSelf, PexMessage, Timer, Event> from) {
    var byId = new HashMap<PeerId, SimPeer<SetSelf, PexMessage, Timer, Event>>();
    network.peers().forEach(peer -> byId.put(peer.id(), peer));
    var seen = new HashSet<PeerId>();
    var next = new ArrayDeque<PeerId>();
    seen.add(from.id());
    next.add(from.id());
    while (!next.isEmpty()) {
      for (var neighbour : byId.get(next.remove()).neighbours()) {
        if (seen.add(neighbour)) {
          next.add(neighbour);
        }
      }
    }
    return seen;
  }
}
