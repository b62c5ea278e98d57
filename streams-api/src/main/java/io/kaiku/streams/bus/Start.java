package io.kaiku.streams.bus;

import io.kaiku.durable.core.client.SubscriptionChange;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Where a subscription or a replay begins. Immutable. */
public final class Start {
  private static final Start BEGINNING = new Start(SubscriptionChange.BEGINNING);
  private static final Start NOW = new Start(SubscriptionChange.NOW);

  final long timeMs;

  private Start(long timeMs) {
    this.timeMs = timeMs;
  }

  /** Returns the start before the oldest event that is kept. */
  public static Start beginning() {
    return BEGINNING;
  }

  /** Returns the start after the events that the keepers have when it is applied. */
  public static Start now() {
    return NOW;
  }

  /**
   * Returns the start before the events that were published at or after a time, by the keepers'
   * clocks. It includes older events if the keeper cannot tell their age.
   */
  public static Start at(Instant time) {
    if (time.isBefore(Instant.EPOCH)) {
      return BEGINNING;
    }
    return time.isBefore(Instant.ofEpochMilli(NOW.timeMs)) ? new Start(time.toEpochMilli()) : NOW;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Start that && timeMs == that.timeMs;
  }

  @Override
  public int hashCode() {
    return Long.hashCode(timeMs);
  }

  @Override
  public String toString() {
    if (equals(BEGINNING)) {
      return "beginning";
    }
    return equals(NOW) ? "now" : Instant.ofEpochMilli(timeMs).toString();
  }
}
