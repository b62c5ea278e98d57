package io.kaiku.streams.bus;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.streams.KaikuException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Where a subscription or a replay begins. Immutable. */
public final class Start {
  private static final Start BEGINNING = atMillis(SubscriptionChange.BEGINNING);
  private static final Start NOW = atMillis(SubscriptionChange.NOW);

  final StartPoint point;

  private Start(StartPoint point) {
    this.point = point;
  }

  private static Start atMillis(long timeMs) {
    return new Start(StartPoint.atTime(timeMs));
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
    return time.isBefore(Instant.ofEpochMilli(SubscriptionChange.NOW))
        ? atMillis(time.toEpochMilli())
        : NOW;
  }

  /**
   * Returns the start before the event with an {@linkplain Message#offset offset}. It can be at
   * most one more than the topic's last offset. The keepers refuse a higher one, and any offset in
   * a topic that has publisher order.
   *
   * @throws KaikuException.Misconfigured if the offset is less than 1
   */
  public static Start atOffset(long offset) {
    if (offset < 1) {
      throw new KaikuException.Misconfigured(
          "offset",
          "the offset is " + offset + ", but offsets begin at 1",
          "start at the beginning or at a time if the event has no offset");
    }
    return new Start(StartPoint.atOffset(offset));
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Start that && point.equals(that.point);
  }

  @Override
  public int hashCode() {
    return point.hashCode();
  }

  @Override
  public String toString() {
    if (point.offset() > 0) {
      return "offset " + point.offset();
    }
    if (equals(BEGINNING)) {
      return "beginning";
    }
    return equals(NOW) ? "now" : Instant.ofEpochMilli(point.timeMs()).toString();
  }
}
