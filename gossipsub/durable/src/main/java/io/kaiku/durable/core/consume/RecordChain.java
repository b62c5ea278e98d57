package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import org.jspecify.annotations.Nullable;

/** Checks that the records which a reader receives continue those that it has received. */
final class RecordChain {
  private @Nullable StreamId stream;
  private long last;
  private Bytes hash = Bytes.EMPTY;
  private @Nullable String conflict;

  /** Returns why the reader must stop, or null. */
  @Nullable String conflict() {
    return conflict;
  }

  /** Takes the next batch, and returns whether it may be delivered. */
  boolean extend(KeptBatch batch) {
    if (batch.isRecord() && conflict == null) {
      if (batch.stream().equals(stream)
          && batch.contains(last + 1)
          && !batch.header().previous().equals(hash)) {
        onConflict(batch.stream());
      }
      stream = batch.stream();
      last = batch.last();
      hash = batch.hash();
    }
    return conflict == null;
  }

  /** Takes note that the only copy of a stream has grown to a number. */
  void onGrown(StreamId grown, long number) {
    if (grown.equals(stream) && number < last) {
      onConflict(grown);
    }
  }

  private void onConflict(StreamId id) {
    conflict =
        "the keepers no longer have the events that this reader has received up to offset "
            + LogStream.offsetOf(id, last)
            + ", and have given their offsets to others; a keeper's volume has probably been rolled"
            + " back";
  }
}
