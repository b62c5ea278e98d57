package io.kaiku.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Listener;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.node.testing.TestTools;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class LocalPeerTest {

  private final TestTools tools = new TestTools();
  private final LocalPeer peer = new LocalPeer(Keys.of(1), "", List.of(), tools.tools());

  /** A wildcard listener whose interface addresses the test controls. */
  private static final class AllInterfaces implements Listener {
    private final List<Multiaddr> addresses = new ArrayList<>();

    @Override
    public List<Multiaddr> addresses() {
      return List.copyOf(addresses);
    }

    @Override
    public CompletionStage<Void> close() {
      return CompletableFuture.completedFuture(null);
    }
  }

  @Test
  void announcesTheCurrentCertificateHashes() {
    String named = "/dns4/example.org/udp/443/quic-v1/webtransport";
    String bound = "/ip4/10.0.0.1/udp/4002/quic-v1/webtransport";
    String first = "/certhash/uEiAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";
    String second = "/certhash/uEiAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAQ";
    var announcing =
        new LocalPeer(Keys.of(1), "", List.of(Multiaddr.of(named + second)), tools.tools());
    var listener = new AllInterfaces();
    listener.addresses.add(Multiaddr.of(bound + first));
    announcing.addListener(listener);
    assertThat(announcing.advertisedAddresses()).containsExactly(Multiaddr.of(named + first));

    listener.addresses.set(0, Multiaddr.of(bound + first + second));

    assertThat(announcing.advertisedAddresses())
        .containsExactly(Multiaddr.of(named + first + second));
    assertThat(announcing.isPublic()).as("other Kaiku peers cannot dial it").isFalse();
  }

  @Test
  void aChangeOfNetworkAnnouncesTheNewAddressesBeforeTheNextPoll() {
    var swarm = new TestSwarm();
    LocalPeer self = swarm.state.self();
    var listener = new AllInterfaces();
    self.addListener(listener);
    var moves = new AtomicInteger();
    self.watchInterfaces(moves::incrementAndGet);
    List<Multiaddr> announced = new ArrayList<>();
    self.onChange(() -> announced.addAll(self.advertisedAddresses()));

    listener.addresses.add(Multiaddr.of("/ip4/10.1.0.1/tcp/4001"));
    swarm.state.swarmFor("test").checkConnections();
    assertThat(announced).isEqualTo(listener.addresses);

    swarm.tools.advanceMs(LocalPeer.INTERFACE_POLL_MS);
    assertThat(announced).hasSize(1);
    assertThat(moves).hasValue(1);
  }

  @Test
  void notifiesListenersWhenAnInterfaceChanges() {
    var listener = new AllInterfaces();
    listener.addresses.add(Multiaddr.of("/ip4/10.0.0.1/tcp/4001"));
    peer.addListener(listener);
    peer.watchInterfaces(() -> {});
    var changes = new AtomicInteger();
    peer.onChange(changes::incrementAndGet);

    tools.advanceMs(LocalPeer.INTERFACE_POLL_MS);
    assertThat(changes).hasValue(0);

    listener.addresses.add(Multiaddr.of("/ip4/10.1.0.1/tcp/4001"));
    tools.advanceMs(LocalPeer.INTERFACE_POLL_MS);
    tools.advanceMs(LocalPeer.INTERFACE_POLL_MS);
    assertThat(changes).hasValue(1);

    peer.stopListening();
    tools.advanceMs(LocalPeer.INTERFACE_POLL_MS);
    assertThat(tools.alarms()).isZero();
  }
}
