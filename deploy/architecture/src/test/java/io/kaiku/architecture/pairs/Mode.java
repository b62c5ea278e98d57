package io.kaiku.architecture.pairs;

import java.util.Locale;

/** A delivery mode. */
enum Mode {
  LIVE,
  GROUP,
  DURABLE,
  REPLICATED,
  REQUEST;

  boolean isStored() {
    return this == DURABLE || this == REPLICATED;
  }

  /** Returns its topic or subject towards the hub, or from the hub. */
  String topic(boolean isUp) {
    return name().toLowerCase(Locale.ROOT) + (isUp ? "-up" : "-down");
  }
}
