package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;

/**
 * An event of a stored batch. It has its own copy of a small entry, so that an event that waits
 * does not retain its whole batch.
 *
 * @param origin what all events of the batch share
 */
public record StoredEvent(Origin origin, int index, Batch.Entry entry) {

  /** The stream, the first event's number and sequence number, and the timestamp of a batch. */
  public record Origin(StreamId stream, long first, long firstSeqno, long timeMs) {
    public static Origin of(Batch batch) {
      return new Origin(batch.stream(), batch.first(), batch.seqnoOf(0), batch.header().timeMs());
    }
  }

  public static StoredEvent of(Origin origin, Batch batch, int index) {
    Batch.Entry entry = batch.entry(index);
    boolean isSmall = 2L * entry.size() < entry.payload().array().length;
    return new StoredEvent(
        origin,
        index,
        isSmall ? new Batch.Entry(entry.attributes().compact(), entry.payload().compact()) : entry);
  }

  public long number() {
    return origin.first + index;
  }

  public EventRef ref() {
    return new EventRef(origin.stream, number());
  }
}
