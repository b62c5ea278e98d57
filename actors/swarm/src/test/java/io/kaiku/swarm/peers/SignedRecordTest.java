package io.kaiku.swarm.peers;

import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.FakePeerIds.publicAddress;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.swarm.peers.RecordSource.Requested;
import io.kaiku.swarm.peers.RecordSource.Volunteered;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Signed peer records in the peerstore, including the unsolicited records of GO-2023-2024. */
class SignedRecordTest {
  private static final Identity BOB = Identity.ed25519(Bytes.fromHex("01".repeat(32)));
  private static final Identity EVE = Identity.ed25519(Bytes.fromHex("02".repeat(32)));
  private static final PeerId SELF = peer(0);

  private final Peerstore store = new Peerstore(SELF, PeerstoreConfig.defaults());

  @Test
  void newerRecordReplacesReportedAddresses() throws MalformedException {
    PeerId bob = BOB.peerId();
    store.add(bob, List.of(publicAddress(1)), Provenance.IDENTIFY, 0);
    store.add(bob, List.of(publicAddress(2)), Provenance.PEER_EXCHANGE, 0);
    store.add(bob, List.of(publicAddress(3)), Provenance.USER, 0);
    store.add(bob, List.of(publicAddress(4)), Provenance.CONNECTION, 0);

    assertThat(accept(record(BOB, 5, 7, 8), bob)).isTrue();
    assertThat(store.addresses(bob, 0)).containsExactlyInAnyOrder(addresses(3, 4, 7, 8));

    assertThat(accept(record(BOB, 6, 8), bob)).isTrue();
    assertThat(store.addresses(bob, 0)).containsExactlyInAnyOrder(addresses(3, 4, 8));
  }

  @Test
  void anOlderOrTheSameRecordChangesNothing() throws MalformedException {
    accept(record(BOB, 5, 1), BOB.peerId());
    assertThat(accept(record(BOB, 5, 2), BOB.peerId())).isFalse();
    assertThat(store.accept(record(BOB, 4, 3), new Requested(EVE.peerId()), 0)).isFalse();
    assertThat(store.addresses(BOB.peerId(), 0)).containsExactly(addresses(1));
  }

  @Test
  void sequenceNumbersAreUnsigned() throws MalformedException {
    accept(record(BOB, Long.MAX_VALUE, 1), BOB.peerId());
    assertThat(store.accept(record(BOB, -1, 2), new Requested(EVE.peerId()), 0)).isTrue();
    assertThat(store.accept(record(BOB, 0, 3), new Requested(EVE.peerId()), 0)).isFalse();
  }

  @Test
  void recordFromThePeerItselfReplacesOneWithAHigherNumber() throws MalformedException {
    accept(record(BOB, 3_600_000, 1), BOB.peerId());
    assertThat(accept(record(BOB, 1_000, 2), BOB.peerId())).isTrue();
    assertThat(store.addresses(BOB.peerId(), 0)).containsExactly(addresses(2));
  }

  @Test
  void unsolicitedThirdPartyRecordIsRejected() throws MalformedException {
    assertThat(accept(record(EVE, 1, 1), BOB.peerId())).isFalse();
    assertThat(store.snapshot(0)).isEmpty();

    assertThat(store.accept(record(EVE, 1, 1), new Requested(BOB.peerId()), 0)).isTrue();
  }

  @Test
  void recordOfTheLocalPeerIsRejected() throws MalformedException {
    Peerstore bobsStore = new Peerstore(BOB.peerId(), PeerstoreConfig.defaults());
    assertThat(bobsStore.accept(record(BOB, 9, 1), new Requested(EVE.peerId()), 0)).isFalse();
  }

  @Test
  void unsignedAddressesAreIgnoredOnceARecordIsStored() throws MalformedException {
    accept(record(BOB, 1, 1), BOB.peerId());
    store.add(BOB.peerId(), List.of(publicAddress(2)), Provenance.PEER_EXCHANGE, 0);
    assertThat(store.addresses(BOB.peerId(), 0)).containsExactly(addresses(1));
  }

  @Test
  void tamperedEnvelopeIsRejected() throws MalformedException {
    byte[] envelope = envelope(BOB, 1, 1).toArray();
    for (int i = 0; i < envelope.length; i++) {
      byte[] tampered = envelope.clone();
      tampered[i] ^= 1;
      assertThatThrownBy(() -> SignedRecord.open(Bytes.wrap(tampered)))
          .as("byte " + i)
          .isInstanceOf(MalformedException.class);
    }
  }

  private boolean accept(SignedRecord record, PeerId connection) {
    return store.accept(record, new Volunteered(connection), 0);
  }

  /** Returns a record that has been encoded and decoded again. */
  private static SignedRecord record(Identity signer, long seq, int... addresses)
      throws MalformedException {
    return SignedRecord.open(envelope(signer, seq, addresses));
  }

  private static Bytes envelope(Identity signer, long seq, int... addresses) {
    return new PeerRecord(signer.peerId(), seq, List.of(addresses(addresses)))
        .seal(signer)
        .encoded();
  }

  private static Multiaddr[] addresses(int... numbers) {
    Multiaddr[] addresses = new Multiaddr[numbers.length];
    for (int i = 0; i < numbers.length; i++) {
      addresses[i] = publicAddress(numbers[i]);
    }
    return addresses;
  }
}
