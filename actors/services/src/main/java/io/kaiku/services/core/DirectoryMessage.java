package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.services.proto.Wire;
import java.util.List;

/**
 * A request or response of the {@link ServiceDirectory}.
 *
 * @param lookup the protocol ID whose offers the response should have; empty for none
 */
public record DirectoryMessage(List<AgedOffer> offers, String lookup) {
  /** The size limit of a message. */
  public static final int MAX_BYTES = 256 << 10;

  static final int MAX_OFFERS = 512;
  static final DirectoryMessage EMPTY = new DirectoryMessage(List.of(), "");

  private static final ProtoLimits LIMITS =
      ProtoLimits.message("Sync")
          .maxBytes(MAX_BYTES)
          .maxFields(4 * MAX_OFFERS)
          .repeated(
              1,
              MAX_OFFERS,
              ProtoLimits.message("AgedOffer")
                  .maxBytes(Offer.MAX_BYTES + 16)
                  .bytes(1, Offer.MAX_BYTES)
                  .scalar(2)
                  .build())
          .bytes(2, Offer.MAX_PROTOCOL_BYTES)
          .build();

  /** A signed offer, and how long ago it was signed. */
  public record AgedOffer(Bytes envelope, long ageMs) {}

  /** Returns the protobuf encoding. */
  public Bytes encode() {
    var message = Wire.Sync.newBuilder().setLookup(lookup);
    for (AgedOffer offer : offers) {
      message.addOffers(
          Wire.AgedOffer.newBuilder()
              .setEnvelope(ProtoBytes.toByteString(offer.envelope))
              .setAgeMs((int) offer.ageMs));
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message without verifying its offers. */
  public static DirectoryMessage decode(Bytes encoded) throws MalformedException {
    Wire.Sync message = LIMITS.parse(encoded, Wire.Sync.parser());
    return new DirectoryMessage(
        message.getOffersList().stream()
            .map(
                offer ->
                    new AgedOffer(
                        ProtoBytes.fromByteString(offer.getEnvelope()),
                        Integer.toUnsignedLong(offer.getAgeMs())))
            .toList(),
        message.getLookup());
  }
}
