package io.kaiku.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.testing.Keys;
import io.kaiku.swarm.peers.Peerstore;
import io.kaiku.swarm.peers.PeerstoreConfig;
import io.kaiku.swarm.peers.Provenance;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

class PeerstorePersistenceTest {
  private static final PeerId ALICE = Keys.of(1).peerId();
  private static final PeerId BOB = Keys.of(2).peerId();
  private static final Multiaddr OWN = Multiaddr.of("/ip4/10.0.0.1/tcp/4001");
  private static final Multiaddr THIRD_PARTY = Multiaddr.of("/ip4/10.0.0.2/tcp/4001");

  @Test
  void unsignedAddressesFromThirdPartiesAreNotRestored() {
    MemoryNotes datastore = new MemoryNotes();
    Peerstore before = peerstore();
    before.connected(ALICE, 0);
    before.add(ALICE, List.of(OWN), Provenance.IDENTIFY, 0);
    before.add(ALICE, List.of(THIRD_PARTY), Provenance.PEER_EXCHANGE, 0);
    before.connected(BOB, 0);
    before.add(BOB, List.of(THIRD_PARTY), Provenance.PEER_EXCHANGE, 0);
    PeerstorePersistence.read(datastore, before).write(before, 0);

    Peerstore after = peerstore();
    PeerstorePersistence.read(datastore, after);

    assertThat(after.addresses(ALICE, 0)).containsExactly(OWN);
    assertThat(after.info(BOB, 0)).isEmpty();
  }

  private static Peerstore peerstore() {
    return new Peerstore(Keys.of(0).peerId(), PeerstoreConfig.defaults());
  }

  private static final class MemoryNotes implements Notes {
    private final Map<Bytes, Bytes> values = new HashMap<>();

    @Override
    public void put(Bytes key, Bytes value) {
      values.put(key, value);
    }

    @Override
    public void remove(Bytes key) {
      values.remove(key);
    }

    @Override
    public void forEach(BiConsumer<Bytes, Bytes> each) {
      values.forEach(each);
    }
  }
}
