package io.kaiku.node.traffic;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The result of admission: a denial, or the limits of one substream, circuit or uplink. The service
 * ends when its bytes or its time are used up. The limits of the class of service apply in
 * addition. Immutable; one instance may be returned for many requests, and each then has the full
 * limits.
 *
 * <pre>{@code
 * Grant.unlimited().withRate(100_000).withBytes(1L << 30).withDuration(Duration.ofHours(1))
 * }</pre>
 */
public final class Grant {
  private static final Grant UNLIMITED = new Grant(null, 0, 0, null, "");

  private final @Nullable String denial;
  private final long rate;
  private final long bytes;
  private final @Nullable Duration duration;
  private final String label;

  private Grant(
      @Nullable String denial, long rate, long bytes, @Nullable Duration duration, String label) {
    this.denial = denial;
    this.rate = rate;
    this.bytes = bytes;
    this.duration = duration;
    this.label = label;
  }

  /** Returns a grant without limits. */
  public static Grant unlimited() {
    return UNLIMITED;
  }

  /**
   * Returns a denial.
   *
   * @param reason is sent to a device that requests an uplink. Circuits and substreams are refused
   *     with an error code only.
   */
  public static Grant denied(String reason) {
    return new Grant(Objects.requireNonNull(reason, "reason"), 0, 0, null, "");
  }

  /** Returns a copy that limits the rate, which must be positive. Faster traffic is delayed. */
  public Grant withRate(long bytesPerSecond) {
    return new Grant(denial, positive("rate", bytesPerSecond), bytes, duration, label);
  }

  /** Returns a copy that limits the number of bytes, which must be positive. */
  public Grant withBytes(long maxBytes) {
    return new Grant(denial, rate, positive("bytes", maxBytes), duration, label);
  }

  /** Returns a copy that limits the time, which must be positive. */
  public Grant withDuration(Duration maxDuration) {
    if (!maxDuration.isPositive()) {
      throw notPositive("duration", maxDuration);
    }
    return new Grant(denial, rate, bytes, maxDuration, label);
  }

  /**
   * Returns a copy with a text for the accounting hook, such as a customer number. It is not sent
   * to the remote peer.
   */
  public Grant withLabel(String text) {
    return new Grant(denial, rate, bytes, duration, Objects.requireNonNull(text, "text"));
  }

  /** Returns the reason if this is a denial, and otherwise empty. */
  public Optional<String> denial() {
    return Optional.ofNullable(denial);
  }

  /** Returns the limit in bytes per second, if there is one. */
  public OptionalLong rate() {
    return rate == 0 ? OptionalLong.empty() : OptionalLong.of(rate);
  }

  /** Returns the limit on the number of bytes, if there is one. */
  public OptionalLong bytes() {
    return bytes == 0 ? OptionalLong.empty() : OptionalLong.of(bytes);
  }

  /** Returns the limit on the time, if there is one. */
  public Optional<Duration> duration() {
    return Optional.ofNullable(duration);
  }

  /** Returns the label, which is empty by default. */
  public String label() {
    return label;
  }

  @Override
  public String toString() {
    return denial != null
        ? "Grant(denied: " + denial + ")"
        : "Grant(rate "
            + (rate == 0 ? "unlimited" : rate)
            + ", bytes "
            + (bytes == 0 ? "unlimited" : bytes)
            + ", duration "
            + (duration == null ? "unlimited" : duration)
            + ", label \""
            + label
            + "\")";
  }

  private static long positive(String limit, long value) {
    if (value <= 0) {
      throw notPositive(limit, value);
    }
    return value;
  }

  private static IllegalArgumentException notPositive(String limit, Object value) {
    return new IllegalArgumentException(
        "the "
            + limit
            + " of a grant must be positive, not "
            + value
            + "; use Grant.denied to refuse a request");
  }
}
