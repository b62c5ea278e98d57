package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Uses 8-bit keys, so that XOR distances are easy to read. */
class RoutingTableTest {
  private final RoutingTable table = new RoutingTable(key(0b1000_0000), 2);

  private static Key key(int bits) {
    return Key.at(Bytes.wrap(new byte[] {(byte) bits}));
  }

  private static PeerId peer(int bits) {
    return SimPeer.numbered(bits);
  }

  private static Contact contact(int bits, String... addresses) {
    return new Contact(peer(bits), key(bits), Stream.of(addresses).map(Multiaddr::of).toList());
  }

  private boolean add(int bits, long nowMs) {
    return table.addOrRefresh(contact(bits), nowMs);
  }

  private List<PeerId> closest(int target, int count) {
    return table.closest(key(target), count, null).stream().map(Contact::peer).toList();
  }

  @Test
  void fullBucketKeepsItsExistingPeers() {
    assertThat(add(0b0000_0001, 1)).isTrue();
    assertThat(add(0b0100_0000, 1)).isTrue();
    assertThat(add(0b0010_0000, 1)).as("a third peer in bucket 0").isFalse();
    assertThat(add(0b1100_0000, 1)).as("a peer in bucket 1").isTrue();
    assertThat(add(0b1000_0000, 1)).as("the local peer").isFalse();

    assertThat(table.notSeenFor(5, 10)).hasSize(3);
    assertThat(add(0b0000_0001, 9)).isTrue();
    assertThat(table.notSeenFor(5, 10)).containsExactly(contact(0b0100_0000), contact(0b1100_0000));

    table.remove(contact(0b0000_0001));
    assertThat(add(0b0010_0000, 10)).isTrue();
    assertThat(table.size()).isEqualTo(3);
  }

  @Test
  void returnsTheClosestPeersFirst() {
    for (int bits : new int[] {0b0000_0001, 0b0100_0000, 0b1100_0000, 0b1010_0000, 0b1000_0001}) {
      assertThat(add(bits, 1)).isTrue();
    }

    assertThat(closest(0b0000_0000, 3))
        .containsExactly(peer(0b0000_0001), peer(0b0100_0000), peer(0b1000_0001));
    assertThat(closest(0b1000_0000, 2)).containsExactly(peer(0b1000_0001), peer(0b1010_0000));
    assertThat(closest(0b1111_1111, 9)).hasSize(5).startsWith(peer(0b1100_0000));
    assertThat(table.closest(key(0b0000_0000), 1, peer(0b0000_0001)))
        .singleElement()
        .extracting(Contact::peer)
        .isEqualTo(peer(0b0100_0000));
  }

  @Test
  void limitsPeersPerPublicPrefix() {
    var large = new RoutingTable(key(0b1000_0000), 20);
    int accepted = 0;
    for (int bits = 0; bits < 64; bits++) {
      assertThat(large.addOrRefresh(contact(bits), 1)).isTrue();
      accepted += large.updateAddresses(contact(bits, "/ip4/8.8." + bits + ".1/tcp/4001")) ? 1 : 0;
    }
    assertThat(accepted).isEqualTo(RoutingTable.MAX_PER_PREFIX_IN_BUCKET);
    assertThat(large.size()).isEqualTo(accepted);

    for (int bits = 64; bits < 80; bits++) {
      assertThat(large.addOrRefresh(contact(bits), 1)).isTrue();
      assertThat(large.updateAddresses(contact(bits, "/ip4/10.0.0." + bits + "/tcp/4001")))
          .isTrue();
    }
  }
}
