package io.kaiku.lab.bench.durable;

import java.util.Locale;

/** The systems that the benchmark can measure. */
public enum DurableSystem {
  KAIKU,
  NATS,
  KAFKA;

  /** Returns the name in options and results. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  public boolean isKaiku() {
    return this == KAIKU;
  }
}
