package io.kaiku.lab.faults;

import java.util.Locale;

/** A kind of traffic with guarantees of its own. */
public enum Traffic {
  NUMBERED,
  PLAIN,
  /** Events on a topic that only a queue group consumes. */
  JOB,
  DURABLE,
  CALL,
  /** Lines that another site echoes on a substream. */
  SUBSTREAM,
  DATAGRAM,
  /** The reports that an overlay monitor receives. */
  OVERLAY,
  /** Calls of an entity, which counts them in a table. */
  ENTITY,
  TIMER,
  /** The queue group on the topic with numbered events. */
  GROUP,
  /** The named subscription whose consumers share the durable topic. */
  BILLING,
  /** The named subscription whose only consumer is restarted. */
  AUDIT,
  /** The work of a leader. */
  LEADER,
  /** The writes of entities. */
  TABLE,
  VISIT;

  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns whether the result of sending tells that an item is stored or handled. */
  boolean isAcknowledged() {
    return this == DURABLE || this == CALL || this == ENTITY || this == TIMER;
  }
}
