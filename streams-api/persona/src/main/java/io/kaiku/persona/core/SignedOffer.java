package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.persona.proto.OfferPayload;

/** An OFFER: a persona's public statement that it provides a service. */
public record SignedOffer(SignedCard card, String service, String terms, long issuedMs) {
  public static final int MAX_TERMS_BYTES = 1_024;

  /** The maximum size of an offer, and so of any message on a channel. */
  public static final int MAX_BYTES = 4_096;

  /** Takes the place of a sealed message's tag. */
  private static final Bytes PREFIX = Bytes.utf8("kaiku-offer/1.0\n");

  private static final String DOMAIN = "kaiku-persona-offer";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("/kaiku/offer/1");

  /** Returns whether a message claims to be an offer. */
  public static boolean isOffer(Bytes message) {
    return message.startsWith(PREFIX) && message.size() <= MAX_BYTES;
  }

  /** Checks the texts of an offer. */
  public static void check(String service, String terms) throws MalformedException {
    Labels.check("the service", service);
    Labels.checkText("the text of the terms", terms, MAX_TERMS_BYTES);
  }

  Bytes encode(Identity signer) {
    OfferPayload payload =
        OfferPayload.newBuilder()
            .setCard(ProtoBytes.toByteString(card.encoded()))
            .setService(service)
            .setTerms(terms)
            .setIssuedMs(issuedMs)
            .build();
    return PREFIX.concat(
        SignedEnvelope.seal(signer, DOMAIN, PAYLOAD_TYPE, ProtoBytes.encode(payload)).encoded());
  }

  /** Decodes a message for which {@link #isOffer} holds, and verifies both of its signatures. */
  static SignedOffer decode(Bytes message) throws MalformedException {
    SignedEnvelope envelope = SignedEnvelope.open(message.slice(PREFIX.size()), DOMAIN);
    OfferPayload payload =
        PersonaLimits.OFFER_PAYLOAD.parse(envelope.payload(), OfferPayload.parser());
    SignedCard card = SignedCard.decode(ProtoBytes.fromByteString(payload.getCard()));
    if (!envelope.payloadType().equals(PAYLOAD_TYPE)
        || !envelope.signerKey().equals(card.persona())) {
      throw new MalformedException("the offer was not signed by the persona of its card");
    }
    check(payload.getService(), payload.getTerms());
    return new SignedOffer(card, payload.getService(), payload.getTerms(), payload.getIssuedMs());
  }
}
