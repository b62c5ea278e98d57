package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;

/** The sizes that several limits in {@code durable.proto} share. */
final class FieldSizes {
  static final int ROLE_BYTES = 3 * DurableMessage.Heartbeat.MAX_ROLE_CHARS;
  static final int PROBLEM_CHARS = 2_000;
  static final int PROBLEM_BYTES = 3 * PROBLEM_CHARS;
  static final int BITMAP_BYTES = Batch.MAX_EVENTS / Byte.SIZE;
  static final int PEER_BYTES = 64;
  static final int STREAM_BYTES = StreamId.EPOCH_BYTES + PEER_BYTES;
  static final int VARINT_BYTES = 10;
  static final int COLUMN_BYTES = RowCopies.MAX_ROWS * VARINT_BYTES;
  static final int RANGES_BYTES = 2 * StreamState.MAX_INTERVALS * VARINT_BYTES;
  static final int DUPLICATES_BYTES = 3 * Duplicates.MAX_RUNS * VARINT_BYTES;
  static final int INTERVALS_BYTES = 2 * FailureState.MAX_INTERVALS * VARINT_BYTES;

  private FieldSizes() {}
}
