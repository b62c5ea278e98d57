package io.kaiku.discovery.pex.core;

import com.google.protobuf.ByteString;
import io.kaiku.discovery.pex.proto.Card;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.kernel.text.Printable;
import java.nio.charset.StandardCharsets;

/**
 * A peer's network name and data centre label. The peer signs it into an envelope (libp2p RFC
 * 0002), and the wire format calls it a card.
 *
 * @param seq the sequence number, compared as unsigned; the greater one wins
 * @param network the network name, at most {@value #MAX_LABEL_BYTES} bytes of UTF-8; may be empty
 * @param dataCentre the data centre label, at most {@value #MAX_LABEL_BYTES} bytes of UTF-8; may be
 *     empty
 */
public record PeerMetadata(PeerId peerId, long seq, String network, String dataCentre) {
  /** The maximum size of a label in UTF-8. */
  public static final int MAX_LABEL_BYTES = 64;

  private static final String DOMAIN = "kaiku-peer-card";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("kaiku/card");

  public PeerMetadata {
    requireLabel("network", network);
    requireLabel("data centre", dataCentre);
  }

  /** Returns whether the network names are equal. An empty name matches every network. */
  public boolean sharesNetwork(PeerMetadata other) {
    return network.isEmpty() || other.network.isEmpty() || network.equals(other.network);
  }

  /** Signs the metadata and returns the encoded envelope. */
  public Bytes seal(Identity identity) {
    var payload =
        Card.newBuilder()
            .setPeerId(ProtoBytes.toByteString(peerId.bytes()))
            .setSeq(seq)
            .setNetwork(ByteString.copyFromUtf8(network))
            .setDataCentre(ByteString.copyFromUtf8(dataCentre))
            .build();
    return SignedEnvelope.seal(identity, DOMAIN, PAYLOAD_TYPE, ProtoBytes.encode(payload))
        .encoded();
  }

  /**
   * Verifies and decodes an envelope.
   *
   * @throws MalformedException if the envelope has another type or a wrong signature, a label is
   *     invalid, or the signer is not the peer that the metadata describes
   */
  public static PeerMetadata open(Bytes envelope) throws MalformedException {
    var opened = SignedEnvelope.open(envelope, DOMAIN);
    if (!opened.payloadType().equals(PAYLOAD_TYPE)) {
      throw new MalformedException("the envelope does not contain peer metadata");
    }
    var metadata = PexLimits.CARD.parse(opened.payload(), Card.parser());
    var peerId = PeerId.fromBytes(ProtoBytes.fromByteString(metadata.getPeerId()));
    if (!peerId.matches(opened.signerKey())) {
      throw new MalformedException("the metadata of " + peerId + " is signed by another key");
    }
    return new PeerMetadata(
        peerId,
        metadata.getSeq(),
        label("network", metadata.getNetwork()),
        label("data centre", metadata.getDataCentre()));
  }

  /**
   * Validates a configured label.
   *
   * @param setting the setting's key, for the error message
   * @throws IllegalArgumentException if the label is too long or has control characters
   */
  public static void requireLabel(String setting, String label) {
    if (!isLabel(label)) {
      throw new IllegalArgumentException(
          setting
              + " must have at most "
              + MAX_LABEL_BYTES
              + " bytes of UTF-8 and no control characters");
    }
  }

  private static String label(String field, ByteString encoded) throws MalformedException {
    if (!encoded.isValidUtf8() || !isLabel(encoded.toStringUtf8())) {
      throw new MalformedException(
          "the "
              + field
              + " in peer metadata must be at most "
              + MAX_LABEL_BYTES
              + " bytes of UTF-8 without control characters");
    }
    return encoded.toStringUtf8();
  }

  private static boolean isLabel(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length <= MAX_LABEL_BYTES
        && !Printable.hasControls(text);
  }
}
