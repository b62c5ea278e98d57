package io.kaiku.streams.internal.spi;

import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import java.time.Duration;

/**
 * The defaults and limits of a named subscription's consumer, for all interfaces that start one.
 */
public final class ConsumerDefaults {
  /** A failing event holds back its key until it succeeds or is skipped. */
  public static final int ATTEMPTS = Integer.MAX_VALUE;

  public static final long BACKOFF_MS = 1_000;
  public static final long TIMEOUT_MS = 30_000;

  /** The most calls at a time, events in a batch, and unacknowledged messages. */
  public static final int MAX_COUNT = 4_096;

  /** The longest timeout or delay. */
  public static final Duration MAX_DURATION = Duration.ofDays(1);

  /** The filter for the events without a subject. */
  public static final String NO_SUBJECT = SubjectFilter.NO_SUBJECT;

  private ConsumerDefaults() {}
}
