package io.kaiku.kernel.record;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.proto.EnvelopeMessage;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A payload together with its signature and the signer's public key (libp2p specs: RFC 0002).
 * Instances are immutable and can be created only by signing or by verifying, so the signature is
 * always valid.
 */
public final class SignedEnvelope {
  /** The maximum size of an envelope that {@link #open} accepts, in bytes. */
  public static final int MAX_SIZE = 8 * 1024;

  /** The limits that an encoded envelope must satisfy. */
  public static final ProtoLimits LIMITS = RecordLimits.ENVELOPE_MESSAGE;

  private final PublicKey signerKey;
  private final String domain;
  private final Bytes payloadType;
  private final Bytes payload;
  private final Bytes signature;
  private final Bytes encoded;

  private SignedEnvelope(
      PublicKey signerKey,
      String domain,
      Bytes payloadType,
      Bytes payload,
      Bytes signature,
      Bytes encoded) {
    this.signerKey = signerKey;
    this.domain = domain;
    this.payloadType = payloadType;
    this.payload = payload;
    this.signature = signature;
    this.encoded = encoded;
  }

  /**
   * Signs a payload.
   *
   * @param domain a string that identifies the purpose of the signature, so that it cannot be
   *     reused for another one
   */
  public static SignedEnvelope seal(
      Identity signer, String domain, Bytes payloadType, Bytes payload) {
    PublicKey key = signer.publicKey();
    Bytes signature = signer.sign(signedBytes(domain, payloadType, payload));
    EnvelopeMessage message =
        EnvelopeMessage.newBuilder()
            .setPublicKey(ProtoBytes.toByteString(key.encoded()))
            .setPayloadType(ProtoBytes.toByteString(payloadType))
            .setPayload(ProtoBytes.toByteString(payload))
            .setSignature(ProtoBytes.toByteString(signature))
            .build();
    return new SignedEnvelope(
        key, domain, payloadType, payload, signature, ProtoBytes.encode(message));
  }

  /**
   * Decodes an envelope and verifies its signature.
   *
   * @throws MalformedException if the envelope exceeds a limit, contains no valid key, or was not
   *     signed with that key for the given domain
   */
  public static SignedEnvelope open(Bytes encoded, String domain) throws MalformedException {
    return open(encoded, payloadType -> domain);
  }

  /** Decodes and verifies an envelope whose domain depends on its payload type. */
  static SignedEnvelope open(Bytes encoded, Function<Bytes, String> domainOf)
      throws MalformedException {
    EnvelopeMessage message = LIMITS.parse(encoded, EnvelopeMessage.parser());
    PublicKey key = PublicKey.decode(ProtoBytes.fromByteString(message.getPublicKey()));
    Bytes payloadType = ProtoBytes.fromByteString(message.getPayloadType());
    Bytes payload = ProtoBytes.fromByteString(message.getPayload());
    Bytes signature = ProtoBytes.fromByteString(message.getSignature());
    String domain = domainOf.apply(payloadType);
    if (!key.verify(signedBytes(domain, payloadType, payload), signature)) {
      throw new MalformedException(
          "envelope was not signed by " + PeerId.of(key) + " for domain " + domain);
    }
    return new SignedEnvelope(key, domain, payloadType, payload, signature, encoded.compact());
  }

  /** Returns the peer that an envelope names as its signer, without verifying the signature. */
  public static PeerId claimedSigner(Bytes encoded) throws MalformedException {
    EnvelopeMessage message = LIMITS.parse(encoded, EnvelopeMessage.parser());
    return PeerId.of(PublicKey.decode(ProtoBytes.fromByteString(message.getPublicKey())));
  }

  /** Returns the payload of an envelope that was verified earlier, without verifying it again. */
  public static Bytes payloadOf(Bytes opened) throws MalformedException {
    return ProtoBytes.fromByteString(LIMITS.parse(opened, EnvelopeMessage.parser()).getPayload());
  }

  /** Returns the public key of the signer. */
  public PublicKey signerKey() {
    return signerKey;
  }

  /** Returns the peer ID of the signer. */
  public PeerId signer() {
    return PeerId.of(signerKey);
  }

  /** Returns the type of the payload, usually a multicodec. */
  public Bytes payloadType() {
    return payloadType;
  }

  /** Returns the signed payload. */
  public Bytes payload() {
    return payload;
  }

  /** Returns the signature over the domain, the payload type and the payload. */
  public Bytes signature() {
    return signature;
  }

  /** Returns the protobuf form. For a received envelope, these are exactly the received bytes. */
  public Bytes encoded() {
    return encoded;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof SignedEnvelope that
        && domain.equals(that.domain)
        && encoded.equals(that.encoded);
  }

  @Override
  public int hashCode() {
    return encoded.hashCode();
  }

  @Override
  public String toString() {
    return "SignedEnvelope(" + domain + ", " + signer() + ", " + payload.size() + " bytes)";
  }

  private static Bytes signedBytes(String domain, Bytes payloadType, Bytes payload) {
    return Bytes.join(
        Varint.delimited(Bytes.utf8(domain)),
        Varint.delimited(payloadType),
        Varint.delimited(payload));
  }
}
