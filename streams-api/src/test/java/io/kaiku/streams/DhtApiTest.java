package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A DHT of several complete peers, which learn addresses only through the DHT. */
class DhtApiTest {
  private static final String NO_PEER_EXCHANGE =
      "kaiku { peers { target-degree = 1, max-known = 1 }, dht.open-namespaces = [text] }";

  private static final List<Peer> SERVERS = new ArrayList<>();
  private static ActorSystem<Void> system;
  private static Peer publisher;
  private static Peer reader;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "dht");
    for (int i = 0; i < 8; i++) {
      SERVERS.add(peer(true, i == 0 ? "" : SERVERS.get(i / 2).addresses().getFirst().toString()));
    }
    publisher = peer(false, SERVERS.getFirst().addresses().getFirst().toString());
    reader = peer(false, SERVERS.getLast().addresses().getFirst().toString());
    Wait.until("the routing table contains all servers", () -> servers(SERVERS.getFirst()) == 7);
  }

  private static Peer peer(boolean server, String seed) {
    var builder = Peer.builder().system(system).listen("127.0.0.1:0").config(NO_PEER_EXCHANGE);
    var unused = server ? builder.dhtServer() : builder.dhtClient();
    return (seed.isEmpty() ? builder : builder.seeds(seed)).startBlocking();
  }

  private static int servers(Peer peer) {
    return Wait.value(peer.dht().table()).stream().mapToInt(List::size).sum();
  }

  /** Retries, because a lookup skips a server that responds slowly. */
  private static void awaitStoredOnAllServers(Supplier<CompletionStage<Integer>> store) {
    Wait.until("all servers store the record", () -> Wait.value(store.get()) == SERVERS.size());
  }

  @AfterAll
  static void stop() {
    Stream.concat(SERVERS.stream(), Stream.of(publisher, reader)).forEach(Peer::close);
    system.terminate();
  }

  @Test
  void storedValueIsFoundByItsKey() {
    Bytes key = Bytes.utf8("/text/greeting");
    assertThat(Wait.value(reader.dht().get(key))).isEmpty();

    awaitStoredOnAllServers(() -> publisher.dht().put(key, Bytes.utf8("good morning")));

    assertThat(Wait.value(reader.dht().get(key))).contains(Bytes.utf8("good morning"));
    assertThatThrownBy(
            () ->
                Wait.value(publisher.dht().put(Bytes.utf8("/other/greeting"), Bytes.utf8("hello"))))
        .hasRootCauseMessage(
            "the key must have the form /namespace/name, in one of the namespaces text, pk,"
                + " peer, ipns");
  }

  @Test
  void aPublicKeyIsStoredUnderItsPeerId() {
    var key = Identity.generate(KeyType.ECDSA, new SecureRandom());
    Bytes name = Bytes.utf8("/pk/").concat(key.peerId().bytes());

    awaitStoredOnAllServers(() -> publisher.dht().put(name, key.publicKey().encoded()));

    assertThat(Wait.value(reader.dht().get(name)))
        .isEqualTo(Optional.of(key.publicKey().encoded()));
  }

  @Test
  void providersAreStreamedAsTheyAreFound() {
    Bytes song = Dht.keyOf("a song");
    awaitStoredOnAllServers(() -> publisher.dht().provide(song));
    assertThat(Wait.value(SERVERS.get(3).dht().provide(song))).isPositive();

    assertThat(Wait.value(reader.dht().findProviders(song, 5).runWith(Sink.seq(), system)))
        .extracting(Located::peer)
        .containsExactlyInAnyOrder(publisher.id(), SERVERS.get(3).id());
    assertThat(Wait.value(reader.dht().findProviders(song, 5).runWith(Sink.head(), system)).peer())
        .as("the search ends with the stream")
        .isIn(publisher.id(), SERVERS.get(3).id());
  }

  @Test
  void providersOfACidAreFoundByItsMultihashAndByItsText() {
    String cid = "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku";
    awaitStoredOnAllServers(() -> publisher.dht().provide(Dht.contentKey(cid)));
    assertThat(Wait.value(SERVERS.get(3).dht().provide(Dht.keyOf(cid)))).isPositive();

    assertThat(Wait.value(reader.find(cid).runWith(Sink.seq(), system)))
        .extracting(Located::peer)
        .containsExactlyInAnyOrder(publisher.id(), SERVERS.get(3).id());
  }

  @Test
  void connectFindsAnUnknownAddressInTheDht() {
    Queue<Dht.Step> steps = new ConcurrentLinkedQueue<>();
    var found = publisher.dht().watchedBy(steps::add).findPeer(reader.id());
    assertThat(Wait.value(found.runWith(Sink.head(), system)).addresses())
        .as("a client, which is connected to some server")
        .containsExactly(reader.addresses().getFirst().withoutPeerId());
    assertThat(steps).anyMatch(step -> step.what() == Dht.Step.What.ANSWERED);

    assertThat(Wait.value(publisher.connect(reader.id()))).isEqualTo(reader.id());
  }

  @Test
  void signedRecordOfADisconnectedPeerIsFound() {
    Bytes address;
    PeerId departed;
    try (Peer client = peer(false, SERVERS.getFirst().addresses().getFirst().toString())) {
      departed = client.id();
      address = client.addresses().getFirst().withoutPeerId().bytes();
      Bytes record = Bytes.utf8("/peer/").concat(departed.bytes());
      Wait.until(
          "the client has published its peer record",
          () -> Wait.value(reader.dht().get(record)).isPresent());
    }
    Wait.until(
        "no server is connected to the client",
        () ->
            SERVERS.stream()
                .flatMap(server -> Wait.value(server.peers()).stream())
                .noneMatch(peer -> peer.id().equals(departed) && peer.connected()));

    Located found = Wait.value(publisher.dht().findPeer(departed).runWith(Sink.head(), system));
    assertThat(found.addresses()).extracting(Multiaddr::bytes).containsExactly(address);
  }

  @Test
  void thousandsOfConcurrentLookupsAllSucceed() {
    Bytes key = Bytes.utf8("/text/often");
    awaitStoredOnAllServers(() -> publisher.dht().put(key, Bytes.utf8("value")));

    var many = Stream.generate(() -> publisher.dht().get(key)).limit(3_000).toList();

    assertThat(many).allSatisfy(answer -> assertThat(Wait.value(answer)).isPresent());
  }

  @Test
  void cancelledLookupReleasesItsSlot() {
    var many =
        Stream.generate(() -> publisher.dht().findPeer(reader.id()).runWith(Sink.head(), system))
            .limit(200)
            .toList();

    assertThat(many)
        .allSatisfy(first -> assertThat(Wait.value(first).peer()).isEqualTo(reader.id()));
  }

  @Test
  void severalDhtsAreIndependent() {
    String extraDht =
        "kaiku.dht.instances.lan { protocol = \"/kaiku/lan/kad/1.0.0\", mode = server,"
            + " open-namespaces = [text] }";
    String first = SERVERS.getFirst().addresses().getFirst().toString();
    try (Peer inBoth =
            Peer.builder()
                .system(system)
                .config(extraDht)
                .dhtServer()
                .seeds(first)
                .startBlocking();
        Peer inOne =
            Peer.builder().system(system).config(extraDht).listen("127.0.0.1:0").startBlocking()) {
      Bytes key = Bytes.utf8("/text/lan");
      assertThat(Wait.value(inBoth.connect(inOne.addresses().getFirst()))).isEqualTo(inOne.id());
      Wait.until(
          "the value is stored in the lan DHT",
          () -> Wait.value(inBoth.dht("lan").put(key, Bytes.utf8("value"))) == 1);

      assertThat(Wait.value(inOne.dht("lan").get(key))).contains(Bytes.utf8("value"));
      assertThat(Wait.value(reader.dht().get(key))).as("in the default DHT").isEmpty();
      assertThatThrownBy(inOne::dht).hasMessageContaining("takes part in no DHT");
    }
    assertThatThrownBy(
            () ->
                Peer.builder()
                    .system(system)
                    .config("kaiku.dht.instances.lan { mode = client, alfa = 3 }")
                    .startBlocking())
        .hasMessageContaining("kaiku.dht.alfa is not a setting; did you mean kaiku.dht.alpha?");
    assertThatThrownBy(
            () ->
                Peer.builder()
                    .system(system)
                    .config("kaiku.dht.instances.lan {}")
                    .dhtServer()
                    .startBlocking())
        .hasMessageContaining("needs a kaiku.dht.protocol of its own");
  }

  @Test
  void disabledDhtIsReportedWithTheRemedy() {
    try (Peer without = Peer.builder().system(system).startBlocking()) {
      assertThatThrownBy(without::dht)
          .hasMessageContaining("takes part in no DHT")
          .hasMessageContaining("client or server");
    }
  }
}
