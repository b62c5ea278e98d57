package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A stream of records in an ordered topic. A topic has one open stream, and a postbox has one for
 * each recipient. When a stream is closed, the next record begins one with a higher term, and
 * readers finish the lower terms first.
 *
 * <p>All fields are packed into a {@link StreamId}, so stores and positions treat it like the
 * stream of a publisher. Its author is not a valid key, so no peer can sign a batch of it.
 *
 * @param lane the tag of the {@link Mailbox} in a postbox, and otherwise 0
 * @param term from 1
 * @param base the offset before its first event
 * @param nonce distinguishes it from a stream that a lost state of the store has given the same
 *     term
 */
public record LogStream(long topicId, long lane, int term, long base, long nonce) {
  /** An identity multihash of 21 bytes, of which the first is not a protobuf tag. */
  private static final Bytes PREFIX = Bytes.fromHex("001500");

  private static final int AUTHOR_BYTES = 23;

  /** Returns the fields of an ID, or null if it is the stream of a publisher. */
  public static @Nullable LogStream of(StreamId id) {
    Bytes author = id.author().bytes();
    if (!author.startsWith(PREFIX)) {
      return null;
    }
    ByteBuffer fields = author.slice(PREFIX.size()).asByteBuffer();
    return new LogStream(
        fields.getLong(),
        id.epoch().beLong(0),
        fields.getInt(),
        fields.getLong(),
        id.epoch().beLong(Long.BYTES));
  }

  /**
   * Returns the term of a stream. The streams of publishers have 0, and so come first in a
   * converted topic.
   */
  public static int termOf(StreamId id) {
    LogStream stream = of(id);
    return stream == null ? 0 : stream.term;
  }

  /** Returns the lane into which the batches of a publisher's stream go. */
  public static long laneOf(StreamId id) {
    return Mailbox.isPostbox(id.topic()) ? id.epoch().beLong(0) : 0;
  }

  /** Returns the offset of an event, or 0 if it is kept in the stream of its publisher. */
  public static long offsetOf(StreamId id, long number) {
    LogStream stream = of(id);
    return stream == null ? 0 : stream.base + number;
  }

  public StreamId idIn(String topic) {
    var author =
        ByteBuffer.allocate(AUTHOR_BYTES)
            .put(PREFIX.toArray())
            .putLong(topicId)
            .putInt(term)
            .putLong(base);
    var epoch = ByteBuffer.allocate(StreamId.EPOCH_BYTES).putLong(lane).putLong(nonce);
    try {
      return new StreamId(
          topic, PeerId.fromBytes(Bytes.wrap(author.array())), Bytes.wrap(epoch.array()));
    } catch (MalformedException e) {
      throw new IllegalStateException("the prefix does not match the fields", e);
    }
  }
}
