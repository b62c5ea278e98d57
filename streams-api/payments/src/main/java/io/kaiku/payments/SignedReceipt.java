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
    List<String> words = List.of(text.strip().split("\\s+"));
    try {
      if (words.size() != 3) {
        throw new MalformedException(
            "it does not consist of an amount, a currency and a signed part");
      }
      SignedReceipt receipt = open(Bytes.wrap(Base64.getUrlDecoder().decode(words.getLast())));
      if (!words
          .subList(0, 2)
          .equals(List.of(Long.toString(receipt.amount()), receipt.currency()))) {
        throw new MalformedException(
            "its buyer has signed for " + receipt.amount() + " " + receipt.currency());
      }
      return receipt;
    } catch (MalformedException | IllegalArgumentException e) {
      throw new IllegalArgumentException("the receipt is invalid: " + Causes.describe(e), e);
    }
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
