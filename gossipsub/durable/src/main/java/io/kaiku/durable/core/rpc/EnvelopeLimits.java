package io.kaiku.durable.core.rpc;

import static io.kaiku.durable.core.rpc.DurableMessage.MAX_TEXT_BYTES;

import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.proto.ProtoLimits;

/** The limits of the messages in {@code durable.proto}, which are checked before one is parsed. */
final class EnvelopeLimits {

  private static final int ROLE_BYTES = 3 * DurableMessage.Heartbeat.MAX_ROLE_CHARS;
  private static final int PEER_BYTES = 64;
  private static final int STREAM_BYTES = StreamId.EPOCH_BYTES + PEER_BYTES;
  private static final int VARINT_BYTES = 10;
  private static final int RANGES_BYTES = 2 * StreamState.MAX_INTERVALS * VARINT_BYTES;

  private static final ProtoLimits PEERS =
      message("PeerList").repeatedBytes(1, Manifest.MAX_ALLOWED, PEER_BYTES).build();

  private static final ProtoLimits MANIFEST =
      message("Manifest", 1, 4, 5, 6, 7, 8, 12)
          .repeated(
              2,
              Manifest.MAX_KEEPERS,
              message("Keeper").bytes(1, PEER_BYTES).bytes(2, MAX_TEXT_BYTES).build())
          .repeatedBytes(3, Manifest.MAX_KEEPERS, PEER_BYTES)
          .nested(9, PEERS)
          .nested(10, PEERS)
          .nested(11, PEERS)
          .build();

  private static final ProtoLimits ENFORCEMENT =
      message("Enforcement", 1, 3)
          .repeatedBytes(2, Enforcement.MAX_FORMER_PUBLISHERS, PEER_BYTES)
          .build();
  private static final ProtoLimits GENERATION = message("Generation", 1, 2, 3).build();

  private static final int INTERVALS_BYTES = 2 * FailureState.MAX_INTERVALS * VARINT_BYTES;
  private static final ProtoLimits EVENT = message("EventRef", 2).bytes(1, STREAM_BYTES).build();
  private static final ProtoLimits RETRY =
      message("Retry", 3, 4).nested(1, EVENT).nested(2, EVENT).build();
  private static final ProtoLimits FAILED =
      message("FailedEvent", 2, 4, 5, 6, 8, 9, 10, 11)
          .nested(1, EVENT)
          .bytes(3, FailedEvent.MAX_KEY_BYTES)
          .bytes(7, FailedEvent.MAX_ERROR_BYTES)
          .build();
  private static final ProtoLimits FAILURES =
      message("FailureState", 1)
          .repeated(
              2,
              BucketOffsets.BUCKETS,
              message("BucketState", 1, 2, 3, 4, 5)
                  .repeated(6, BucketState.MAX_FAILURES, FAILED)
                  .build())
          .repeated(3, BucketOffsets.BUCKETS * BucketState.MAX_FAILURES, EVENT)
          .repeated(4, 2 * FailureState.MAX_RETRIES, RETRY)
          .repeated(
              5,
              FailureState.MAX_RESOLVED,
              message("Resolved", 3).bytes(1, STREAM_BYTES).bytes(2, INTERVALS_BYTES).build())
          .build();
  private static final ProtoLimits LOAD =
      message("Load", 2, 3, 4, 5).bytes(1, MAX_TEXT_BYTES).build();
  private static final ProtoLimits DETAILS =
      message("SubscriptionDetails", 1, 2, 3)
          .repeated(
              4,
              Leases.MAX_MEMBERS,
              message("MemberReport", 1, 3).bytes(2, PEER_BYTES).nested(4, LOAD).build())
          .repeated(
              5,
              SubscriptionDetails.MAX_ROWS,
              message("BlockedReport", 2).nested(1, FAILED).build())
          .build();
  private static final ProtoLimits OFFSETS =
      message("Offsets", 2)
          .bytes(1, STREAM_BYTES)
          .bytes(3, BucketOffsets.BUCKETS * VARINT_BYTES)
          .repeated(
              4, BucketOffsets.BUCKETS, message("Ahead", 1, 3, 4).bytes(2, INTERVALS_BYTES).build())
          .build();

  private static final ProtoLimits DEFINITION =
      message("Definition", 3)
          .bytes(1, MAX_TEXT_BYTES)
          .nested(2, GENERATION)
          .repeatedBytes(4, Definition.MAX_SUBJECTS, MAX_TEXT_BYTES)
          .repeated(5, DurableMessage.MAX_STREAMS, OFFSETS)
          .bytes(6, Definition.MAX_KEY_BYTES)
          .build();

