package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.services.proto.Wire;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A request or response of the {@link ServiceDirectory}.
 *
 * @param lookup the protocol ID whose offers the response should have; empty for none
 * @param checksum the {@link OfferTable#checksum} of a responder; null in requests
 * @param topicsChecksum its {@link OfferTable#topicsChecksum}; also null in releases up to 1.1
 * @param recipients the {@linkplain #tagOf tags} of neighbours to which the sender pushes its own
 *     offer itself; empty unless the message has that offer
 * @param joining whether the responder has not yet received the offers of its seeds
 */
public record DirectoryMessage(
    List<LeasedOffer> offers,
    String lookup,
    @Nullable Long checksum,
    @Nullable Long topicsChecksum,
    List<Long> recipients,
    boolean joining) {
  /** The size limit of a message. */
  public static final int MAX_BYTES = 256 << 10;

  static final int MAX_OFFERS = 512;

  /** Releases up to 1.1 accept 4 KiB of unknown fields. */
  static final int MAX_RECIPIENTS = 256;

  /** A signed offer, and the time until it expires. */
  public record LeasedOffer(Bytes envelope, long remainingMs) {}

  /** Creates a message without recipients. */
  public DirectoryMessage(
      List<LeasedOffer> offers,
      String lookup,
      @Nullable Long checksum,
      @Nullable Long topicsChecksum) {
    this(offers, lookup, checksum, topicsChecksum, List.of(), false);
  }

  /** Returns the last eight bytes of a PeerId, which belong to its key or to the hash of that. */
  static long tagOf(PeerId peer) {
    Bytes id = peer.bytes();
    return id.size() < Long.BYTES ? 0 : id.beLong(id.size() - Long.BYTES);
  }

  /** Returns the protobuf encoding. */
  public Bytes encode() {
    var message =
        Wire.Sync.newBuilder().setLookup(lookup).addAllRecipients(recipients).setJoining(joining);
    if (checksum != null) {
      message.setChecksum(checksum);
    }
    if (topicsChecksum != null) {
      message.setTopicsChecksum(topicsChecksum);
    }
    for (LeasedOffer offer : offers) {
      message.addOffers(
          Wire.AgedOffer.newBuilder()
              .setEnvelope(ProtoBytes.toByteString(offer.envelope))
              .setAgeMs((int) Math.max(0, Leases.SHORT_MS - offer.remainingMs))
              .setExtensionMs((int) Math.max(0, offer.remainingMs - Leases.SHORT_MS)));
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message without verifying its offers. */
  public static DirectoryMessage decode(Bytes encoded) throws MalformedException {
    Wire.Sync message = ServiceWireLimits.SYNC.parse(encoded, Wire.Sync.parser());
    return new DirectoryMessage(
        message.getOffersList().stream()
            .map(
                offer ->
                    new LeasedOffer(
                        ProtoBytes.fromByteString(offer.getEnvelope()), remainingMs(offer)))
            .toList(),
        message.getLookup(),
        message.hasChecksum() ? message.getChecksum() : null,
        message.hasTopicsChecksum() ? message.getTopicsChecksum() : null,
        List.copyOf(message.getRecipientsList()),
        message.getJoining());
  }

  private static long remainingMs(Wire.AgedOffer offer) {
    long ageMs = Integer.toUnsignedLong(offer.getAgeMs());
    long extensionMs = Integer.toUnsignedLong(offer.getExtensionMs());
    return Math.clamp(Leases.SHORT_MS - ageMs + extensionMs, 0, Leases.MAX_MS);
  }
}
