package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Router features beyond publishing and subscribing, with complete peers over TCP. */
class RouterTest {
  private static final Bytes HELLO = Bytes.utf8("hello");

  private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "router");
  private final List<Peer> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.forEach(Peer::close);
    system.terminate();
  }

  /** Starts a peer that connects only to these neighbours. */
  private Peer start(String dataCentre, String settings, Peer... neighbours) {
    Peer peer =
        Peer.builder()
            .system(system)
            .dataCentre(dataCentre)
            .config(TestBuses.ACKNOWLEDGEMENTS + "kaiku.peers.target-degree = 1\n" + settings)
            .listen("127.0.0.1:0")
            .startBlocking();
    peers.add(peer);
    Stream.of(neighbours).forEach(other -> Wait.value(peer.connect(other.addresses().getFirst())));
    return peer;
  }

  private static ManualSubscriber subscribe(Topic topic) {
    ManualSubscriber subscriber = ManualSubscriber.eager();
    topic.subscribe(Buffer.spilling(), subscriber);
    return subscriber;
  }

  private static Topic ready(Peer peer, int others) {
    Wait.value(peer.topic("t").ready(others, Wait.TIMEOUT));
    return peer.topic("t");
  }

  @Test
  void publishNamesADataCentreThatIsReachedThroughAnother() {
    Peer us = start("us", "");
    Peer eu = start("eu", "", us);
    Peer ap = start("ap", "", us);
    peers.forEach(peer -> subscribe(peer.topic("t")));
    ready(us, 2);
    Wait.until("eu knows the data centre of ap", () -> eu.dataCentre(ap.id()).equals("ap"));

    Wait.until(
        "ap acknowledges in time",
        () -> {
          Handed result = Wait.value(ready(eu, 1).publish(HELLO));
          return result.received().equals(List.of(us.id()))
              && Wait.value(eu.dataCentres(result)).equals(Set.of("us", "ap"));
        });
  }

  @Test
  void unconnectedSubscribersOfOneDataCentreAllReceiveAnEvent() {
    Peer hub = start("eu", "");
    var subscriber =
        Stream.generate(() -> subscribe(start("us", "", hub).topic("t"))).limit(6).toList();

    Wait.value(ready(hub, 6).publish(HELLO));

    subscriber.forEach(one -> Wait.until("the message has arrived", () -> !one.texts().isEmpty()));
  }

  @Test
  void aBatchArrivesInItsOrder() {
    Peer one = start("", "");
    ManualSubscriber subscriber = subscribe(start("", "", one).topic("t"));
    List<String> texts = IntStream.range(0, 300).mapToObj(Integer::toString).toList();

    assertThat(Wait.value(ready(one, 1).publishAll(texts.stream().map(Bytes::utf8).toList())))
        .hasSize(300);
    Wait.until("all messages have arrived", () -> subscriber.texts().equals(texts));
  }

  @Test
  void hopByHopKeepsAuthorsAndRequiresAClosedNetworkWithoutPublisherLists(@TempDir Path directory) {
    Keys.createNetworkKey(directory.resolve("key"));
    String closed =
        "kaiku.node.network-key-file = "
            + ConfigUtil.quoteString(directory.resolve("key").toString());
    String profile = "\nkaiku.streams.topics.t.signature-policy = hop-by-hop";
    Peer one = start("", closed + profile);
    ManualSubscriber subscriber =
        subscribe(start("", closed, one).topic("t", TopicRules.hopByHop()));

    Wait.value(ready(one, 1).publishAll(List.of(HELLO, HELLO)));
    Wait.until("both messages have arrived", () -> subscriber.texts().size() == 2);
    assertThat(((TopicMessage) subscriber.events().getFirst()).author()).contains(one.id());
    assertThat(one.topic("t").signaturePolicy()).isEqualTo("hop-by-hop");
    assertThatThrownBy(() -> start("", TestBuses.OPEN + profile)).hasMessageContaining("public");
    assertThatThrownBy(() -> start("", TestBuses.OPEN).topic("t", TopicRules.hopByHop()))
        .isInstanceOf(KaikuException.TopicRefused.class);
    assertThatThrownBy(() -> TopicRules.hopByHop().withPublishers(Set.of(one.id())))
        .hasMessageContaining("signed");
  }

  @Test
  void misspelledKeyInATopicProfileIsRejected() {
    assertThatThrownBy(() -> start("", "kaiku.streams.topics.t.score.wieght = 2"))
        .hasMessageContaining("score.wieght");
  }

  @Test
  void peerWithANegativeApplicationScoreIsPruned() {
    Peer one = start("", "");
    Peer other = start("", "", one);
    peers.forEach(peer -> subscribe(peer.topic("t")));
    Topic topic = ready(one, 1);

    one.router().rate(other.id(), -5);

    Wait.until("the peer has left the mesh", () -> topic.peers().mesh().isEmpty());
    assertThat(one.router().scores().get(other.id()).application()).isEqualTo(-5);
  }

  @Test
  void aDirectPeerIsDialedAndServedWithoutAMesh() {
    Peer one = start("", "");
    ManualSubscriber subscriber = subscribe(one.topic("t"));
    Peer other = start("", "kaiku.gossipsub.direct = [\"" + one.addresses().getFirst() + "\"]");
    subscribe(other.topic("t"));

    Wait.value(ready(other, 1).publish(HELLO));
    Wait.until("the message has arrived", () -> !subscriber.texts().isEmpty());
    assertThat(other.topic("t").peers().mesh()).isEmpty();
  }

  @Test
  void partsGoToPartialPeersAndWholeMessagesToTheRest() {
    Peer one = start("", "");
    Peer partial = start("", "", one);
    Peer whole = start("", "", one);
    var received = new CompletableFuture<Parts.Part>();
    Parts remote = partial.topic("t").exchangeParts((from, part) -> received.complete(part));
    subscribe(whole.topic("t"));
    Parts local = one.topic("t").exchangeParts((from, part) -> {});
    Topic topic = ready(one, 2);
    var part = new Parts.Part(Bytes.utf8("group"), HELLO, Bytes.EMPTY);

    assertThat(local.send(whole.id(), part)).isFalse();
    assertThat(local.send(partial.id(), part)).isTrue();
    assertThat(Wait.value(received)).isEqualTo(part);
    Handed result = Wait.value(topic.publish(HELLO));
    assertThat(Stream.concat(result.received().stream(), result.sent().stream()))
        .containsExactly(whole.id());
    remote.close();
    Wait.until("the peer has stopped exchanging parts", () -> local.peers().isEmpty());
  }
}
