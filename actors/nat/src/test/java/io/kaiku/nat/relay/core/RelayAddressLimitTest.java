package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which addresses share the limit of reservations per address. */
class RelayAddressLimitTest {
  private final SplittableRandom random = new SplittableRandom(1);

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "whole addresses,      128, /ip6/2a01:4f8:1:1::#, 20",
    "one whole address,    128, /ip6/2a01:4f8:1:1::1, 8",
    "one public /64,       48,  /ip6/2a01:4f8:1:1::#, 8",
    "one public /48,       48,  /ip6/2a01:4f8:1:#::1, 8",
    "different /48s,       48,  /ip6/2a01:4f8:#::1,   20",
    "different /64s,       64,  /ip6/2a01:4f8:1:#::1, 20",
    "a private network,    48,  /ip6/fd00::#,         20",
    "one private address,  48,  /ip6/fd00::1,         8",
    "IPv4 neighbours,      48,  /ip4/8.8.8.#,         20"
  })
  void twentyPeersReserve(String description, int prefixLength, String pattern, int granted) {
    var resources =
        new CircuitRelay.Resources(128, 8, prefixLength, 16, 3_600, CircuitLimit.NONE, Set.of());
    var relay = new CircuitRelay(newPeer(), resources, () -> false);
    var out = new Outbox<RelayMessage, Void, Void>();

    for (int number = 1; number <= 20; number++) {
      PeerId peer = newPeer();
      var address = Multiaddr.of(pattern.replace("#", Integer.toString(number)) + "/tcp/1");
      var link = new PeerLink(Direction.INBOUND, "", false, address);
      relay.handle(new In.PeerUp<>(peer, link), 0, out);
      relay.handle(new In.Asked<>(peer, number, new RelayMessage.Reserve()), 0, out);
    }

    assertThat(relay.load().reservations()).as(description).isEqualTo(granted);
  }

  private PeerId newPeer() {
    return Identity.generate(KeyType.ED25519, random).peerId();
  }
}
