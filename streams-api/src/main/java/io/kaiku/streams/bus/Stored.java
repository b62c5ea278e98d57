package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The result of publishing to a {@link DurableTopic}: the event, and all before it in its stream,
 * are synced on enough keepers. Immutable.
 */
public final class Stored {
  private final Bytes epoch;
  private final long sequence;
  private final long timeMs;
  private final long offset;
  private final boolean duplicate;
  private final int index;
  private final @Nullable EventVersion firstVersion;

  Stored(StreamId stream, int index, Receipt receipt) {
    this.epoch = stream.epoch();
    this.sequence = receipt.first() + index;
    this.timeMs = receipt.timeMs();
    this.offset = receipt.readableOffsetOf(index);
    this.index = index;
    this.firstVersion = receipt.version();
    this.duplicate = receipt.isDuplicate(index);
  }

  /** Returns what consumers see as {@link Message#epoch}. */
  public String epoch() {
    return epoch.hex();
  }

  /** Returns what consumers see as {@link Message#sequence}. */
  public long sequence() {
    return sequence;
  }

  /**
   * Returns what consumers see as {@link Message#offset}, or 0 if the topic has publisher order.
   * For a {@link #duplicate}, it is the offset of the earlier event with the same ID. If the
   * keepers do not know that offset, as during an upgrade from release 1.2, it is a higher one that
   * no event has.
   */
  public long offset() {
    return offset;
  }

  /**
   * Returns whether the topic already had an event with the same {@linkplain Meta#eventId(String)
   * ID}. Consumers and replays then receive only that earlier event.
   */
  public boolean duplicate() {
    return duplicate;
  }

  /**
   * Returns what consumers see as {@link Message#version}. It is empty for a {@link #duplicate},
   * which is not stored as an event, and if the acknowledging keeper runs release 1.2.
   */
  public Optional<Version> version() {
    return duplicate || firstVersion == null
        ? Optional.empty()
        : Optional.of(new Version(firstVersion.plus(index)));
  }

  /** Returns the timestamp of the event, by the keepers' clocks. */
  public Instant publishedAt() {
    return Instant.ofEpochMilli(timeMs);
  }

  @Override
  public String toString() {
    if (offset > 0) {
      return (duplicate ? "skipped as a duplicate of the event" : "stored")
          + " at offset "
          + offset;
    }
    return "stored as event " + sequence + " of epoch " + epoch();
  }
}
