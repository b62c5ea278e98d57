package io.kaiku.durable.core.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class MailboxCipherTest {
  private static final String TOPIC = "notes.postbox";

  private final RandomGenerator random = new SplittableRandom(1);
  private final Identity sender = Identity.generate(KeyType.ED25519, random);
  private final Batch.Entry message =
      new Batch.Entry(new EventAttributes("key", "", Map.of()).encode(), Bytes.utf8("hello"));

  @ParameterizedTest
  @EnumSource(KeyType.class)
  void onlyTheRecipientOpensAMessageAndOnlyAsItsSenders(KeyType type) throws MalformedException {
    Identity recipient = Identity.generate(type, random);
    Bytes signedKey = new MailboxCipher(recipient, TOPIC).signedKey();

    Bytes stored =
        new MailboxCipher(sender, TOPIC)
            .seal(
                recipient.peerId(),
                MailboxCipher.keyOf(recipient.peerId(), signedKey),
                message,
                random);

    var restarted = new MailboxCipher(Identity.decode(recipient.encoded()), TOPIC);
    assertThat(restarted.open(sender.peerId(), stored)).isEqualTo(message);
    assertThatThrownBy(() -> restarted.open(recipient.peerId(), stored))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(
            () -> new MailboxCipher(recipient, "other.postbox").open(sender.peerId(), stored))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> MailboxCipher.keyOf(sender.peerId(), signedKey))
        .hasMessageContaining("is not signed by");
  }

  /** Stored messages depend on both values. */
  @Test
  void theKeyAndTheTagOfARecipientNeverChange() throws MalformedException {
    Identity recipient = Identity.ed25519(Bytes.wrap(new byte[32]));

    assertThat(
            MailboxCipher.keyOf(recipient.peerId(), new MailboxCipher(recipient, TOPIC).signedKey())
                    .hex()
                + " "
                + Mailbox.of(recipient.peerId()).tag().hex())
        .isEqualTo(
            "d562e2a99bdd0413d6d48e32b839202645d8c506f5d3d3068148b56c4ca2ee63 fb409e607c332db9");
  }

  @Test
  void arbitraryPlaintextsAreDecodedOrRejected() {
    Identity recipient = Identity.generate(KeyType.ED25519, random);
    var cipher = new MailboxCipher(recipient, TOPIC);
    Bytes parties = Varint.delimited(sender.peerId().bytes()).concat(recipient.peerId().bytes());
    Set<Boolean> outcomes = new HashSet<>();
    for (int i = 0; i < 200; i++) {
      byte[] plaintext = new byte[random.nextInt(12)];
      for (int at = 0; at < plaintext.length; at++) {
        plaintext[at] = (byte) random.nextInt(-4, 12);
      }
      try {
        Bytes key = MailboxCipher.keyOf(recipient.peerId(), cipher.signedKey());
        Batch.Entry opened =
            cipher.open(
                sender.peerId(),
                HpkeKeyPair.seal(key, Bytes.utf8(TOPIC), parties, Bytes.wrap(plaintext), random));
        assertThat(opened.size()).isEqualTo(plaintext.length - 1);
        outcomes.add(true);
      } catch (MalformedException rejected) {
        outcomes.add(false);
      }
    }
    assertThat(outcomes).hasSize(2);
  }
}
