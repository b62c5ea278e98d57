package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.swarm.dial.DialPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Peers without a listen address are reached through a circuit relay. */
@Tag("system")
class RelayedPeersTest {
  private static final String UNLIMITED = "kaiku.relay.serve { max-duration = 0s, max-bytes = 0 }";

  private static final String NO_PEER_EXCHANGE = "kaiku.peers.target-degree = 1";

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "relayed");
  }

  @Test
  void limitedConnectionIsUsedOnlyByOpenLimited() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      Wait.until("bob is reached through the relay", () -> !bob.addresses().isEmpty());
      Multiaddr address = bob.addresses().getFirst();

      assertThat(address.toString()).contains("/p2p/" + relay.id() + "/p2p-circuit/p2p/");
      assertThat(Wait.value(alice.connect(address))).isEqualTo(bob.id());
      assertThatThrownBy(() -> Wait.value(alice.open(bob.id(), "/test/echo")))
          .cause()
          .hasMessageContaining("openLimited");
      PeerSubstream echo = Wait.value(alice.openLimited(bob.id(), "/test/echo"));
      assertThat(echoHello(echo)).isEqualTo("hello");
    }
  }

  /** A relay that is run for one's own network should have no limits. */
  @Test
  void unlimitedRelayedConnectionIsUsedByOpen() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      Wait.until("bob is reached through the relay", () -> !bob.addresses().isEmpty());
      Wait.value(alice.connect(bob.addresses().getFirst()));

      assertThat(echoHello(Wait.value(alice.open(bob.id(), "/test/echo")))).isEqualTo("hello");
    }
  }

  /** Sends twenty times the data limit of a circuit, or for twice its duration limit. */
  @ParameterizedTest
  @ValueSource(strings = {"", "kaiku.relay.serve { max-duration = 1s, max-bytes = 0 }"})
  void eventsSurviveTheCircuitLimit(String limit) {
    try (Peer relay = peer("127.0.0.1:0").relay(true).config(limit).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      connect(alice, bob);
      assertAllEventsArrive(alice, bob, () -> {});
    }
  }

  @Test
  void fullBatchesPassALimitedCircuit() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).startBlocking();
        Peer bob = behind(relay).startBlocking();
        Peer alice = peer().startBlocking()) {
      connect(alice, bob);
      Queue<Integer> handled = new ConcurrentLinkedQueue<>();
      var unused = blobs(bob).subscribe(event -> handled.add(event.value().beInt(0)));

      EventTopic<Bytes> blobs = blobs(alice);
      Wait.value(blobs.ready());

      List<Integer> numbers = IntStream.range(0, 100).boxed().toList();
      for (int number : numbers) {
        byte[] blob = new byte[20_000];
        blob[3] = (byte) number;
        var unusedResult = blobs.publish(Bytes.wrap(blob));
      }

      Wait.until("the last event is handled", () -> handled.contains(numbers.getLast()));
      assertThat(handled).containsExactlyElementsOf(numbers);
    }
  }

  @Test
  void eventsSurviveTheLossOfARelay() {
    try (Peer one = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer other = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer bob =
            peer()
                .relays(
                    one.addresses().getFirst().toString(), other.addresses().getFirst().toString())
                .startBlocking();
        Peer alice = peer().startBlocking()) {
      Wait.until("bob has both reservations", () -> bob.reach().relays().size() == 2);
      connect(alice, bob);
      assertAllEventsArrive(
          alice, bob, () -> (one.reach().load().circuits() > 0 ? one : other).stop());
    }
  }

  @Test
  void eventsMoveToADirectConnectionAndSubstreamsFinishOnTheRelay() {
    try (Peer relay = peer("127.0.0.1:0").relay(true).config(UNLIMITED).startBlocking();
        Peer bob = behind(relay).listen("127.0.0.1:0").config(NO_PEER_EXCHANGE).startBlocking();
        Peer alice = peer().config(NO_PEER_EXCHANGE).startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      connect(alice, bob);
      PeerSubstream early = Wait.value(alice.open(bob.id(), "/test/echo"));
      assertThat(alice.reach().relayed()).containsExactly(bob.id());

      assertAllEventsArrive(alice, bob, () -> alice.connect(bob.addresses().getFirst()));

      assertThat(echoHello(early)).isEqualTo("hello");
      Wait.until("the circuit is closed", () -> relay.reach().load().circuits() == 0);
    }
  }

  /** There is no NAT between the peers, so this tests only the DCUtR exchange and the wait. */
  @Test
  void openWaitsForTheHolePunch() {
    String quic = "/ip4/127.0.0.1/udp/0/quic-v1";
    String local = NO_PEER_EXCHANGE + ", kaiku.autonat.private-addresses = on";
    try (Peer relay = peer(quic).relay(true).startBlocking();
        Peer bob = behind(relay).listen(quic).config(local).startBlocking();
        Peer alice = peer(quic).config(local).startBlocking()) {
      bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
      connect(alice, bob);
      assertThat(Wait.value(alice.open(bob.id(), "/test/echo")).limited()).isFalse();
      Wait.until("the hole punch is recorded", () -> !alice.reach().punches().isEmpty());
      assertThat(alice.reach().why(bob.id()).toString()).contains("punch over QUIC4", "(direct)");
    }
  }

  @Test
  void dialPolicyMayThrowAndDialStatisticsSurviveARestart(@TempDir Path directory) {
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
      for (int run = 0; run < 2; run++) {
        try (Peer alice = peer().dialPolicy(registry).dataFolder(directory).startBlocking()) {
          Wait.value(alice.connect(bob.id()));
          assertThat(Math.round(alice.reach().why(bob.id()).getFirst().odds().successes()))
              .isEqualTo(run);
        }
      }
    }
  }

  @Test
  void autoDhtBecomesAServerWhenReachable() {
    String local = "kaiku.autonat.private-addresses = on";
    try (Peer bob = peer("127.0.0.1:0").config(local + ", kaiku.dht.mode = auto").startBlocking();
        Peer alice = peer().config("kaiku.autonat.serve.enabled = off").startBlocking();
        Peer tester = peer().config(local).startBlocking()) {
      Wait.value(alice.connect(bob.addresses().getFirst()));
      BooleanSupplier serves =
          () -> Wait.value(alice.identify(bob.id())).protocols().contains("/kaiku/kad/1.0.0");
      assertThat(serves.getAsBoolean()).isFalse();
      Wait.value(tester.connect(bob.addresses().getFirst()));
      Wait.until("bob is a DHT server", serves);
    }
  }

  /**
   * Checks that each event arrives once and in order. The disruption runs after a tenth of them.
   */
  private static void assertAllEventsArrive(Peer from, Peer to, Runnable disruption) {
    int count = 2_000;
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    var unused =
        EventBus.of(to)
            .topic("news", Codec.json(String.class))
            .subscribe(
                event -> {
                  handled.add(Integer.valueOf(event.value().strip()));
                  if (handled.size() == count / 10) {
                    disruption.run();
                  }
                });
    EventTopic<String> news = EventBus.of(from).topic("news", Codec.json(String.class));
    Wait.value(news.ready());
    Wait.value(
        Source.range(1, count)
            .throttle(1_000, Duration.ofSeconds(1))
            .map(number -> number + " ".repeat(1_200))
            .runWith(news.sink(), system));
    Wait.until("the last event is handled", () -> handled.contains(count));
    assertThat(List.copyOf(handled)).hasSize(count).isSorted().doesNotHaveDuplicates();
  }

  private static EventTopic<Bytes> blobs(Peer peer) {
    return EventBus.of(peer).topic("blobs", Codec.bytes());
  }

  private static void connect(Peer from, Peer relayed) {
    Wait.until("the peer has a reservation", () -> !relayed.reach().relays().isEmpty());
    Wait.value(from.connect(relayed.addresses().getLast()));
  }

  private static String echoHello(PeerSubstream echo) {
    return Wait.value(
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
