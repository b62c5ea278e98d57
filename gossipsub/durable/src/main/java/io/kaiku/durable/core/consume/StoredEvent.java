package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import org.jspecify.annotations.Nullable;

/**
 * An event of a stored batch. It has its own copy of a small entry, so that an event that waits
 * does not retain its whole batch.
 *
 * @param origin what all events of the batch share
 */
public record StoredEvent(Origin origin, int index, Batch.Entry entry) {

  /**
   * The publisher's stream, the first event's number and sequence number there, and the timestamp
   * of a batch.
   *
   * @param place where the topic keeps the first event
   * @param service see {@link Batch#service}
   * @param site where it was published; empty unless the topic was replicated when it was stored
   * @param siteTimeMs when that site stored it, or 0 without a site
   * @param version that of the first event; null unless the batch is a record
   */
  public record Origin(
      StreamId stream,
      long first,
      long firstSeqno,
      long timeMs,
      EventRef place,
      String service,
      String site,
      long siteTimeMs,
      @Nullable EventVersion version) {
    /** Creates the origin of a batch that is not a record. */
    public Origin(
        StreamId stream, long first, long firstSeqno, long timeMs, EventRef place, String service) {
      this(stream, first, firstSeqno, timeMs, place, service, "", 0, null);
    }

    /**
     * Returns the origin of one row that a leader has repeated, which keeps its author and version.
     */
    private Origin ofCopy(TableRow row, int index) {
      return new Origin(
          new StreamId(stream.topic(), row.author(), stream.epoch()),
          first + index,
          firstSeqno + index,
          timeMs,
          new EventRef(place.stream(), place.number() + index),
          row.service(),
          site,
          siteTimeMs,
          row.version());
    }

    public static Origin of(KeptBatch kept) {
      Batch batch = kept.signed();
      Lineage lineage = kept.lineage();
      return new Origin(
          batch.stream(),
          batch.first(),
          batch.seqnoOf(0),
          kept.timeMs(),
          new EventRef(kept.stream(), kept.first()),
          batch.service(),
          lineage == null ? "" : lineage.place().site(),
          lineage == null ? 0 : lineage.place().timeMs(),
          kept.isRecord() ? kept.version() : null);
    }
  }

  public static StoredEvent of(Origin origin, KeptBatch batch, int index) {
    Batch.Entry entry = batch.entry(index);
    boolean isSmall = 2L * entry.size() < entry.payload().array().length;
    Batch.Entry own =
        isSmall ? new Batch.Entry(entry.attributes().compact(), entry.payload().compact()) : entry;
    return batch.hasCopies() && index > 0
        ? new StoredEvent(origin.ofCopy(batch.copies().rows().get(index - 1), index), 0, own)
        : new StoredEvent(origin, index, own);
  }

  /** Returns its number in the stream of its publisher. */
  public long number() {
    return origin.first + index;
  }

  /** Returns where the topic keeps it. */
  public EventRef ref() {
    return new EventRef(origin.place.stream(), origin.place.number() + index);
  }
}
