package io.kaiku.discovery.pex.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.KnownPeer;
import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.discovery.pex.core.PexEntry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PeerDirectoryTest {
  private final PeerDirectory directory = new PeerDirectory(2);

  private static KnownPeer peer(int number, String dataCentre) {
    var identity = Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array()));
    var id = identity.peerId();
    var record = new PeerRecord(id, 1, List.of()).seal(identity).encoded();
    try {
      return new KnownPeer(
          new PeerMetadata(id, 1, "acme", dataCentre),
          SignedRecord.open(record),
          new PexEntry(record, Bytes.EMPTY));
    } catch (MalformedException impossible) {
      throw new AssertionError(impossible);
    }
  }

  @Test
  void keepsTheLatestEntryUntilItIsRemoved() {
    directory.put(peer(1, "eu"));
    directory.put(peer(1, "us"));
    var id = peer(1, "").metadata().peerId();

    assertThat(directory.dataCentre(id)).isEqualTo("us");
    directory.remove(id);
    assertThat(directory.dataCentre(id)).isEmpty();
    assertThat(directory.snapshot()).isEmpty();
  }

  @Test
  void isBounded() {
    directory.put(peer(1, "a"));
    directory.put(peer(2, "b"));
    directory.put(peer(1, "c"));
    directory.put(peer(3, "d"));

    assertThat(directory.snapshot())
        .extracting(peer -> peer.metadata().dataCentre())
        .containsExactly("c", "d");
  }

  @Test
  void notifiesAListenerUntilItIsUnregistered() {
    var events = new ArrayList<Event>();
    var registration = directory.onChange(events::add);
    var peer = peer(1, "eu");
    directory.put(peer);
    directory.remove(peer.metadata().peerId());
    registration.close();
    directory.put(peer);

    assertThat(events)
        .containsExactly(
            new Event.PeerUpdated(peer), new Event.PeerRemoved(peer.metadata().peerId()));
  }
}
