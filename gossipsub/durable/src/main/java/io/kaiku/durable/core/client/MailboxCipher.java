package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.random.RandomGenerator;

/**
 * Encrypts and decrypts the messages of one peer in a postbox. Thread-safe.
 *
 * <p>Not every kind of identity key can encrypt, so a recipient has an X25519 key, which it signs
 * and leaves with the keepers. That key is derived from the identity, so there is nothing more to
 * back up.
 */
public final class MailboxCipher {
  private static final String DOMAIN = "kaiku-postbox-key";
  private static final String ID_DOMAIN = "kaiku-postbox-event-id";
  private static final int BLINDED_BYTES = 16;
  private static final Bytes KEY_TYPE = Bytes.utf8("hpke/x25519-sha256-chacha20poly1305");

  private final Identity identity;
  private final HpkeKeyPair keyPair;
  private final Bytes info;

  /** Creates the cipher for the topic of a postbox, which its dead letters share. */
  public MailboxCipher(Identity identity, String topic) {
    this.identity = identity;
    this.info = Bytes.utf8(DeadLetterRecord.originOf(topic));
    this.keyPair =
        new HpkeKeyPair(Bytes.utf8(DOMAIN).concat(Varint.delimited(info), identity.encoded()));
  }

  /** Returns the public key in a signed envelope. */
  public Bytes signedKey() {
    return SignedEnvelope.seal(identity, DOMAIN, KEY_TYPE, keyPair.publicKey()).encoded();
  }

  /** Verifies the {@link #signedKey} of a recipient, and returns the public key. */
  public static Bytes keyOf(PeerId recipient, Bytes signedKey) throws MalformedException {
    SignedEnvelope envelope = SignedEnvelope.open(signedKey, DOMAIN);
    if (!envelope.signer().equals(recipient) || !envelope.payloadType().equals(KEY_TYPE)) {
      throw new MalformedException(
          "the key is not signed by " + recipient + ", or is of an unknown type");
    }
    return envelope.payload();
  }

  /** Encrypts a message with its attributes. */
  public Bytes seal(PeerId recipient, Bytes key, Batch.Entry message, RandomGenerator random)
      throws MalformedException {
    return HpkeKeyPair.seal(
        key,
        info,
        parties(identity.peerId(), recipient),
        Varint.delimited(message.attributes()).concat(message.payload()),
        random);
  }

  /** Decrypts a message. It fails if another peer than the sender has encrypted it. */
  public Batch.Entry open(PeerId sender, Bytes sealed) throws MalformedException {
    Bytes message = keyPair.open(info, parties(sender, identity.peerId()), sealed);
    long length = Varint.get(message, 0);
    int start = Varint.size(length);
    if (length > message.size() - start) {
      throw new MalformedException("the attributes extend beyond the end of the message");
    }
    Bytes attributes = message.slice(start, start + (int) length);
    EventAttributes.check(attributes);
    return new Batch.Entry(attributes, message.slice(start + (int) length));
  }

  /**
   * Returns a keyed hash of an event ID, by which keepers recognize the copies of a message from
   * this peer to a recipient without learning the ID.
   */
  public String blind(PeerId recipient, String eventId) {
    Bytes input =
        Bytes.utf8(ID_DOMAIN)
            .concat(
                Varint.delimited(identity.encoded()),
                Varint.delimited(info),
                Varint.delimited(recipient.bytes()),
                Varint.delimited(Bytes.utf8(eventId)));
    return Sha256.of(input).slice(0, BLINDED_BYTES).hex();
  }

  private static Bytes parties(PeerId sender, PeerId recipient) {
    return Varint.delimited(sender.bytes()).concat(recipient.bytes());
  }
}
