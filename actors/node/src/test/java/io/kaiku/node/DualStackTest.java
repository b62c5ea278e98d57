package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Listen addresses on simulated hosts with IPv4, IPv6 or both. */
@Isolated
class DualStackTest {
  private static final String LOOPBACK_4 = "/ip4/127.0.0.1/tcp/1";
  private static final String PRIVATE_4 = "/ip4/10.0.0.1/tcp/1";
  private static final String GLOBAL_6 = "/ip6/2a00::1/tcp/2";
  private static final String WARNING = "other hosts cannot dial this peer";

  @AutoClose private final PeerFixture peers = new PeerFixture("");
  @AutoClose private final CapturedLog log = CapturedLog.warningsOf(PeerSupervisor.class);

  @Test
  void defaultListensOnIp4FirstAndThenOnIp6() {
    PeerHandle peer = start("", PRIVATE_4, GLOBAL_6);

    assertThat(peer.self().advertisedAddresses())
        .containsExactly(Multiaddr.of(PRIVATE_4), Multiaddr.of(GLOBAL_6));
    assertThat(peer.self().isPublic()).isTrue();
    assertThat(peer.self().isPublicOverIp4()).isFalse();
  }

  @Test
  void defaultStartsOnAHostWithoutIp6() {
    assertThat(start("", PRIVATE_4).self().listenAddresses())
        .containsExactly(Multiaddr.of(PRIVATE_4));
  }

  @Test
  void ip6AddressWithoutAnIp4CounterpartIsRequired() {
    String settings = "kaiku.node.listen = [\"/ip4/0.0.0.0/tcp/1\", \"/ip6/::/tcp/2\"]";

    assertThatThrownBy(() -> start(settings, PRIVATE_4))
        .hasCauseInstanceOf(TransportException.ListenFailed.class);
  }

  @Test
  void ip4WildcardOnAnIp6OnlyHostCausesAWarning() {
    start("", LOOPBACK_4, GLOBAL_6);
    assertThat(log.events()).noneMatch(line -> line.getFormattedMessage().contains(WARNING));

    start("kaiku.node.listen = [\"/ip4/0.0.0.0/tcp/0\"]", LOOPBACK_4, GLOBAL_6);
    assertThat(log.events()).anyMatch(line -> line.getFormattedMessage().contains(WARNING));
  }

  private PeerHandle start(String settings, String... interfaces) {
    Host host = new Host(Stream.of(interfaces).map(Multiaddr::of).toList());
    PeerSettings peer =
        new PeerSettings(
            Keys.of(1),
            PeerConfig.parse(ConfigFactory.parseString(settings)),
            (identity, network, keys) -> new TransportFactory.Transports(List.of(host), null),
            List.of());
    return Wait.value(PeerSupervisor.start(peers.system, peer).toCompletableFuture());
  }

  /** A transport that binds only the IP versions of its interfaces, and opens no socket. */
  private record Host(List<Multiaddr> interfaces) implements Transport {
    @Override
    public String name() {
      return "simulated";
    }

    @Override
    public boolean listens(Multiaddr address) {
      return true;
    }

    @Override
    public boolean dials(Multiaddr address) {
      return false;
    }

    @Override
    public PendingDial dial(Dial dial) {
      throw new AssertionError("unexpected dial of " + dial.address());
    }

    @Override
    public CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
      List<Multiaddr> bound =
          interfaces.stream()
              .filter(at -> at.has(Protocol.IP6) == address.has(Protocol.IP6))
              .toList();
      return bound.isEmpty()
          ? CompletableFuture.failedFuture(
              new TransportException.ListenFailed(address, new IOException("no such family")))
          : CompletableFuture.completedFuture(new Bound(bound));
    }

    @Override
    public CompletionStage<Void> close() {
      return CompletableFuture.completedFuture(null);
    }
  }

  private record Bound(List<Multiaddr> addresses) implements Listener {
    @Override
    public CompletionStage<Void> close() {
      return CompletableFuture.completedFuture(null);
    }
  }
}
