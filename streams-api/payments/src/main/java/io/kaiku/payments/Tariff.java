package io.kaiku.payments;

import io.kaiku.payments.core.Terms;

/** A price for the units of some {@link Goods}, which are bytes or address checks. Immutable. */
public final class Tariff {

  final String currency;
  final long price;
  final long perUnits;

  /** The step, or 0 for that of the goods. */
  final long step;

  private Tariff(String currency, long price, long perUnits, long step) {
    this.currency = currency;
    this.price = price;
    this.perUnits = perUnits;
    this.step = step;
  }

  /**
   * Returns the tariff at which {@code perUnits} units cost {@code price}. The amount of each
   * substream is rounded up to a whole number, so choose a small currency.
   *
   * @param currency a name on which the peers agree, such as {@code micro-eur}
   * @throws IllegalArgumentException if a number is not positive, or the name is not 1 to 32
   *     letters, digits, dots, hyphens or underscores
   */
  public static Tariff of(long price, String currency, long perUnits) {
    Terms.checkPrice(currency, price, perUnits);
    return new Tariff(currency, price, perUnits, 0);
  }

  /**
   * Returns a copy with the most units that a buyer gets without a receipt. The default is 64 MiB,
   * or 16 address checks. A buyer receives at most one step in each round trip.
   */
  public Tariff withStep(long units) {
    if (units < 1) {
      throw new IllegalArgumentException("a step must be positive, not " + units);
    }
    return new Tariff(currency, price, perUnits, units);
  }

  @Override
  public String toString() {
    return price + " " + currency + " for " + perUnits + " units";
  }
}
