package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Simulates a DHT whose peers each start with a single connection. */
class KademliaSimTest {

  private static final int K = 20;
  private static final ValidatorRegistry VALIDATORS =
      new ValidatorRegistry(Map.of("text", ValidatorRegistryTest.LONGEST), List.of());

  private final List<Lookup.Event> events = new ArrayList<>();

  /**
   * Returns the number of peers. It must exceed a routing table, so that lookups need several hops.
   */
  int size() {
    return 100;
  }

  private SimNetwork<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> network(
      long seed) {
    var network =
        SimNetwork.<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event>seeded(
                seed,
                (peer, random) ->
                    new Kademlia(peer, K, 1_000, VALIDATORS, id -> false, List.of(), random))
            .latency(Latency.uniform(10, 100));
    network.told((peer, event) -> startLookup(network, peer, event));
    return network;
  }

  private void startLookup(
      SimNetwork<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> network,
      SimPeer<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> peer,
      Kademlia.Event event) {
    if (event
        instanceof
        Kademlia.Event.StartLookup(
            long requestId,
            var goal,
            var seeds,
            long peers,
            var localResults)) {
      boolean isBackground = requestId == Kademlia.BACKGROUND;
      events.addAll(localResults);
      var config = new Lookup.Config(K, 10, 1);
      network
          .child(
              peer,
              new Lookup(peer.id(), goal, config, VALIDATORS, seeds, peers, id -> false),
              progress -> isBackground || events.add(progress))
          .accept(new Lookup.Start());
    }
  }

  private SimNetwork<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event>
      bootstrapped(long seed) {
    var network = network(seed).add(size());
    var random = new SplittableRandom(seed);
    for (int i = 1; i < size(); i++) {
      network.connect(network.peer(i), network.peer(random.nextInt(i)));
    }
    return network.runForMs(120_000);
  }

  private Lookup.Event.Finished lookUp(
      SimNetwork<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> network,
      int from,
      Lookup.Goal goal) {
    events.clear();
    network.command(network.peer(from), new Kademlia.Command.Find(1, goal));
    assertThat(network.runUntil(() -> !events.isEmpty() && isFinished(events.getLast()), 60_000))
        .isTrue();
    return (Lookup.Event.Finished) events.getLast();
  }

  private static boolean isFinished(Lookup.Event event) {
    return event instanceof Lookup.Event.Finished;
  }

  @Test
  void everyLookupFindsTheClosestOfAllPeers() {
    SeedRunner.each(
        2,
        seed -> {
          var network = bootstrapped(seed);
          var random = new SplittableRandom(seed);
          for (int i = 0; i < 50; i++) {
            byte[] wanted = new byte[32];
            random.nextBytes(wanted);
            var target = Key.of(Bytes.wrap(wanted));
            int from = random.nextInt(size());

            var finished = lookUp(network, from, Lookup.Goal.closestPeers(Bytes.wrap(wanted)));

            var closest =
                network.peers().stream()
                    .map(SimPeer::id)
                    .filter(peer -> !peer.equals(network.peer(from).id()))
                    .sorted((one, other) -> target.compareDistances(Key.of(one), Key.of(other)))
                    .limit(K)
                    .toList();
            assertThat(finished.closest().stream().map(Contact::peer))
                .containsExactlyElementsOf(closest);
          }
        });
  }

  @Test
  void findsPeersValuesAndProviders() {
    var network = bootstrapped(7);
    var wanted = network.peer(3).id();
    lookUp(network, size() - 10, Lookup.Goal.closestPeers(wanted.bytes()));
    assertThat(events)
        .anyMatch(
            event ->
                event instanceof Lookup.Event.PeerFound(var contact)
                    && contact.peer().equals(wanted));

    var key = Bytes.utf8("/text/greeting");
    var put =
        lookUp(network, 1, Lookup.Goal.store(KademliaMessage.put(key, Bytes.utf8("good morning"))));
    assertThat(put.stored()).isEqualTo(K);
    lookUp(network, 2, Lookup.Goal.value(key, 3));
    assertThat(events).contains(new Lookup.Event.Value(Bytes.utf8("good morning")));

    var content = Bytes.utf8("content");
    for (int i = 10; i < 15; i++) {
      network.command(network.peer(i), new Kademlia.Command.Provide(Kademlia.BACKGROUND, content));
    }
    network.runForMs(10_000);
    lookUp(network, size() - 50, Lookup.Goal.providers(content, 5));
    var providers = new HashSet<>();
    for (var event : events) {
      if (event instanceof Lookup.Event.Provider(var contact)) {
        providers.add(contact.peer());
      }
    }
    assertThat(providers)
        .containsExactlyInAnyOrderElementsOf(
            network.peers().subList(10, 15).stream().map(SimPeer::id).toList());
  }

  @Test
  void findsPeersWhenAThirdOfTheNetworkIsDead() {
    var network = bootstrapped(11);
    var random = new SplittableRandom(11);
    for (int i = 0; i < size(); i += 3) {
      network.kill(network.peer(i));
    }
    for (int i = 0; i < 30; i++) {
      int from = 1 + 3 * random.nextInt(size() / 3 - 1);
      int to = 2 + 3 * random.nextInt(size() / 3 - 1);
      lookUp(network, from, Lookup.Goal.closestPeers(network.peer(to).id().bytes()));
      assertThat(events).anyMatch(Lookup.Event.PeerFound.class::isInstance);
    }
  }
}
