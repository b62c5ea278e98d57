package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * When the timer in a row of a table is due. Its header has a time of day in milliseconds, or a
 * plus sign and the delay after the keepers stored the row. A slash and the period may follow.
 *
 * @param periodMs 0 unless the timer is periodic
 */
public record DueTime(long atMs, long periodMs) {
  public static final String HEADER = "kaiku-due";

  private static final Pattern TEXT = Pattern.compile("(\\+?)([0-9]{1,15})(?:/([0-9]{1,15}))?");

  /** Returns the header of a timer that is due a time after it is stored. */
  public static String after(long delayMs, long periodMs) {
    return "+" + new DueTime(delayMs, periodMs);
  }

  /** Returns the due time of a row, or null if it is no timer. */
  public static @Nullable DueTime of(TableRow row, EventAttributes attributes) {
    Matcher parts = TEXT.matcher(attributes.headers().getOrDefault(HEADER, ""));
    if (!parts.matches() || TopicSpec.isTombstone(attributes, row.value())) {
      return null;
    }
    // The row's time is rounded down, and a timer must not be early.
    long baseMs = parts.group(1).isEmpty() ? 0 : row.timeMs() + 1;
    return new DueTime(
        baseMs + Long.parseLong(parts.group(2)),
        parts.group(3) == null ? 0 : Long.parseLong(parts.group(3)));
  }

  /** Returns the first repetition after a time, or null if it is not periodic. */
  public @Nullable DueTime nextAfter(long clockMs) {
    return periodMs == 0
        ? null
        : new DueTime(atMs + (Math.max(0, clockMs - atMs) / periodMs + 1) * periodMs, periodMs);
  }

  /** Returns its header. */
  @Override
  public String toString() {
    return periodMs == 0 ? Long.toString(atMs) : atMs + "/" + periodMs;
  }
}
