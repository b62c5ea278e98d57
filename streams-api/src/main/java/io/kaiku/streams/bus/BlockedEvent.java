package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.proto.Wire;
import java.time.Instant;
import java.util.HexFormat;
import java.util.Optional;

/**
 * An event that has failed, and that later events of its key wait for. Its key and its error are
 * empty for a peer that may not read the topic. Immutable.
 *
 * @see EventLog#skip
 */
public final class BlockedEvent {
  private final EventRef place;
  private final Wire.FailedEvent failure;
  private final long member;

  BlockedEvent(String topic, Wire.BlockedReport blocked) {
    this.failure = blocked.getFailure();
    this.place = SubscriptionDetails.eventOf(topic, failure);
    this.member = blocked.getMember();
  }

  /**
   * Returns the ID of the event for {@link EventLog#skip}. The ID is its {@link #offset}, or if it
   * has none, its {@link Message#from}, {@link Message#epoch} and {@link Message#sequence},
   * separated by slashes. On Kafka, the first of these is {@code kafka}.
   */
  public String id() {
    return offset() == 0 ? place().toString() : Long.toString(offset());
  }

  /** Returns its {@link Message#offset}. */
  public long offset() {
    return place().offset();
  }

  EventRef place() {
    return place;
  }

  /** Returns up to 256 bytes of its key. */
  public String key() {
    return failure.getKey();
  }

  /** Returns its timestamp, from which a replay finds it. */
  public Instant publishedAt() {
    return Instant.ofEpochMilli(failure.getTimeMs());
  }

  /** Returns the number of its failed attempts. */
  public int attempts() {
    return failure.getAttempts();
  }

  /** Returns up to 512 bytes of the cause of its latest failure. */
  public String error() {
    return failure.getError();
  }

  /** Returns when it has first failed. */
  public Instant since() {
    return Instant.ofEpochMilli(failure.getSinceMs());
  }

  /**
   * Returns the earliest time of its next attempt, or nothing if it only waits until its dead
   * letter is stored.
   */
  public Optional<Instant> nextAttempt() {
    return failure.getGivenUp()
        ? Optional.empty()
        : Optional.of(Instant.ofEpochMilli(Math.max(failure.getSinceMs(), failure.getDueMs())));
  }

  /**
   * Returns the {@linkplain ConsumerStatus#id consumer} that holds the lease of its key, if one
   * does.
   */
  public Optional<String> consumer() {
    return member == 0 ? Optional.empty() : Optional.of(HexFormat.of().toHexDigits(member));
  }

  @Override
  public String toString() {
    return id() + " (key " + key() + ", " + attempts() + " attempts: " + error() + ")";
  }
}
