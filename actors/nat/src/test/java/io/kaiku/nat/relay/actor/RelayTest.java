package io.kaiku.nat.relay.actor;

import static io.kaiku.nat.NatPeers.address;
import static io.kaiku.nat.NatPeers.newIdentity;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.NatPeers;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.shaping.TrafficControl;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the relay client and service over real connections. */
class RelayTest {
  private static final String ECHO = "/echo/1.0.0";

  @RegisterExtension final NatPeers peers = new NatPeers();

  @Test
  void aPeerIsReachedThroughARelay() {
    PeerHandle relay = relay("");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = reservedPeer(relay);

    Connection connection = Wait.value(alice.swarm().dial(circuit(relay, bob)));

    assertThat(connection.remotePeer()).isEqualTo(bob.id());
    assertThat(connection.limited()).isTrue();
    assertThat(connection.facts().transport()).isEqualTo("relay");
    assertThat(connection.remoteAddress()).isEqualTo(circuit(relay, bob).withoutPeerId());
    assertThat(echo(alice, bob, 100_000)).isEqualTo(100_000);
    assertThat(Wait.value(alice.swarm().dial(bob.id())))
        .as("one circuit is enough")
        .isSameAs(connection);
    assertThatThrownBy(() -> Wait.value(alice.swarm().open(bob.id(), List.of(ECHO))))
        .hasCauseInstanceOf(SwarmException.OnlyLimited.class)
        .hasMessageContaining("openLimited");
  }

  @Test
  void theCircuitOfATrustedPeerIsUnlimited() {
    Identity bobIdentity = newIdentity();
    PeerHandle relay = relay("serve.trusted = [\"" + bobIdentity.peerId() + "\"]");
    PeerHandle bob = reservedPeer(relay, bobIdentity);
    PeerHandle alice = reservedPeer(relay);

    Connection connection = Wait.value(alice.swarm().dial(circuit(relay, bob)));

    assertThat(connection.limited()).isFalse();
    assertThat(echo(alice, bob, 20_000_000)).isEqualTo(20_000_000);
  }

  @Test
  void aStalledReaderBlocksOnlyItsOwnStream() {
    PeerHandle relay = relay("serve.max-bytes = 0\nserve.max-duration = 0");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = reservedPeer(relay);
    List<Substream> unread = new ArrayList<>();
    var unused = bob.swarm().handle(List.of("/unread"), unread::add);
    Wait.value(alice.swarm().dial(circuit(relay, bob)));

    Substream substream = Wait.value(alice.swarm().openConnected(bob.id(), List.of("/unread")));
    ByteSource source = new ByteSource(substream.outbound(), 100_000_000);
    substream.outbound().onSubscribe(source);

    assertThat(echo(alice, bob, 20_000_000)).isEqualTo(20_000_000);
    assertThat(100_000_000 - source.remaining.get()).isBetween(100_000, 2_000_000);
  }

  @Test
  void aCircuitEndsAtItsLimit() {
    PeerHandle relay = relay("serve.max-bytes = 50000");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = reservedPeer(relay);
    Connection connection = Wait.value(alice.swarm().dial(circuit(relay, bob)));

    assertThatThrownBy(() -> echo(alice, bob, 100_000))
        .hasMessageContaining("the relayed stream was reset");

    Wait.value(connection.closed());
    Connection next = Wait.value(alice.swarm().dial(circuit(relay, bob)));
    assertThat(next).isNotSameAs(connection);
    assertThat(echo(alice, bob, 10_000)).isEqualTo(10_000);
  }

  @Test
  void aDialFailsWithoutAReservation() {
    PeerHandle relay = relay("");
    PeerHandle bob = peer("");
    Wait.value(bob.swarm().dial(address(relay)));
    PeerHandle alice = reservedPeer(relay);

    assertThatThrownBy(() -> Wait.value(alice.swarm().dial(circuit(relay, bob))))
        .hasMessageContaining("no reservation for that peer");
  }

  @Test
  void aConnectedRelayNeedsNoAddress() {
    PeerHandle relay = relay("");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = reservedPeer(relay);
    Multiaddr withoutRelayAddress =
        Multiaddr.EMPTY
            .withPeerId(relay.id())
            .encapsulate(Multiaddr.of("/p2p-circuit"))
            .withPeerId(bob.id());

    assertThat(Wait.value(alice.swarm().dial(withoutRelayAddress)).remotePeer())
        .isEqualTo(bob.id());
  }

  @Test
  void nestedCircuitsAreRejected() {
    PeerHandle relay = relay("");
    PeerHandle bob = reservedPeer(relay);
    Multiaddr nested =
        circuit(relay, bob)
            .encapsulate(Multiaddr.of("/p2p-circuit"))
            .withPeerId(newIdentity().peerId());

    assertThatThrownBy(() -> Wait.value(bob.swarm().dial(nested)))
        .hasMessageContaining("more than one relay");
  }

