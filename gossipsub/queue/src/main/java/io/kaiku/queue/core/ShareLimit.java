package io.kaiku.queue.core;

/**
 * The limit on the events that arrive for one member's share of a queue group.
 *
 * @param events the maximum number of events that wait for their first call
 * @param bytes the maximum memory of all unfinished events
 */
public record ShareLimit(WhenFull whenFull, int events, long bytes) {
  static final ShareLimit NONE = new ShareLimit(WhenFull.SPILL, Integer.MAX_VALUE, Long.MAX_VALUE);

  /** What happens to an event beyond the limit. */
  public enum WhenFull {
    /** It waits in the backlog. */
    SPILL,
    DROP_OLDEST,
    DROP_NEWEST,
    /** The member takes neither it nor any later event. */
    FAIL
  }
}
