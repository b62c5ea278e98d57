package io.kaiku.nat.relay.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.SwarmException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Peers that nobody can dial are reached through one that leads to them. */
class RelayTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final String ECHO = "/echo/1.0.0";

  private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.load());
  private final NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
  private final List<PeerHandle> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.forEach(peer -> await(peer.stop()));
    kit.shutdownTestKit();
    await(transports.close());
  }

  @Test
  void aPeerIsReachedThroughARelay() {
    PeerHandle relay = relay("");
    PeerHandle bob = behind(relay);
    PeerHandle alice = behind(relay);

    Connection way = await(alice.swarm().dial(circuit(relay, bob)));

    assertThat(way.remotePeer()).isEqualTo(bob.id());
    assertThat(way.limited()).isTrue();
    assertThat(way.facts().transport()).isEqualTo("relay");
    assertThat(way.remoteAddress()).isEqualTo(circuit(relay, bob).withoutPeerId());
    assertThat(echo(alice, bob, 100_000)).isEqualTo(100_000);
    assertThat(await(alice.swarm().dial(bob.id()))).as("one circuit is enough").isSameAs(way);
    assertThatThrownBy(() -> await(alice.swarm().open(bob.id(), List.of(ECHO))))
        .hasCauseInstanceOf(SwarmException.OnlyLimited.class)
        .hasMessageContaining("openLimited");
  }

  @Test
  void whoeverIsTrustedHasNoLimit() {
    Identity bobs = identity();
    PeerHandle relay = relay("serve.trusted = [\"" + bobs.peerId() + "\"]");
    PeerHandle bob = behind(relay, bobs);
    PeerHandle alice = behind(relay);

    Connection way = await(alice.swarm().dial(circuit(relay, bob)));

    assertThat(way.limited()).isFalse();
    assertThat(echo(alice, bob, 20_000_000)).isEqualTo(20_000_000);
  }

  /** Case RE6: what is not read waits where it comes from, and nothing else does. */
  @Test
  void whoDoesNotReadStopsItsWriterAndNobodyElse() {
    PeerHandle relay = relay("serve.max-bytes = 0\nserve.max-duration = 0");
    PeerHandle bob = behind(relay);
    PeerHandle alice = behind(relay);
    List<Substream> unread = new ArrayList<>();
    var unused = bob.swarm().handle(List.of("/unread"), unread::add);
    await(alice.swarm().dial(circuit(relay, bob)));

    Substream substream = await(alice.swarm().openConnected(bob.id(), List.of("/unread")));
    Sending sending = new Sending(substream.outbound(), 100_000_000);
    substream.outbound().onSubscribe(sending);

    assertThat(echo(alice, bob, 20_000_000)).isEqualTo(20_000_000);
    assertThat(100_000_000 - sending.left.get()).isBetween(100_000, 2_000_000);
  }

  @Test
  void aCircuitEndsAtItsLimit() {
    PeerHandle relay = relay("serve.max-bytes = 50000");
    PeerHandle bob = behind(relay);
    PeerHandle alice = behind(relay);
    Connection way = await(alice.swarm().dial(circuit(relay, bob)));

    assertThatThrownBy(() -> echo(alice, bob, 100_000))
        .hasMessageContaining("the relay cut it off");

    await(way.closed());
    Connection next = await(alice.swarm().dial(circuit(relay, bob)));
    assertThat(next).isNotSameAs(way);
    assertThat(echo(alice, bob, 10_000)).isEqualTo(10_000);
  }

  @Test
  void whoHasNoReservationIsNotCalled() {
    PeerHandle relay = relay("");
    PeerHandle bob = peer("");
    await(bob.swarm().dial(address(relay)));
    PeerHandle alice = behind(relay);

    assertThatThrownBy(() -> await(alice.swarm().dial(circuit(relay, bob))))
        .hasMessageContaining("no reservation for that peer");
  }

  @Test
  void aRelayThatIsConnectedNeedsNoAddress() {
    PeerHandle relay = relay("");
    PeerHandle bob = behind(relay);
    PeerHandle alice = behind(relay);
    Multiaddr brief =
        Multiaddr.EMPTY
            .withPeerId(relay.id())
            .encapsulate(Multiaddr.of("/p2p-circuit"))
            .withPeerId(bob.id());

    assertThat(await(alice.swarm().dial(brief)).remotePeer()).isEqualTo(bob.id());
  }

  @Test
  void aRelayIsNotReachedThroughARelay() {
    PeerHandle relay = relay("");
    PeerHandle bob = behind(relay);
    Multiaddr twice =
        circuit(relay, bob)
            .encapsulate(Multiaddr.of("/p2p-circuit"))
            .withPeerId(identity().peerId());

    assertThatThrownBy(() -> await(bob.swarm().dial(twice)))
        .hasMessageContaining("more than one relay");
  }

  @Test
  void whoStopsSaysSoThroughTheRelay() {
    PeerHandle relay = relay("");
    PeerHandle bob = behind(relay);
    PeerHandle alice = behind(relay);
    await(alice.swarm().dial(circuit(relay, bob)));
    assertThat(echo(alice, bob, 1)).isEqualTo(1);
    Connection there = bob.swarm().peer(alice.id()).orElseThrow().connections().getFirst();

    await(alice.stop());

    assertThat(await(there.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
  }

  @Test
  void aLostRelayIsNotNamedAnyMore() {
    PeerHandle relay = relay("");
    PeerHandle bob = behind(relay);

    await(relay.stop());

    kit.createTestProbe()
        .awaitAssert(
            PATIENCE,
            () -> {
              assertThat(bob.self().advertisedAddresses()).noneMatch(RelayTest::isCircuit);
              return bob;
            });
  }

  private PeerHandle relay(String settings) {
    return peer("serve.mode = on\n" + settings);
  }

  /** A peer that is reached through a relay, as soon as it can be. */
  private PeerHandle behind(PeerHandle relay) {
    return behind(relay, identity());
  }

  private PeerHandle behind(PeerHandle relay, Identity identity) {
    PeerHandle peer = peer("via = [\"" + address(relay) + "\"]", identity);
    kit.createTestProbe()
        .awaitAssert(
            PATIENCE,
            () -> {
              assertThat(peer.self().advertisedAddresses()).anyMatch(RelayTest::isCircuit);
              return peer;
            });
    return peer;
  }

  private PeerHandle peer(String relay) {
    return peer(relay, identity());
  }

  private PeerHandle peer(String relay, Identity identity) {
    RelaySettings settings =
        RelaySettings.parse(
            ConfigFactory.parseString(relay)
                .withFallback(ConfigFactory.load().getConfig("kaiku.relay")));
    List<ProtocolModule<?>> modules = new ArrayList<>();
    modules.add(new RelayClientModule(settings, false));
    if (settings.serves()) {
      modules.add(new RelayServiceModule(settings));
    }
    PeerConfig config =
        PeerConfig.parse(ConfigFactory.load())
            .withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    PeerSettings parts = new PeerSettings(identity, config, transports, modules);
    PeerHandle peer = await(PeerSupervisor.start(kit.system(), parts));
    var unused =
        peer.swarm()
            .handle(
                List.of(ECHO), substream -> substream.inbound().subscribe(substream.outbound()));
    peers.add(peer);
    return peer;
  }

  private static Identity identity() {
    return Identity.generate(KeyType.ED25519, new SecureRandom());
  }

  private static boolean isCircuit(Multiaddr address) {
    return address.toString().endsWith("/p2p-circuit");
  }

  private static Multiaddr address(PeerHandle peer) {
    return peer.self().listenAddresses().getFirst().withPeerId(peer.id());
  }

  private static Multiaddr circuit(PeerHandle relay, PeerHandle to) {
    return address(relay).encapsulate(Multiaddr.of("/p2p-circuit")).withPeerId(to.id());
  }

  /** How many bytes came back. */
  private static long echo(PeerHandle from, PeerHandle to, int size) {
    Substream substream = await(from.swarm().openConnected(to.id(), List.of(ECHO)));
    Counting back = new Counting();
    substream.inbound().subscribe(back);
    substream.outbound().onSubscribe(new Sending(substream.outbound(), size));
    return await(back.ended);
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
  }

  private static final class Sending implements Flow.Subscription {
    private final Flow.Subscriber<Bytes> to;
    private final AtomicInteger left;

    Sending(Flow.Subscriber<Bytes> to, int size) {
      this.to = to;
      this.left = new AtomicInteger(size);
    }

    @Override
    public void request(long n) {
      for (long i = 0; i < n && left.get() > 0; i++) {
        int size = Math.min(left.get(), 10_000);
        boolean last = left.addAndGet(-size) == 0;
        to.onNext(Bytes.wrap(new byte[size]));
        if (last) {
          to.onComplete();
        }
      }
    }

    @Override
    public void cancel() {}
  }

  private static final class Counting implements Flow.Subscriber<Bytes> {
    final CompletableFuture<Long> ended = new CompletableFuture<>();
    private long count;

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Bytes chunk) {
      count += chunk.size();
    }

    @Override
    public void onError(Throwable cause) {
      ended.completeExceptionally(cause);
    }

    @Override
    public void onComplete() {
      ended.complete(count);
    }
  }
}
