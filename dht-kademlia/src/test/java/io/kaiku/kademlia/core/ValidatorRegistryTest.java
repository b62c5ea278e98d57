package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.simkit.SimPeer;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class ValidatorRegistryTest {
  /** Accepts every non-empty value. The longest wins. */
  static final Validator LONGEST =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) throws MalformedException {
          if (value.isEmpty()) {
            throw new MalformedException("the value is empty");
          }
        }

        @Override
        public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
          return candidate.size() > known.size();
        }
      };

  private final ValidatorRegistry validators =
      new ValidatorRegistry(Map.of("text", LONGEST), List.of("open"));

  @Test
  void acceptsAPublicKeyOnlyUnderItsPeerId() throws MalformedException {
    var key = Identity.generate(KeyType.RSA, new SecureRandom()).publicKey();
    var peer = PeerId.of(key);
    var name = Bytes.utf8("/pk/").concat(peer.bytes());

    validators.check(name, key.encoded());

    var other = Bytes.utf8("/pk/").concat(SimPeer.numbered(1).bytes());
    assertThatThrownBy(() -> validators.check(other, key.encoded()))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void peerRecordMustBeSelfSignedAndTheNewestWins() throws MalformedException {
    var identity = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
    var name = ValidatorRegistry.peerRecordKey(identity.peerId());
    var old = new PeerRecord(identity.peerId(), 1, List.of()).seal(identity).encoded();
    var latest = new PeerRecord(identity.peerId(), 2, List.of()).seal(identity).encoded();

    validators.check(name, old);
    assertThat(validators.prefers(name, latest, old)).isTrue();
    assertThat(validators.prefers(name, old, latest)).isFalse();
    var other = ValidatorRegistry.peerRecordKey(SimPeer.numbered(1));
    assertThatThrownBy(() -> validators.check(other, old))
        .hasMessageContaining("belongs to " + identity.peerId());
    byte[] forged = latest.toArray();
    forged[forged.length - 1] ^= 1;
    assertThatThrownBy(() -> validators.check(name, Bytes.wrap(forged)))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void rejectsUnknownNamespacesAndLongValues() {
    for (var key : new String[] {"", "text", "/text", "text/a", "/other/a", "//a"}) {
      assertThatThrownBy(() -> validators.check(Bytes.utf8(key), Bytes.utf8("x")))
          .as(key)
          .hasMessageContaining("in one of the namespaces text, open, pk, peer");
    }
    byte[] large = new byte[KademliaMessage.MAX_VALUE_BYTES + 1];
    new SplittableRandom(1).nextBytes(large);
    assertThatThrownBy(() -> validators.check(Bytes.utf8("/text/a"), Bytes.wrap(large)))
        .hasMessageContaining("8193");
    assertThat(large).hasSize(8193);
  }
}
