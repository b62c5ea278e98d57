package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.persona.proto.Signed;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Signs and seals the messages that one persona sends, and opens and verifies those that it
 * receives. The encryption is HPKE's base mode (RFC 9180).
 *
 * <p>Both signatures cover a digest of the channel, both personas, the previous message and the
 * body. A recipient therefore cannot pass a message on as if it were meant for a third persona, and
 * a persona cannot claim a transport identity whose private key it does not have.
 */
final class Seals {
  /** The size of every sealed message. */
  static final int BYTES = 1_024;

  static final int PLAINTEXT_BYTES = BYTES - Tags.BYTES - HpkeKeyPair.OVERHEAD_BYTES;
  static final int SIGNATURE_BYTES = 64;
  private static final Bytes PERSONA_DOMAIN = Bytes.utf8("kaiku-call/1 persona:");
  private static final Bytes TRANSPORT_DOMAIN = Bytes.utf8("kaiku-call/1 transport:");

  /**
   * A message that is ready to be sealed, any number of times.
   *
   * @param digest is the same for all transmissions, and secret, because it covers a one-time key
   */
  record Draft(String channel, Bytes body, Bytes digest, Bytes transportSignature) {}

  /** A message whose signatures are valid. */
  record Opened(CallMessage message, PeerId sender, Bytes digest, long issuedMs) {}

  private final Identity self;
  private final RandomGenerator random;

  /** Creates an instance for a persona, with a secure source of randomness. */
  Seals(Identity self, RandomGenerator random) {
    this.self = self;
    this.random = random;
  }

  HpkeKeyPair newOneTimeKey() {
    return new HpkeKeyPair(randomBytes(HpkeKeyPair.KEY_BYTES));
  }

  /**
   * Prepares a message.
   *
   * @param previous the digest of the message to which it responds; empty for a REQUEST
   * @param transport the transport identity that it discloses, if any
   */
  Draft draft(
      String channel,
      PeerId recipient,
      Bytes previous,
      CallMessage message,
      Optional<Identity> transport) {
    Bytes body = message.encode();
    Bytes digest = digest(channel, self.peerId(), recipient, previous, body);
    Bytes signature =
        transport.map(key -> key.sign(TRANSPORT_DOMAIN.concat(digest))).orElse(Bytes.EMPTY);
    return new Draft(channel, body, digest, signature);
  }

  /**
   * Seals one transmission of a message.
   *
   * @param tagKey the key of the tag, or empty for a random tag
   * @throws MalformedException if the recipient's key is unusable
   */
  Bytes seal(Draft draft, Bytes recipientKey, Bytes tagKey, int transmission, long nowMs)
      throws MalformedException {
    Signed signed =
        Signed.newBuilder()
            .setBody(ProtoBytes.toByteString(draft.body))
            .setIssuedMs(nowMs)
            .setPersonaSignature(ProtoBytes.toByteString(self.sign(statement(draft.digest, nowMs))))
            .setTransportSignature(ProtoBytes.toByteString(draft.transportSignature))
            .build();
    byte[] padded =
        ByteBuffer.allocate(PLAINTEXT_BYTES)
            .putShort((short) signed.getSerializedSize())
            .put(signed.toByteArray())
            .array();
    Bytes ciphertext =
        HpkeKeyPair.seal(
            recipientKey, info(draft.channel), Bytes.EMPTY, Bytes.wrap(padded), random);
    Bytes tag =
        tagKey.isEmpty() ? randomBytes(Tags.BYTES) : Tags.of(tagKey, transmission, ciphertext);
    return tag.concat(ciphertext);
  }

  /**
   * Returns the plaintext of a message of {@link #BYTES}, or empty if it is sealed to another key.
   */
  static Optional<Bytes> decrypt(String channel, HpkeKeyPair key, Bytes sealed) {
    try {
      return Optional.of(key.open(info(channel), Bytes.EMPTY, sealed.slice(Tags.BYTES)));
    } catch (MalformedException notForThisKey) {
      return Optional.empty();
    }
  }

  /**
   * Decodes and verifies the result of {@link #decrypt}.
   *
   * @param expectedSender empty for a REQUEST, which names its sender
   * @param previous the digest of the message to which it must respond; empty for a REQUEST
   */
  Opened verify(
      String channel,
      Bytes plaintext,
      CallMessage.Kind kind,
      Optional<PublicKey> expectedSender,
      Bytes previous)
      throws MalformedException {
    int end = Short.BYTES + plaintext.beU16(0);
    if (end > plaintext.size()) {
      throw new MalformedException("the message is longer than its seal");
    }
    Signed signed = PersonaLimits.SIGNED.parse(plaintext.slice(Short.BYTES, end), Signed.parser());
    Bytes body = ProtoBytes.fromByteString(signed.getBody());
    CallMessage message = CallMessage.decode(kind, body);
    PublicKey sender = expectedSender.or(message::persona).orElseThrow();
    Bytes digest = digest(channel, PeerId.of(sender), self.peerId(), previous, body);
    if (!sender.verify(
        statement(digest, signed.getIssuedMs()),
        ProtoBytes.fromByteString(signed.getPersonaSignature()))) {
      throw new MalformedException("the persona has not signed this message for this recipient");
    }
    Bytes proof = ProtoBytes.fromByteString(signed.getTransportSignature());
    if (message.disclosure().isPresent()
        && !message.disclosure().get().transport().verify(TRANSPORT_DOMAIN.concat(digest), proof)) {
      throw new MalformedException("the transport identity has not signed this message");
    }
    return new Opened(message, PeerId.of(sender), digest, signed.getIssuedMs());
  }

  private static Bytes info(String channel) {
    return Bytes.utf8("kaiku-call/1 " + channel);
  }

  private static Bytes digest(
      String channel, PeerId sender, PeerId recipient, Bytes previous, Bytes body) {
    return Sha256.of(
        Bytes.join(
            Varint.delimited(info(channel)),
            Varint.delimited(sender.bytes()),
            Varint.delimited(recipient.bytes()),
            Varint.delimited(previous),
            body));
  }

  private static Bytes statement(Bytes digest, long issuedMs) {
    return PERSONA_DOMAIN.concat(
        digest, Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(issuedMs).array()));
  }

  private Bytes randomBytes(int count) {
    byte[] bytes = new byte[count];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }
}
