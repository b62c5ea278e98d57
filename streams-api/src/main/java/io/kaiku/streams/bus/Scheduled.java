package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.DueTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * A timer of {@link Timers}. Immutable.
 *
 * @param <T> the value type
 */
public final class Scheduled<T> {
  private final Row<T> row;
  private final DueTime due;
  private final int attempt;

  Scheduled(Row<T> row, DueTime due, int attempt) {
    this.row = row;
    this.due = due;
    this.attempt = attempt;
  }

  /** Returns the ID under which it was scheduled. */
  public String id() {
    return row.key();
  }

  /**
   * Decodes the value.
   *
   * @throws io.kaiku.streams.KaikuException.CodecFailed if the codec cannot read it
   */
  public T value() {
    return row.value();
  }

  /**
   * Returns when it is due, by the keepers' clock. All attempts of one firing have the same time.
   */
  public Instant dueAt() {
    return Instant.ofEpochMilli(due.atMs());
  }

  /** Returns the period, if it is periodic. */
  public Optional<Duration> period() {
    return Optional.of(Duration.ofMillis(due.periodMs())).filter(Duration::isPositive);
  }

  /**
   * Returns the number of a handler's attempt in this process, from 1. Outside a handler it is 0.
   */
  public int attempt() {
    return attempt;
  }

  /** Returns the row that stores it. */
  public Row<T> row() {
    return row;
  }

  /** Returns the ID and the due time, but not the value, which may be secret. */
  @Override
  public String toString() {
    return "Scheduled(" + id() + ", " + dueAt() + ")";
  }
}
