package io.kaiku.lab.faults;

import java.util.Locale;

/** A kind of traffic with guarantees of its own. */
public enum Traffic {
  NUMBERED,
  PLAIN,
  DURABLE,
  CALL,
  /** The queue group on the topic with numbered events. */
  GROUP,
  /** The named subscription whose consumers share the durable topic. */
  BILLING,
  /** The named subscription whose only consumer is restarted. */
  AUDIT,
  VISIT;

  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
