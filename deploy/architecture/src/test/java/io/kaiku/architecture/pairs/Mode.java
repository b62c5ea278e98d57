package io.kaiku.architecture.pairs;

import java.util.Locale;

/** A delivery mode. */
enum Mode {
  LIVE,
  GROUP,
  DURABLE,
  REQUEST;

  /** Returns its topic or subject towards the hub, or from the hub. */
  String topic(boolean isUp) {
    return name().toLowerCase(Locale.ROOT) + (isUp ? "-up" : "-down");
  }
}
