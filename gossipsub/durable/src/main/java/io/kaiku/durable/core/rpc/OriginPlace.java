package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Objects;

/**
 * Where a batch of a replicated topic was first stored. An <em>origin</em> consists of the batches
 * that publishers have added to one {@link LogStream}. It numbers their events without the imports
 * that lie between them, so a difference of two numbers counts events.
 *
 * @param origin see {@link #originOf}
 * @param timeMs when the origin stored the batch
 * @param stampMs the same time, but raised if necessary so that it never falls within a site, and
 *     is higher than every stamp that the site has of another origin; see {@link OriginVector} and
 *     {@link EventVersion}
 * @param previous the fingerprint of the origin's previous batch, or 0 if that is not known
 */
public record OriginPlace(
    long origin, String site, long first, long timeMs, long stampMs, long previous) {
  /** Returns the origin of a stream. The nonce is random for each leader, and then only rises. */
  public static long originOf(StreamId id) {
    LogStream stream = Objects.requireNonNull(LogStream.of(id));
    return stream.nonce() + stream.term();
  }

  /**
   * Returns the origin of a record in the log of a site. One that was written before the topic
   * became replicated has no imports before it.
   */
  public static OriginPlace of(KeptBatch record, String home) {
    Lineage lineage = record.lineage();
    return lineage != null
        ? lineage.place()
        : new OriginPlace(
            originOf(record.stream()), home, record.first(), record.timeMs(), record.stampMs(), 0);
  }

  /** Returns the end of a batch with this many events. */
  public OriginEnd endAfter(int count) {
    return new OriginEnd(origin, site, first + count - 1, stampMs);
  }

  public Wire.Lineage.Builder toWire() {
    return Wire.Lineage.newBuilder()
        .setOrigin(origin)
        .setSite(site)
        .setFirst(first)
        .setTimeMs(timeMs)
        .setStampLeadMs(stampMs - timeMs)
        .setPrevious(previous);
  }

  public static OriginPlace fromWire(Wire.Lineage wire) throws MalformedException {
    if (wire.getSite().isEmpty() || wire.getFirst() < 1 || wire.getFirst() > Batch.MAX_NUMBER) {
      throw new MalformedException("a record names no place in its origin");
    }
    long timeMs = ValueDecoder.number(wire.getTimeMs());
    return new OriginPlace(
        wire.getOrigin(),
        wire.getSite(),
        wire.getFirst(),
        timeMs,
        ValueDecoder.number(timeMs + ValueDecoder.number(wire.getStampLeadMs())),
        wire.getPrevious());
  }
}
