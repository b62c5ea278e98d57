package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Decodes and authenticates the batches of a message. */
public final class SignedBatches {
  private SignedBatches() {}

  /**
   * Returns a batch without verifying it, or null unless it is well-formed and belongs to the
   * topic.
   */
  public static @Nullable KeptBatch decode(String topic, Bytes encoded) {
    try {
      KeptBatch kept = KeptBatch.decode(encoded);
      Batch batch = kept.signed();
      return batch.stream().topic().equals(topic)
              && Math.max(batch.last(), kept.last()) <= Batch.MAX_NUMBER
          ? kept
          : null;
    } catch (MalformedException e) {
      return null;
    }
  }

  /**
   * Returns the batches in their order, or null unless all are well-formed, belong to the topic,
   * have an allowed author and carry its signature.
   */
  public static @Nullable List<KeptBatch> verify(
      String topic,
      List<Bytes> encoded,
      Predicate<PeerId> isAllowed,
      Predicate<GossipMessage> isSigned) {
    List<KeptBatch> batches = new ArrayList<>();
    Map<StreamId, List<Batch>> byStream = new LinkedHashMap<>();
    for (Bytes body : encoded) {
      KeptBatch kept = decode(topic, body);
      if (kept == null || !isAllowed.test(kept.signed().stream().author())) {
        return null;
      }
      Batch batch = kept.signed();
      batches.add(kept);
      byStream.computeIfAbsent(batch.stream(), stream -> new ArrayList<>()).add(batch);
    }
    return byStream.values().stream().allMatch(run -> Batch.areAuthentic(run, isSigned))
        ? batches
        : null;
  }
}
