package io.kaiku.durable.core.rpc;

/**
 * The rules by which keepers remove the events of an ordered topic before they expire.
 *
 * @param maxEvents the most events that the topic has, or 0 for any number. At that number, it
 *     {@linkplain Manifest.Retention#discardsOldest discards the oldest} or refuses new ones.
 */
public record Trimming(Policy policy, long maxEvents) {
  public static final Trimming NONE = new Trimming(Policy.LIMITS, 0);

  /** What subscriptions remove. The names of the constants are stored. */
  public enum Policy {
    /** Nothing. */
    LIMITS,
    /** An event is removed once no subscription needs it, which can be on its arrival. */
    INTEREST,
    /** An event is removed once a subscription has handled it, and no other needs it. */
    WORK_QUEUE
  }

  /** Checks the limit. */
  public Trimming {
    if (maxEvents < 0) {
      throw new IllegalArgumentException("the number of events must not be negative");
    }
  }

  public boolean removesFinished() {
    return policy != Policy.LIMITS;
  }

  public boolean isWorkQueue() {
    return policy == Policy.WORK_QUEUE;
  }
}
