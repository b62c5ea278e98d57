package io.kaiku.payments.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.payments.proto.TermsMessage;
import java.math.BigInteger;
import java.util.regex.Pattern;

/**
 * The terms of the sale of one substream, and how much of it a receipt acknowledges.
 *
 * @param id chosen at random by the seller, so that no receipt is valid for another sale
 * @param price the amount for {@code perUnits} units
 * @param step the most units that the seller delivers without a receipt
 * @param units the bytes or checks since the start of the sale, which are 0 in an offer
 */
public record Terms(
    Bytes id,
    PeerId seller,
    String protocol,
    String currency,
    long price,
    long perUnits,
    long step,
    long units) {

  public static final int ID_BYTES = 16;
  public static final int MAX_BYTES = 2_048;

  private static final Pattern CURRENCY = Pattern.compile("[A-Za-z0-9._-]{1,32}");
  private static final Pattern PROTOCOL = Pattern.compile("[!-~]{1,1024}");

  /** Checks the values. */
  public Terms {
    checkPrice(currency, price, perUnits);
    checkProtocol(protocol);
    if (id.size() != ID_BYTES || step < 1 || units < 0) {
      throw new IllegalArgumentException("the ID, the step or the number of units is invalid");
    }
  }

  /** Throws {@link IllegalArgumentException} for an invalid price. */
  public static void checkPrice(String currency, long price, long perUnits) {
    if (!CURRENCY.matcher(currency).matches()) {
      throw new IllegalArgumentException(
          "a currency must have 1 to 32 letters, digits, dots, hyphens or underscores");
    } else if (price < 1 || perUnits < 1) {
      throw new IllegalArgumentException("a price and its number of units must be positive");
    }
  }

  /** Throws {@link IllegalArgumentException} for an invalid protocol ID. */
  public static void checkProtocol(String protocol) {
    if (!PROTOCOL.matcher(protocol).matches()) {
      throw new IllegalArgumentException(
          "a protocol ID must have 1 to 1,024 printable ASCII characters");
    }
  }

  public Terms withUnits(long total) {
    return new Terms(id, seller, protocol, currency, price, perUnits, step, total);
  }

  /** Returns the price of some units, rounded up, and at most {@link Long#MAX_VALUE}. */
  public long amountOf(long total) {
    BigInteger per = BigInteger.valueOf(perUnits);
    return BigInteger.valueOf(total)
        .multiply(BigInteger.valueOf(price))
        .add(per)
        .subtract(BigInteger.ONE)
        .divide(per)
        .min(BigInteger.valueOf(Long.MAX_VALUE))
        .longValue();
  }

  /** Returns whether a unit costs more than at another price. */
  public boolean costsMoreThan(long otherPrice, long otherPerUnits) {
    return BigInteger.valueOf(price)
            .multiply(BigInteger.valueOf(otherPerUnits))
            .compareTo(BigInteger.valueOf(otherPrice).multiply(BigInteger.valueOf(perUnits)))
        > 0;
  }

  public Bytes encode() {
    return ProtoBytes.encode(
        TermsMessage.newBuilder()
            .setId(ProtoBytes.toByteString(id))
            .setSeller(ProtoBytes.toByteString(seller.bytes()))
            .setProtocol(protocol)
            .setCurrency(currency)
            .setPrice(price)
            .setPerUnits(perUnits)
            .setStep(step)
            .setUnits(units)
            .build());
  }

  public static Terms decode(Bytes encoded) throws MalformedException {
    TermsMessage wire = PaymentLimits.TERMS_MESSAGE.parse(encoded, TermsMessage.parser());
    try {
      return new Terms(
          ProtoBytes.fromByteString(wire.getId()),
          PeerId.fromBytes(ProtoBytes.fromByteString(wire.getSeller())),
          wire.getProtocol(),
          wire.getCurrency(),
          wire.getPrice(),
          wire.getPerUnits(),
          wire.getStep(),
          wire.getUnits());
    } catch (IllegalArgumentException e) {
      throw new MalformedException("the terms are invalid: " + Causes.describe(e), e);
    }
  }
}
