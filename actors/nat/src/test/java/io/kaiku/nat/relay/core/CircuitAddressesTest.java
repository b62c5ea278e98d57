package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CircuitAddressesTest {
  private static final String RELAY = "/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";

  @Test
  void addressesForBrowsersNeitherDisplaceOthersNorAreDisplaced() {
    var circuits = new CircuitAddresses();
    List<Multiaddr> reported = new ArrayList<>();
    for (int i = 1; i <= 5; i++) {
      reported.add(Multiaddr.of("/ip4/8.8.8." + i + "/udp/2/quic-v1/webtransport"));
      reported.add(Multiaddr.of("/ip4/8.8.8." + i + "/tcp/1"));
    }

    circuits.put(Identity.ed25519(Bytes.wrap(new byte[32])).peerId(), List.of(), reported);

    assertThat(circuits.all())
        .map(BrowserAddresses::contains)
        .containsExactly(false, false, false, false, true, true);
  }

  @Test
  void anOnionAddressOfTheRelayIsAdvertisedOnlyIfItWasDialed() {
    PeerId relay = Multiaddr.of(RELAY).peerId().orElseThrow();
    Multiaddr onion = Multiaddr.of("/dns/relay.onion/tcp/1");
    Multiaddr name = Multiaddr.of("/dns/relay.example/tcp/1");
    var addresses = new CircuitAddresses();

    addresses.put(relay, List.of(name), List.of(onion));
    assertThat(addresses.all()).containsExactly(Multiaddr.of(name + RELAY + "/p2p-circuit"));

    addresses.put(relay, List.of(onion), List.of());
    assertThat(addresses.all()).containsExactly(Multiaddr.of(onion + RELAY + "/p2p-circuit"));
  }
}
