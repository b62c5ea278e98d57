package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kademlia.core.Kademlia.Command;
import io.kaiku.kademlia.core.Kademlia.Event;
import io.kaiku.kademlia.core.Kademlia.Timer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that records reach a server that replaces all earlier ones. */
class HandOverSimTest {
  private static final int K = 20;
  private static final int RECORDS = 40;
  private static final List<Multiaddr> ADDRESSES = List.of(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
  private static final ValidatorRegistry VALIDATORS =
      new ValidatorRegistry(Map.of(), List.of("text"));

  /** The keys that each peer has stored. */
  private final Map<PeerId, Set<Bytes>> stored = new LinkedHashMap<>();

  private SimNetwork<Command, KademliaMessage, Timer, Event> network;
  private SimPeer<Command, KademliaMessage, Timer, Event> publisher;

  /** Starts a publisher whose routing table holds only dead servers, and publishes its records. */
  private void start(int deadServers) {
    List<Contact> dead =
        IntStream.range(100, 100 + deadServers)
            .mapToObj(number -> new Contact(SimPeer.numbered(number), ADDRESSES))
            .toList();
    network =
        SimNetwork.<Command, KademliaMessage, Timer, Event>seeded(
                1,
                (peer, random) ->
                    new Kademlia(
                        peer,
                        K,
                        1_000,
                        VALIDATORS,
                        other -> true,
                        publisher == null ? dead : List.of(),
                        random))
            .latency(Latency.uniform(10, 50));
    network.told(this::onEvent);
    publisher = network.add();
    network.command(
        publisher, new Command.SetSelf(new Contact(publisher.id(), ADDRESSES), Bytes.EMPTY));
    for (int i = 0; i < RECORDS; i++) {
      var put = KademliaMessage.put(Bytes.utf8("/text/" + i), Bytes.utf8("value"));
      network.command(publisher, new Command.Find(1, Lookup.Goal.store(put)));
      network.command(publisher, new Command.Provide(1, Bytes.utf8("content " + i)));
    }
    network.runForMs(2_000);
  }

  private void onEvent(SimPeer<Command, KademliaMessage, Timer, Event> peer, Event event) {
    switch (event) {
      case Event.StartLookup start when start.requestId() == Kademlia.BACKGROUND ->
          network
              .child(
                  peer,
                  new Lookup(
                      peer.id(),
                      start.goal(),
                      new Lookup.Config(K, 10, 1),
                      VALIDATORS,
                      start.seeds(),
                      start.networkSize(),
                      other -> true),
                  progress -> true)
              .accept(new Lookup.Start());
      case Event.ResolveServer(PeerId server) ->
          network.command(peer, new Command.ServerResolved(new Contact(server, ADDRESSES)));
      case Event.ResolveTarget(long exchange, KademliaMessage response, PeerId target) ->
          network.command(
              peer, new Command.TargetResolved(exchange, response, new Contact(target, ADDRESSES)));
      case Event.RecordStored(KademliaMessage request, long atMs) ->
          storedAt(peer).add(request.key());
      default -> {}
    }
  }

  private Set<Bytes> storedAt(SimPeer<Command, KademliaMessage, Timer, Event> peer) {
    return stored.computeIfAbsent(peer.id(), absent -> new LinkedHashSet<>());
  }

  private SimPeer<Command, KademliaMessage, Timer, Event> handOver(
      SimPeer<Command, KademliaMessage, Timer, Event> from) {
    var server = network.add();
    network.connect(from, server);
    network.command(from, new Command.HandOver(server.id()));
    network.runForMs(3_000);
    return server;
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 1_000})
  void valuesAndProviderRecordsReachTheReplacementWithinThreeSeconds(int deadServers) {
    start(deadServers);

    assertThat(storedAt(handOver(publisher))).hasSize(2 * RECORDS);
  }

  @Test
  void aServerThatMerelyConnectsGetsNothing() {
    start(2);
    var server = network.add();
    network.connect(publisher, server);
    network.runForMs(10_000);

    assertThat(storedAt(server)).isEmpty();
  }

  @Test
  void aReplacementPassesOnTheValuesOfAPublisherThatHasLeft() {
    start(2);
    var standby = handOver(publisher);
    network.kill(publisher);

    assertThat(storedAt(handOver(standby))).hasSize(RECORDS);
  }

  @Test
  void aPublisherThatTakesOverStoresItsOwnValues() {
    start(2);
    assertThat(storedAt(publisher)).as("its provider records").hasSize(RECORDS);
    network.command(publisher, new Command.HandOver(publisher.id()));
    network.runForMs(1);

    assertThat(storedAt(publisher)).hasSize(2 * RECORDS);
  }

  @Test
  void onlyTheBestUnexpiredValuesAreRememberedWithinTheLimit() {
    var values = new ValueRepublisher(VALIDATORS);
    Bytes key = Bytes.utf8("/text/a");
    values.remember(KademliaMessage.put(key, Bytes.utf8("2")), 0);
    values.remember(KademliaMessage.put(key, Bytes.utf8("1")), 0);
    values.remember(KademliaMessage.put(Bytes.utf8("/unknown/a"), Bytes.utf8("1")), 0);
    assertThat(values.own(0)).containsExactly(KademliaMessage.put(key, Bytes.utf8("2")));
    assertThat(values.own(RecordStore.VALUE_TTL_MS)).isEmpty();

    Bytes large = Bytes.wrap(new byte[8_000]);
    for (int i = 0; i < 1_000; i++) {
      values.remember(KademliaMessage.put(Bytes.utf8("/text/" + i), large), 0);
    }
    assertThat(values.own(0)).hasSizeBetween(200, (int) (ValueRepublisher.MAX_BYTES / 8_000));
    assertThat(values.own(0).getLast().key()).isEqualTo(Bytes.utf8("/text/999"));
  }
}