  private static final ProtoLimits PROGRESS =
      message("Progress", 3)
          .bytes(1, MAX_TEXT_BYTES)
          .nested(2, GENERATION)
          .repeated(4, DurableMessage.MAX_STREAMS, OFFSETS)
          .nested(5, FAILURES)
          .build();

  private static final ProtoLimits PAGE =
      message("Page", 1, 2, 3, 4, 5)
          .repeated(
              6,
              DurableMessage.MAX_STREAMS,
              message("StreamState", 4, 5)
                  .bytes(1, STREAM_BYTES)
                  .bytes(2, RANGES_BYTES)
                  .bytes(3, RANGES_BYTES)
                  .build())
          .nested(
              7,
              message("ReplicaChanges", 2)
                  .nested(1, MANIFEST)
                  .repeated(3, 1_024, DEFINITION)
                  .repeated(4, 1_024, PROGRESS)
                  .build())
          .build();

  private static final ProtoLimits HEALTH =
      message("Health", 2, 3)
          .repeated(1, 64, message("Usage", 1, 2, 3).bytes(4, MAX_TEXT_BYTES).build())
          .build();

  static final ProtoLimits ENVELOPE =
      message("Envelope", 2, 3, 4, 5, 8, 9, 19, 22, 23, 25)
          .maxFields(16 * DurableMessage.MAX_STREAMS)
          .bytes(1, MAX_TEXT_BYTES)
          .bytes(6, EventStore.ID_BYTES)
          .repeatedBytes(7, DurableMessage.MAX_BATCHES, StoredBatch.MAX_BYTES)
          .nested(10, message("Describe", 1).build())
          .nested(
              11,
              message("Description", 1, 3, 4).nested(2, MANIFEST).nested(9, ENFORCEMENT).build())
          .nested(12, message("Append", 2).bytes(1, StreamId.EPOCH_BYTES).build())
          .nested(13, message("Ack").bytes(1, StreamId.EPOCH_BYTES).bytes(2, RANGES_BYTES).build())
          .nested(
              14,
              message("Read", 1, 2, 3, 5, 6)
                  .repeated(4, Want.MAX_COUNT, message("Want", 2, 3).bytes(1, STREAM_BYTES).build())
                  .build())
          .nested(15, PAGE)
          .nested(16, message("Locate", 2).bytes(1, MAX_TEXT_BYTES).build())
          .nested(
              17,
              message("Located")
                  .nested(1, DEFINITION)
                  .repeated(2, DurableMessage.MAX_STREAMS, OFFSETS)
                  .build())
          .nested(18, DEFINITION)
          .nested(
              26,
              message("Intervene", 2)
                  .bytes(1, MAX_TEXT_BYTES)
                  .nested(3, EVENT)
                  .repeated(4, FailureState.MAX_RETRIES, RETRY)
                  .build())
          .nested(27, message("Intervened").bytes(1, 2 * FailureState.MAX_RETRIES).build())
          .nested(
              20,
              message("Heartbeat", 2, 4)
                  .bytes(5, ROLE_BYTES)
                  .nested(6, LOAD)
                  .nested(1, PROGRESS)
                  .repeated(3, BucketOffsets.BUCKETS, message("Claim", 1, 2, 3).build())
                  .build())
          .nested(
              21,
              message("Grant", 1, 4, 5, 6, 8)
                  .bytes(9, ROLE_BYTES)
                  .nested(2, DEFINITION)
                  .nested(3, PROGRESS)
                  .bytes(7, Leases.MAX_MEMBERS * Long.BYTES)
                  .build())
          .nested(
              24,
              message("Report", 1, 2, 3, 4, 5, 6, 7, 8)
                  .nested(10, HEALTH)
                  .repeated(
                      9,
                      KeeperStatus.MAX_SUBSCRIPTIONS,
                      message("SubscriptionReport", 2, 3, 4, 5)
                          .nested(6, DETAILS)
                          .bytes(1, MAX_TEXT_BYTES)
                          .build())
                  .build())
          .build();

  static final ProtoLimits DEAD_LETTER =
      message("DeadLetter", 3, 5, 6)
          .bytes(1, MAX_TEXT_BYTES)
          .bytes(2, 4 << 10)
          .bytes(4, STREAM_BYTES)
          .bytes(7, EventAttributes.MAX_BYTES)
          .bytes(8, StoredBatch.MAX_BYTES)
          .build();

  private EnvelopeLimits() {}

  private static ProtoLimits.Builder message(String name, int... scalars) {
    ProtoLimits.Builder limits = ProtoLimits.message(name).maxBytes(Envelope.MAX_BYTES);
    for (int scalar : scalars) {
      limits.scalar(scalar);
    }
    return limits;
  }
}
