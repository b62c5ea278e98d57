package io.kaiku.lab.bench.durable;

import java.util.Locale;

/** The systems that the benchmark can measure. */
public enum DurableSystem {
  /** Kaiku with one order for each topic. */
  KAIKU,
  /** Kaiku with one order for each publisher. */
  KAIKU_PUBLISHER,
  NATS,
  KAFKA;

  /** Returns the name in options and results. */
  public String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  public boolean isKaiku() {
    return this == KAIKU || this == KAIKU_PUBLISHER;
  }
}
