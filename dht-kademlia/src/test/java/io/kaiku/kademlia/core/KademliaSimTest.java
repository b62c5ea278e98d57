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

/** Many peers that know one each at first. */
class KademliaSimTest {
  private static final int PEERS = 250;
  private static final int K = 20;
  private static final Validators VALIDATORS =
      new Validators(Map.of("text", ValidatorsTest.LONGEST), List.of());

  private final List<Lookup.Event> heard = new ArrayList<>();

  private static SimNetwork<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> network(
      long seed) {
    var network =
        SimNetwork.<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event>seeded(
                seed,
                (peer, random) ->
                    new Kademlia(peer, K, 1_000, VALIDATORS, id -> false, List.of(), random))
            .latency(Latency.uniform(10, 100));
    network.told((peer, event) -> begin(network, peer, event));
    return network;
  }

  private static void begin(
      SimNetwork<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> network,
      SimPeer<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> peer,
      Kademlia.Event event) {
    if (event instanceof Kademlia.Event.StartLookup(var goal, var seeds, long peers, var told)) {
      var config = new Lookup.Config(K, 10, 1);
      network
          .child(
              peer,
              new Lookup(peer.id(), goal, config, VALIDATORS, seeds, peers, id -> false),
              told)
          .accept(new Lookup.Start());
    }
  }

  private static SimNetwork<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> grown(
      long seed) {
    var network = network(seed).add(PEERS);
    var random = new SplittableRandom(seed);
    for (int i = 1; i < PEERS; i++) {
      network.connect(network.peer(i), network.peer(random.nextInt(i)));
    }
    return network.runForMs(120_000);
  }

  private Lookup.Event.Finished seek(
      SimNetwork<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> network,
      int from,
      Lookup.Goal goal) {
    heard.clear();
    network.command(network.peer(from), new Kademlia.Command.Find(goal, heard::add));
    assertThat(network.runUntil(() -> !heard.isEmpty() && isEnded(heard.getLast()), 60_000))
        .isTrue();
    return (Lookup.Event.Finished) heard.getLast();
  }

  private static boolean isEnded(Lookup.Event event) {
    return event instanceof Lookup.Event.Finished;
  }

  @Test
  void everyLookupEndsAtTheNearestOfAllPeers() {
    SeedRunner.each(
        2,
        seed -> {
          var network = grown(seed);
          var random = new SplittableRandom(seed);
          for (int i = 0; i < 50; i++) {
            byte[] sought = new byte[32];
            random.nextBytes(sought);
            var target = Key.of(Bytes.wrap(sought));
            int from = random.nextInt(PEERS);

            var ended = seek(network, from, Lookup.Goal.closestPeers(Bytes.wrap(sought)));

            var nearest =
                network.peers().stream()
                    .map(SimPeer::id)
                    .filter(peer -> !peer.equals(network.peer(from).id()))
                    .sorted((one, other) -> target.compareDistances(Key.of(one), Key.of(other)))
                    .limit(K)
                    .toList();
            assertThat(ended.closest().stream().map(Contact::peer))
                .containsExactlyElementsOf(nearest);
          }
        });
  }

  @Test
  void findsPeersValuesAndProviders() {
    var network = grown(7);
    var sought = network.peer(3).id();
    seek(network, 240, Lookup.Goal.closestPeers(sought.bytes()));
    assertThat(heard)
        .anyMatch(
            event -> event instanceof Lookup.Event.Found(var who) && who.peer().equals(sought));

    var key = Bytes.utf8("/text/greeting");
    var told = seek(network, 1, Lookup.Goal.store(Message.put(key, Bytes.utf8("good morning"))));
    assertThat(told.stored()).isEqualTo(K);
    seek(network, 2, Lookup.Goal.value(key, 3));
    assertThat(heard).contains(new Lookup.Event.Value(Bytes.utf8("good morning")));

    var what = Bytes.utf8("what they have");
    for (int i = 10; i < 15; i++) {
      network.command(network.peer(i), new Kademlia.Command.Provide(what, event -> true));
    }
    network.runForMs(10_000);
    seek(network, 200, Lookup.Goal.providers(what, 5));
    var providers = new HashSet<>();
    for (var event : heard) {
      if (event instanceof Lookup.Event.Provider(var contact)) {
        providers.add(contact.peer());
      }
    }
    assertThat(providers)
        .containsExactlyInAnyOrderElementsOf(
            network.peers().subList(10, 15).stream().map(SimPeer::id).toList());
  }

  @Test
  void findsTheNearestThoughAThirdIsDead() {
    var network = grown(11);
    var random = new SplittableRandom(11);
    for (int i = 0; i < PEERS; i += 3) {
      network.kill(network.peer(i));
    }
    for (int i = 0; i < 30; i++) {
      int from = 1 + 3 * random.nextInt(PEERS / 3 - 1);
      int to = 2 + 3 * random.nextInt(PEERS / 3 - 1);
      seek(network, from, Lookup.Goal.closestPeers(network.peer(to).id().bytes()));
      assertThat(heard).anyMatch(Lookup.Event.Found.class::isInstance);
    }
  }
}
