package io.kaiku.durable.core.keeper;

/** A timer of one topic's keeper, or of the group. */
public record KeeperTimer(String topic, Kind kind) {
  /** What the timer starts. */
  public enum Kind {
    TICK,
    SYNC,
    /** Checks whether a sync in the background has ended. */
    POLL
  }
}
