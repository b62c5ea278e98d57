package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.testing.Poll;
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

/** A DHT of a few whole peers, which exchange no addresses but by it. */
class DhtApiTest {
  private static final String STRANGERS =
      "kaiku { peers { target-degree = 1, max-known = 1 }, dht.open-namespaces = [text] }";

  private static final List<Peer> SERVERS = new ArrayList<>();
  private static ActorSystem<Void> system;
  private static Peer one;
  private static Peer other;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "dht");
    for (int i = 0; i < 8; i++) {
      SERVERS.add(peer(true, i == 0 ? "" : SERVERS.get(i / 2).addresses().getFirst().toString()));
    }
    one = peer(false, SERVERS.getFirst().addresses().getFirst().toString());
    other = peer(false, SERVERS.getLast().addresses().getFirst().toString());
    Poll.until("the servers know one another", () -> servers(SERVERS.getFirst()) == 7);
  }

  private static Peer peer(boolean serves, String seed) {
    var builder = Peer.builder().system(system).listen("127.0.0.1:0").config(STRANGERS).dht(serves);
    return (seed.isEmpty() ? builder : builder.seeds(seed)).startBlocking();
  }

  private static int servers(Peer peer) {
    return Poll.done(peer.dht().table()).stream().mapToInt(List::size).sum();
  }

  /** A server that is slow to answer is not told. */
  private static void allTake(Supplier<CompletionStage<Integer>> telling) {
    Poll.until("all servers take it", () -> Poll.done(telling.get()) == SERVERS.size());
  }

  @AfterAll
  static void stop() {
    Stream.concat(SERVERS.stream(), Stream.of(one, other)).forEach(Peer::close);
    system.terminate();
  }

  @Test
  void aValueIsFoundByWhoKnowsItsKey() {
    Bytes key = Bytes.utf8("/text/greeting");
    assertThat(Poll.done(other.dht().get(key))).isEmpty();

    allTake(() -> one.dht().put(key, Bytes.utf8("good morning")));

    assertThat(Poll.done(other.dht().get(key))).contains(Bytes.utf8("good morning"));
    assertThatThrownBy(
            () -> Poll.done(one.dht().put(Bytes.utf8("/other/greeting"), Bytes.utf8("hello"))))
        .hasRootCauseMessage(
            "values are stored under keys such as /pk/…, in one of the namespaces text, pk,"
                + " peer, ipns");
  }

  @Test
  void aPublicKeyIsStoredUnderItsPeerId() {
    var key = Identity.generate(KeyType.ECDSA, new SecureRandom());
    Bytes name = Bytes.utf8("/pk/").concat(key.peerId().bytes());

    allTake(() -> one.dht().put(name, key.publicKey().encoded()));

    assertThat(Poll.done(other.dht().get(name))).isEqualTo(Optional.of(key.publicKey().encoded()));
  }

  @Test
  void providersAreFoundAsTheyCome() {
    Bytes song = Dht.keyOf("a song");
    allTake(() -> one.dht().provide(song));
    assertThat(Poll.done(SERVERS.get(3).dht().provide(song))).isPositive();

    assertThat(Poll.done(other.dht().findProviders(song, 5).runWith(Sink.seq(), system)))
        .extracting(Located::peer)
        .containsExactlyInAnyOrder(one.id(), SERVERS.get(3).id());
    assertThat(Poll.done(other.dht().findProviders(song, 5).runWith(Sink.head(), system)).peer())
        .as("the search ends with the stream")
        .isIn(one.id(), SERVERS.get(3).id());
  }

  @Test
  void providersOfACidAreFoundByItsMultihashAndByItsText() {
    String cid = "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku";
    allTake(() -> one.dht().provide(Dht.contentKey(cid)));
    assertThat(Poll.done(SERVERS.get(3).dht().provide(Dht.keyOf(cid)))).isPositive();

    assertThat(Poll.done(other.find(cid).runWith(Sink.seq(), system)))
        .extracting(Located::peer)
        .containsExactlyInAnyOrder(one.id(), SERVERS.get(3).id());
  }

  @Test
  void aPeerIsDialedWhoseAddressNobodyGaveUs() {
    Queue<Dht.Step> steps = new ConcurrentLinkedQueue<>();
    var found = one.dht().watchedBy(steps::add).findPeer(other.id());
    assertThat(Poll.done(found.runWith(Sink.head(), system)).addresses())
        .as("a client, which is connected to some server")
        .containsExactly(other.addresses().getFirst().withoutPeerId());
    assertThat(steps).anyMatch(step -> step.what() == Dht.Step.What.ANSWERED);

    assertThat(Poll.done(one.connect(other.id()))).isEqualTo(other.id());
  }

  @Test
  void whatAPeerSaysOfItselfIsFoundThoughNobodyIsConnectedToIt() {
    Bytes address;
    PeerId gone;
    try (Peer client = peer(false, SERVERS.getFirst().addresses().getFirst().toString())) {
      gone = client.id();
      address = client.addresses().getFirst().withoutPeerId().bytes();
      Bytes record = Bytes.utf8("/peer/").concat(gone.bytes());
      Poll.until("it has said where it is", () -> Poll.done(other.dht().get(record)).isPresent());
    }
    Poll.until(
        "nobody is connected to it",
        () ->
            SERVERS.stream()
                .flatMap(server -> Poll.done(server.peers()).stream())
                .noneMatch(peer -> peer.id().equals(gone) && peer.connected()));

    Located found = Poll.done(one.dht().findPeer(gone).runWith(Sink.head(), system));
    assertThat(found.addresses()).extracting(Multiaddr::bytes).containsExactly(address);
  }

  @Test
  void whoeverAsksForManyThingsGetsThemAll() {
    Bytes key = Bytes.utf8("/text/often");
    allTake(() -> one.dht().put(key, Bytes.utf8("value")));

    var many = Stream.generate(() -> one.dht().get(key)).limit(3_000).toList();

    assertThat(many).allSatisfy(answer -> assertThat(Poll.done(answer)).isPresent());
  }

  @Test
  void whoeverIsContentWithTheFirstFindMakesRoomForTheNextSearch() {
    var many =
        Stream.generate(() -> one.dht().findPeer(other.id()).runWith(Sink.head(), system))
            .limit(200)
            .toList();

    assertThat(many).allSatisfy(first -> assertThat(Poll.done(first).peer()).isEqualTo(other.id()));
  }

  @Test
  void severalDhtsLiveBesideEachOther() {
    String more =
        "kaiku.dht.more.lan { protocol = \"/kaiku/lan/kad/1.0.0\", mode = server, open-namespaces ="
            + " [text] }";
    String first = SERVERS.getFirst().addresses().getFirst().toString();
    try (Peer inBoth =
            Peer.builder().system(system).config(more).dhtServer().seeds(first).startBlocking();
        Peer inOne =
            Peer.builder().system(system).config(more).listen("127.0.0.1:0").startBlocking()) {
      Bytes key = Bytes.utf8("/text/lan");
      assertThat(Poll.done(inBoth.connect(inOne.addresses().getFirst()))).isEqualTo(inOne.id());
      Poll.until(
          "it is stored in one of them",
          () -> Poll.done(inBoth.dht("lan").put(key, Bytes.utf8("value"))) == 1);

      assertThat(Poll.done(inOne.dht("lan").get(key))).contains(Bytes.utf8("value"));
      assertThat(Poll.done(other.dht().get(key))).as("in the other one").isEmpty();
      assertThatThrownBy(inOne::dht).hasMessageContaining("takes part in no DHT");
    }
    assertThatThrownBy(
            () ->
                Peer.builder()
                    .system(system)
                    .config("kaiku.dht.more.lan { mode = client, alfa = 3 }")
                    .startBlocking())
        .hasMessageContaining("kaiku.dht.alfa is not a setting; did you mean kaiku.dht.alpha?");
    assertThatThrownBy(
            () ->
                Peer.builder()
                    .system(system)
                    .config("kaiku.dht.more.lan {}")
                    .dhtServer()
                    .startBlocking())
        .hasMessageContaining("needs a kaiku.dht.protocol of its own");
  }

  @Test
  void saysThatThereIsNoDht() {
    try (Peer without = Peer.builder().system(system).startBlocking()) {
      assertThatThrownBy(without::dht)
          .hasMessageContaining("takes part in no DHT")
          .hasMessageContaining("client or server");
    }
  }
}
