package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The metadata of a record in a segment.
 *
 * <pre>
 * header = stream | first (8) | count (4) | time (8)
 * stream = epoch (16) | author size (1) | author
 * </pre>
 */
record BatchHeader(StreamId stream, long first, int count, long timeMs) {
  static final int MAX_STREAM_BYTES = StreamId.EPOCH_BYTES + 3 + PeerId.MAX_INLINE_KEY;

  long last() {
    return first + count - 1;
  }

  Bytes encode() {
    var out = ByteBuffer.allocate(MAX_STREAM_BYTES + 20);
    putStream(out, stream);
    out.putLong(first).putInt(count).putLong(timeMs);
    return Bytes.wrap(out.array(), 0, out.position());
  }

  /** Returns null if the metadata is malformed. */
  static @Nullable BatchHeader decode(String topic, Bytes metadata) {
    try {
      ByteBuffer in = metadata.asByteBuffer();
      var header = new BatchHeader(getStream(in, topic), in.getLong(), in.getInt(), in.getLong());
      return StoreLimits.isValid(header.first, header.count, header.timeMs) ? header : null;
    } catch (BufferUnderflowException | MalformedException e) {
      return null;
    }
  }

  static void putStream(ByteBuffer out, StreamId stream) {
    Bytes author = stream.author().bytes();
    out.put(stream.epoch().asByteBuffer()).put((byte) author.size()).put(author.asByteBuffer());
  }

  static StreamId getStream(ByteBuffer in, String topic) throws MalformedException {
    byte[] epoch = new byte[StreamId.EPOCH_BYTES];
    in.get(epoch);
    byte[] author = new byte[Byte.toUnsignedInt(in.get())];
    in.get(author);
    return new StreamId(topic, PeerId.fromBytes(Bytes.wrap(author)), Bytes.wrap(epoch));
  }
}
