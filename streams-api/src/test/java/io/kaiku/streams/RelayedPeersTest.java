package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.Poll;
import io.kaiku.swarm.dial.DialPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Peers that do not listen anywhere are reached through one that does. */
class RelayedPeersTest {
  private static final String UNLIMITED = "kaiku.relay.serve { max-duration = 0s, max-bytes = 0 }";

  private static final String ALONE = "kaiku.peers.target-degree = 1";

  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "relayed");
  }

  @AfterAll
  static void stop() {
    system.terminate();
  }

  @Test
  void aLimitedWayIsUsedWhenItIsAskedFor() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      Poll.until("bob is reached through the relay", () -> !bob.addresses().isEmpty());
      Multiaddr there = bob.addresses().getFirst();

      assertThat(there.toString()).contains("/p2p/" + relay.id() + "/p2p-circuit/p2p/");
      assertThat(Poll.done(alice.connect(there))).isEqualTo(bob.id());
      assertThatThrownBy(() -> Poll.done(alice.open(bob.id(), "/test/echo")))
          .cause()
          .hasMessageContaining("openLimited");
      PeerSubstream echo = Poll.done(alice.openLimited(bob.id(), "/test/echo"));
      assertThat(hello(echo)).isEqualTo("hello");
    }
  }

  /** As relays of one's own should be. */
  @Test
  void withoutLimitItIsLikeAnyOther() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      Poll.until("bob is reached through the relay", () -> !bob.addresses().isEmpty());
      Poll.done(alice.connect(bob.addresses().getFirst()));

      assertThat(hello(Poll.done(alice.open(bob.id(), "/test/echo")))).isEqualTo("hello");
    }
  }

  /** Case RE3: twenty times what a circuit carries, or twice what it lasts. */
  @ParameterizedTest
  @ValueSource(strings = {"", "kaiku.relay.serve { max-duration = 1s, max-bytes = 0 }"})
  void eventsOutlastTheLimitOfCircuits(String limit) {
    try (Peer relay = peer("127.0.0.1:0").relay(true).config(limit).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      connect(alice, bob);
      allEventsArrive(alice, bob, () -> {});
    }
  }

  @Test
  void eventsOutlastTheirRelay() {
    try (Peer one = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer other = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer bob =
            peer()
                .relays(
                    one.addresses().getFirst().toString(), other.addresses().getFirst().toString())
                .startBlocking();
        Peer alice = peer().startBlocking()) {
      Poll.until("both are held", () -> bob.reach().relays().size() == 2);
      connect(alice, bob);
      allEventsArrive(alice, bob, () -> (one.reach().load().circuits() > 0 ? one : other).stop());
    }
  }

  /** Case DC4. */
  @Test
  void eventsMoveToADirectConnectionAndSubstreamsFinishOnTheRelay() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer bob = behind(relay).listen("127.0.0.1:0").config(ALONE).startBlocking();
        Peer alice = peer().config(ALONE).startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      connect(alice, bob);
      PeerSubstream early = Poll.done(alice.open(bob.id(), "/test/echo"));
      assertThat(alice.reach().relayed()).containsExactly(bob.id());

      allEventsArrive(alice, bob, () -> alice.connect(bob.addresses().getFirst()));

      assertThat(hello(early)).isEqualTo("hello");
      Poll.until("the circuit is closed", () -> relay.reach().load().circuits() == 0);
    }
  }

  /** Without a NAT between them, so that only the conversation and the wait are tried. */
  @Test
  void openWaitsForThePunch() {
    String quic = "/ip4/127.0.0.1/udp/0/quic-v1";
    String local = ALONE + ", kaiku.autonat.private-addresses = on";
    try (Peer relay = peer(quic).relay(true).startBlocking();
        Peer bob = behind(relay).listen(quic).config(local).startBlocking();
        Peer alice = peer(quic).config(local).startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      connect(alice, bob);
      assertThat(Poll.done(alice.open(bob.id(), "/test/echo")).limited()).isFalse();
      Poll.until("it is told", () -> !alice.reach().punches().isEmpty());
      assertThat(alice.reach().why(bob.id()).toString()).contains("punch over QUIC4", "(direct)");
    }
  }

  @Test
  void aPolicyResolvesAndMayThrowAndWhatWasLearntOutlivesThePeer(@TempDir Path folder) {
    try (Peer bob = peer("127.0.0.1:0").startBlocking()) {
      DialPolicy registry =
          new DialPolicy() {
            @Override
            public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
              return bob.addresses();
            }

            @Override
            public int merit(Multiaddr address) {
              throw new IllegalStateException("a bug of the application");
            }
          };
      for (int life = 0; life < 2; life++) {
        try (Peer alice = peer().dialPolicy(registry).dataFolder(folder).startBlocking()) {
          Poll.done(alice.connect(bob.id()));
          assertThat(Math.round(alice.reach().why(bob.id()).getFirst().odds().successes()))
              .isEqualTo(life);
        }
      }
    }
  }

  @Test
  void theDhtIsServedOnceOthersReachUs() {
    String local = "kaiku.autonat.private-addresses = on";
    try (Peer bob = peer("127.0.0.1:0").config(local + ", kaiku.dht.mode = auto").startBlocking();
        Peer alice = peer().config("kaiku.autonat.serve.mode = off").startBlocking();
        Peer tester = peer().config(local).startBlocking()) {
      Poll.done(alice.connect(bob.addresses().getFirst()));
      BooleanSupplier serves =
          () -> Poll.done(alice.identify(bob.id())).protocols().contains("/kaiku/kad/1.0.0");
      assertThat(serves.getAsBoolean()).isFalse();
      Poll.done(tester.connect(bob.addresses().getFirst()));
      Poll.until("it serves", serves);
    }
  }

  /** Each once and in order, whatever happens when a tenth is there. */
  private static void allEventsArrive(Peer from, Peer to, Runnable meanwhile) {
    int count = 2_000;
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    var unused =
        EventBus.of(to)
            .topic("news", Codec.json(String.class))
            .subscribe(
                event -> {
                  handled.add(Integer.valueOf(event.value().strip()));
                  if (handled.size() == count / 10) {
                    meanwhile.run();
                  }
                });
    EventTopic<String> news = EventBus.of(from).topic("news", Codec.json(String.class));
    Poll.done(news.ready());
    Poll.done(
        Source.range(1, count)
            .throttle(1_000, Duration.ofSeconds(1))
            .map(number -> number + " ".repeat(1_200))
            .runWith(news.sink(), system));
    Poll.until("the last is handled", () -> handled.contains(count));
    assertThat(List.copyOf(handled)).hasSize(count).isSorted().doesNotHaveDuplicates();
  }

  private static void connect(Peer from, Peer relayed) {
    Poll.until("it is reached through a relay", () -> !relayed.reach().relays().isEmpty());
    Poll.done(from.connect(relayed.addresses().getLast()));
  }

  private static String hello(PeerSubstream echo) {
    return Poll.done(
            Source.single(ByteString.fromString("hello"))
                .via(echo.flow())
                .runWith(Sink.seq(), system))
        .stream()
        .reduce(ByteString.emptyByteString(), ByteString::concat)
        .utf8String();
  }

  private static PeerBuilder behind(Peer relay) {
    return peer().relays(relay.addresses().getFirst().toString());
  }

  private static PeerBuilder peer(String... listen) {
    return Peer.builder().system(system).listen(listen);
  }
}
