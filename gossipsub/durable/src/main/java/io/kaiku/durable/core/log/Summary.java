package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a sealed segment holds. It is the first record of the index file, and all that opening
 * reads.
 *
 * <pre>
 * summary = segment size (8) | (stream | first (8) | last (8) | newest time (8))*
 * </pre>
 */
record Summary(long segmentBytes, List<Run> runs) {

  /** Consecutive events of a stream, with the timestamp of their newest batch. */
  record Run(StreamId stream, long first, long last, long newestMs) {}

  Bytes encode() {
    var out = ByteBuffer.allocate(8 + runs.size() * (BatchHeader.MAX_STREAM_BYTES + 24));
    out.putLong(segmentBytes);
    for (Run run : runs) {
      BatchHeader.putStream(out, run.stream);
      out.putLong(run.first).putLong(run.last).putLong(run.newestMs);
    }
    return Bytes.wrap(out.array(), 0, out.position());
  }

  /** Returns null if the encoding is malformed. */
  static @Nullable Summary decode(String topic, Bytes encoded) {
    try {
      ByteBuffer in = encoded.asByteBuffer();
      var summary = new Summary(in.getLong(), new ArrayList<>());
      while (in.hasRemaining()) {
        var run =
            new Run(BatchHeader.getStream(in, topic), in.getLong(), in.getLong(), in.getLong());
        if (run.first < 1
            || run.first > run.last
            || !StoreLimits.isValid(run.last, 1, run.newestMs)) {
          return null;
        }
        summary.runs.add(run);
      }
      return summary;
    } catch (BufferUnderflowException | MalformedException e) {
      return null;
    }
  }
}
