package io.kaiku.lab.bench.bus;

import java.util.Locale;

/** The systems that the benchmark can measure. */
public enum BusSystem {
  KAIKU,
  NATS,
  PEKKO,
  ZENOH;

  /** Returns the name in options and results. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
