package io.kaiku.streams.internal;

import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * An event of an event stream on its way to a subscriber.
 *
 * @param origin what it shares with the other events of its batch
 * @param index its position in that batch
 * @param attributes the encoded key, subject and headers
 */
public record NumberedEvent(Origin origin, int index, Bytes attributes, Bytes payload)
    implements Element {

  /**
   * The header of a batch, without its events.
   *
   * @param first the number of the first event in its stream
   * @param firstSeqno the gossipsub sequence number of that event
   * @param from the peer from which the batch was received
   * @param version that of the first event; null unless the batch is from an ordered topic's store
   */
  public record Origin(
      StreamId stream,
      long first,
      long firstSeqno,
      long publishedAtMs,
      PeerId from,
      long receivedAtMs,
      @Nullable EventVersion version) {

    /** Returns the header of a batch. */
    public static Origin of(Batch batch, PeerId from, long receivedAtMs) {
      return new Origin(
          batch.stream(),
          batch.first(),
          batch.seqnoOf(0),
          batch.header().timeMs(),
          from,
          receivedAtMs,
          null);
    }
  }

  /**
   * Returns an event of a batch. A small payload is copied, so that an application that keeps it
   * does not keep the whole batch.
   */
  public static NumberedEvent of(Origin origin, Batch batch, int index) {
    Batch.Entry entry = batch.entry(index);
    boolean small = 8L * entry.size() < batch.message().encodedSize();
    return small
        ? new NumberedEvent(origin, index, entry.attributes().compact(), entry.payload().compact())
        : new NumberedEvent(origin, index, entry.attributes(), entry.payload());
  }

  /** Returns the message id, which is also that of the event's plain copy. */
  public Bytes id() {
    byte[] seqno = ByteBuffer.allocate(Long.BYTES).putLong(origin.firstSeqno + 2L * index).array();
    return origin.stream.author().bytes().concat(Bytes.wrap(seqno));
  }

  @Override
  public int contentBytes() {
    return attributes.size() + payload.size();
  }

  /** Omits the content, which does not belong in a log. */
  @Override
  public String toString() {
    return "event " + (origin.first + index) + " of " + origin.stream.author();
  }
}
