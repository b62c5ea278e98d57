package io.kaiku.architecture.pairs;

import java.util.Locale;

/** A delivery mode, or another feature that carries a value from one service to another. */
enum Mode {
  LIVE,
  GROUP,
  DURABLE,
  REPLICATED,
  REQUEST,
  TABLE,
  ENTITY,
  TIMER;

  boolean isStored() {
    return this == DURABLE || this == REPLICATED;
  }

  boolean isCall() {
    return this == REQUEST || this == ENTITY;
  }

  /** Returns its topic or subject towards the hub, or from the hub. */
  String topic(boolean isUp) {
    return name().toLowerCase(Locale.ROOT) + (isUp ? "-up" : "-down");
  }
}
