package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.junit.jupiter.api.Test;

class CircuitAddressesTest {
  private static final String RELAY = "/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";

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
