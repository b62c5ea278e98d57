package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.Batch;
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

  Stored(Batch batch, int index) {
    this.epoch = batch.stream().epoch();
    this.sequence = batch.first() + index;
    this.timeMs = batch.header().timeMs();
  }

  /** Returns what consumers see as {@link Message#epoch}. */
  public String epoch() {
    return epoch.hex();
  }

  /** Returns what consumers see as {@link Message#sequence}. */
  public long sequence() {
    return sequence;
  }

  /** Returns the timestamp of the event, by the keepers' clocks. */
  public Instant publishedAt() {
    return Instant.ofEpochMilli(timeMs);
  }

  @Override
  public String toString() {
    return "stored as event " + sequence + " of epoch " + epoch();
  }
}