  @Test
  void aShutdownIsSignalledThroughTheCircuit() {
    PeerHandle relay = relay("");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = reservedPeer(relay);
    Wait.value(alice.swarm().dial(circuit(relay, bob)));
    assertThat(echo(alice, bob, 1)).isEqualTo(1);
    Connection inbound = bob.swarm().peer(alice.id()).orElseThrow().connections().getFirst();

    Wait.value(alice.stop());

    assertThat(Wait.value(inbound.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
  }

  @Test
  void aLostRelayIsNoLongerAdvertised() {
    PeerHandle relay = relay("");
    PeerHandle bob = reservedPeer(relay);

    Wait.value(relay.stop());

    Wait.untilAsserted(
        () -> assertThat(bob.self().advertisedAddresses()).noneMatch(RelayTest::isCircuit));
  }

  @Test
  void aCrashedServiceRestartsAloneAndItsCircuitsSurvive() {
    PeerHandle relay = relay("");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = reservedPeer(relay);
    Wait.value(alice.swarm().dial(circuit(relay, bob)));

    peers.crashAlone(relay, "relay/service", "relay/client");

    assertThat(echo(alice, bob, 1_000)).isEqualTo(1_000);
    PeerHandle carol = reservedPeer(relay);
    assertThat(Wait.value(alice.swarm().dial(circuit(relay, carol))).remotePeer())
        .isEqualTo(carol.id());
  }

  @Test
  void aCrashedClientRestartsAloneAndReservesAgain() {
    PeerHandle upstream = relay("");
    PeerHandle relay = relay("static-relays = [\"" + address(upstream) + "\"]");
    PeerHandle bob = reservedPeer(relay);
    PeerHandle alice = peer("");

    peers.crashAlone(relay, "relay/client", "relay/service");

    awaitReservation(relay);
    assertThat(Wait.value(alice.swarm().dial(circuit(relay, bob))).remotePeer())
        .as("the service has kept the reservation")
        .isEqualTo(bob.id());
  }

  private PeerHandle relay(String settings) {
    return peer("serve.enabled = on\n" + settings);
  }

  /** Starts a peer and waits until it has a reservation with a relay. */
  private PeerHandle reservedPeer(PeerHandle relay) {
    return reservedPeer(relay, newIdentity());
  }

  private PeerHandle reservedPeer(PeerHandle relay, Identity identity) {
    PeerHandle peer = peer("static-relays = [\"" + address(relay) + "\"]", identity);
    awaitReservation(peer);
    return peer;
  }

  private void awaitReservation(PeerHandle peer) {
    Wait.untilAsserted(
        () -> assertThat(peer.self().advertisedAddresses()).anyMatch(RelayTest::isCircuit));
  }

  private PeerHandle peer(String relay) {
    return peer(relay, newIdentity());
  }

  private PeerHandle peer(String relay, Identity identity) {
    RelaySettings settings =
        RelaySettings.parse(
            ConfigFactory.parseString(relay)
                .withFallback(ConfigFactory.load().getConfig("kaiku.relay")));
    List<ProtocolModule<?>> modules = new ArrayList<>();
    modules.add(new RelayClientModule(settings, false));
    if (settings.serviceEnabled()) {
      modules.add(
          new RelayServiceModule(
              settings, TrafficControl.withoutHooks(ConfigFactory.load().getConfig("kaiku"))));
    }
    PeerHandle peer = peers.start(identity, ConfigFactory.load(), NatPeers.TCP, modules);
    var unused =
        peer.swarm()
            .handle(
                List.of(ECHO), substream -> substream.inbound().subscribe(substream.outbound()));

    return peer;
  }

  private static boolean isCircuit(Multiaddr address) {
    return address.toString().endsWith("/p2p-circuit");
  }

  private static Multiaddr circuit(PeerHandle relay, PeerHandle to) {
    return address(relay).encapsulate(Multiaddr.of("/p2p-circuit")).withPeerId(to.id());
  }

  /** Sends bytes to the echo handler of a peer and returns the number that it echoed. */
  private static long echo(PeerHandle from, PeerHandle to, int size) {
    Substream substream = Wait.value(from.swarm().openConnected(to.id(), List.of(ECHO)));
    ByteCounter echoed = new ByteCounter();
    substream.inbound().subscribe(echoed);
    substream.outbound().onSubscribe(new ByteSource(substream.outbound(), size));
    return Wait.value(echoed.ended);
  }

  private static final class ByteSource implements Flow.Subscription {
    private final Flow.Subscriber<Bytes> to;
    private final AtomicInteger remaining;

    ByteSource(Flow.Subscriber<Bytes> to, int size) {
      this.to = to;
      this.remaining = new AtomicInteger(size);
    }

    @Override
    public void request(long n) {
      for (long i = 0; i < n && remaining.get() > 0; i++) {
        int size = Math.min(remaining.get(), 10_000);
        boolean last = remaining.addAndGet(-size) == 0;
        to.onNext(Bytes.wrap(new byte[size]));
        if (last) {
          to.onComplete();
        }
      }
    }

    @Override
    public void cancel() {}
  }

  private static final class ByteCounter implements Flow.Subscriber<Bytes> {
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
