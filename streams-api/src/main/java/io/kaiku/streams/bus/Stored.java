package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.time.Instant;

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

  Stored(StreamId stream, int index, Receipt receipt) {
    this.epoch = stream.epoch();
    this.sequence = receipt.first() + index;
    this.timeMs = receipt.timeMs();
    this.offset = receipt.offsetOf(index);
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
   * Returns what consumers see as {@link Message#offset}, or 0 if the topic has publisher order. A
   * {@link #duplicate} has an offset of its own, which is higher than that of the first copy.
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

  /** Returns the timestamp of the event, by the keepers' clocks. */
  public Instant publishedAt() {
    return Instant.ofEpochMilli(timeMs);
  }

  @Override
  public String toString() {
    if (offset > 0) {
      return (duplicate ? "skipped as a duplicate" : "stored") + " at offset " + offset;
    }
    return "stored as event " + sequence + " of epoch " + epoch();
  }
}
