package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.proto.NoiseExtensionsMessage;
import io.kaiku.wire.proto.NoisePayloadMessage;
import java.util.List;

/**
 * The payload of the second and third handshake messages: the sender's identity key, its signature
 * over the Noise static key, the offered muxers and the network name (libp2p specs: noise, "The
 * libp2p Handshake Payload"; connections, "inlined-muxer-negotiation").
 *
 * @param identityKey the protobuf form of the public key, exactly as it was sent
 * @param muxers the muxer IDs in order of preference; empty if the sender does not use early muxer
 *     negotiation
 * @param network the network name, or empty if the sender has none
 * @param certificateHashes the multihashes of a WebTransport server's certificates
 */
record NoisePayload(
    Bytes identityKey,
    Bytes signature,
    List<String> muxers,
    String network,
    List<Bytes> certificateHashes) {
  private static final Bytes SIGNED_PREFIX = Bytes.utf8("noise-libp2p-static-key:");
  static final int MAX_BYTES = 12 * 1024;

  /** The size of a handshake message that carries the largest allowed payload. */
  static final int MAX_MESSAGE = MAX_BYTES + 2 * DhKeyPair.SIZE + 2 * ChaChaPoly.TAG_SIZE;

  /** Creates a payload in which the identity key signs the static key. */
  static NoisePayload create(Identity identity, String network, Bytes staticKey) {
    return new NoisePayload(
        identity.publicKey().encoded(),
        identity.sign(signedBytes(staticKey)),
        List.of(),
        network,
        List.of());
  }

  static NoisePayload decode(Bytes encoded) throws WireException {
    try {
      NoisePayloadMessage message =
          NoiseLimits.NOISE_PAYLOAD_MESSAGE.parse(encoded, NoisePayloadMessage.parser());
      return new NoisePayload(
          ProtoBytes.fromByteString(message.getIdentityKey()),
          ProtoBytes.fromByteString(message.getIdentitySig()),
          List.copyOf(message.getExtensions().getStreamMuxersList()),
          message.getExtensions().getKaikuNetwork(),
          message.getExtensions().getWebtransportCerthashesList().stream()
              .map(ProtoBytes::fromByteString)
              .toList());
    } catch (MalformedException e) {
      throw new WireException(Fault.MALFORMED_HANDSHAKE, "noise: " + e.getMessage());
    }
  }

  NoisePayload withMuxers(List<String> offered) {
    return new NoisePayload(identityKey, signature, offered, network, certificateHashes);
  }

  NoisePayload withCertificateHashes(List<Bytes> hashes) {
    return new NoisePayload(identityKey, signature, muxers, network, hashes);
  }

  Bytes encode() {
    NoisePayloadMessage.Builder message =
        NoisePayloadMessage.newBuilder()
            .setIdentityKey(ProtoBytes.toByteString(identityKey))
            .setIdentitySig(ProtoBytes.toByteString(signature));
    NoiseExtensionsMessage.Builder extensions =
        NoiseExtensionsMessage.newBuilder().addAllStreamMuxers(muxers);
    if (!network.isEmpty()) {
      extensions.setKaikuNetwork(network);
    }
    certificateHashes.forEach(
        hash -> extensions.addWebtransportCerthashes(ProtoBytes.toByteString(hash)));
    if (!muxers.isEmpty() || !network.isEmpty() || !certificateHashes.isEmpty()) {
      message.setExtensions(extensions);
    }
    return ProtoBytes.encode(message.build());
  }

  /** Verifies the signature over the static key and returns the identity key. */
  PublicKey verify(Bytes staticKey) throws WireException {
    PublicKey key;
    try {
      key = PublicKey.decode(identityKey);
    } catch (MalformedException e) {
      throw new WireException(Fault.BAD_IDENTITY, "noise: identity key: " + e.getMessage());
    }
    if (!key.verify(signedBytes(staticKey), signature)) {
      throw new WireException(
          Fault.BAD_IDENTITY, "noise: the identity key did not sign the static key");
    }
    return key;
  }

  private static Bytes signedBytes(Bytes staticKey) {
    return SIGNED_PREFIX.concat(staticKey);
  }
}
