package io.kaiku.payments;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.payments.core.Terms;
import java.util.Base64;
import java.util.List;

/**
 * A buyer's signed statement of what it has got on one substream so far. Receipts are cumulative:
 * of those with the same {@link #sale}, only the one with the most {@link #units} counts. An
 * instance always has a valid signature. Immutable.
 */
public final class SignedReceipt {

  private static final String DOMAIN = "kaiku-receipt";

  final Terms terms;
  final SignedEnvelope envelope;

  private SignedReceipt(Terms terms, SignedEnvelope envelope) {
    this.terms = terms;
    this.envelope = envelope;
  }

  static SignedReceipt sign(Identity buyer, Terms terms) {
    return new SignedReceipt(
        terms, SignedEnvelope.seal(buyer, DOMAIN, Bytes.EMPTY, terms.encode()));
  }

  static SignedReceipt open(Bytes encoded) throws MalformedException {
    SignedEnvelope envelope = SignedEnvelope.open(encoded, DOMAIN);
    return new SignedReceipt(Terms.decode(envelope.payload()), envelope);
  }

  /**
   * Verifies the result of {@link #toString}.
   *
   * @throws IllegalArgumentException with the reason if it is not a valid receipt
   */
  public static SignedReceipt parse(String text) {
    try {
      return open(envelopeOf(text));
    } catch (MalformedException | IllegalArgumentException e) {
      throw new IllegalArgumentException("the receipt is invalid: " + Causes.describe(e), e);
    }
  }

  /**
   * Returns the terms of a line that this peer has written, without the cost of verifying its
   * signature.
   */
  static Terms termsOf(String text) throws MalformedException {
    return Terms.decode(SignedEnvelope.payloadOf(envelopeOf(text)));
  }

  /**
   * Returns the signed part of a line, if the amount and the currency before it are those in that
   * part.
   */
  private static Bytes envelopeOf(String text) throws MalformedException {
    List<String> words = List.of(text.strip().split("\\s+"));
    if (words.size() != 3) {
      throw new MalformedException(
          "it does not consist of an amount, a currency and a signed part");
    }
    Bytes envelope = Bytes.wrap(Base64.getUrlDecoder().decode(words.getLast()));
    Terms terms = Terms.decode(SignedEnvelope.payloadOf(envelope));
    long amount = terms.amountOf(terms.units());
    if (!words.subList(0, 2).equals(List.of(Long.toString(amount), terms.currency()))) {
      throw new MalformedException("its signed part is for " + amount + " " + terms.currency());
    }
    return envelope;
  }

  /**
   * Returns what names the sale among those of all peers: the seller, the buyer and a random ID,
   * with slashes between them.
   */
  public String sale() {
    return seller() + "/" + buyer() + "/" + terms.id().hex();
  }

  /** Returns the peer that has signed. */
  public PeerId buyer() {
    return envelope.signer();
  }

  /** Returns the peer that has delivered. */
  public PeerId seller() {
    return terms.seller();
  }

  /** Returns the protocol ID of the substream. */
  public String protocol() {
    return terms.protocol();
  }

  /** Returns the bytes or address checks since the start of the substream. */
  public long units() {
    return terms.units();
  }

  /** Returns what the buyer owes for all those units. */
  public long amount() {
    return terms.amountOf(terms.units());
  }

  /** Returns the currency of the amount. */
  public String currency() {
    return terms.currency();
  }

  /** Returns the later of two receipts of one sale. */
  public SignedReceipt max(SignedReceipt other) {
    return other.units() > units() ? other : this;
  }

  /** Returns the line that is stored: the amount, the currency, and the signed part in Base64. */
  @Override
  public String toString() {
    return amount()
        + " "
        + currency()
        + " "
        + Base64.getUrlEncoder().withoutPadding().encodeToString(envelope.encoded().toArray());
  }
}
