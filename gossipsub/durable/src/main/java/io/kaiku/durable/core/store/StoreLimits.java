package io.kaiku.durable.core.store;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Locale;

/** The checks of arguments that all stores share. Each throws {@link IllegalArgumentException}. */
public final class StoreLimits {

  /** The longest topic name in UTF-8, which is also the limit of the gossipsub codec. */
  public static final int MAX_TOPIC_BYTES = 4_096;

  private StoreLimits() {}

  /** Checks a topic name, and returns it in UTF-8. */
  public static Bytes encodeTopic(String name) {
    Bytes encoded = Bytes.utf8(name);
    // UTF-8 replaces unpaired surrogates, so two such names could share one topic.
    if (encoded.size() > MAX_TOPIC_BYTES || !encoded.utf8().equals(name)) {
      throw new IllegalArgumentException(
          "a topic name must be valid Unicode of at most " + MAX_TOPIC_BYTES + " bytes in UTF-8");
    }
    return encoded;
  }

  /** Checks that a batch is valid, belongs to a topic, and overlaps nothing that is held. */
  public static void checkBatch(StoredBatch batch, String topic, Ranges held) {
    if (!batch.stream().topic().equals(topic)
        || batch.stream().epoch().size() != StreamId.EPOCH_BYTES) {
      throw new IllegalArgumentException(batch.stream() + " is not a stream of topic " + topic);
    }
    if (!isValid(batch.first(), batch.count(), batch.timeMs())
        || batch.size() > StoredBatch.MAX_BYTES) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "a batch is outside the limits of a store: first %d, count %d, time %d, %d bytes",
              batch.first(),
              batch.count(),
              batch.timeMs(),
              batch.size()));
    }
    if (batch.first() <= held.highest()
        && !held.intersect(Ranges.of(batch.first(), batch.last())).isEmpty()) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "events %d to %d of %s overlap stored events",
              batch.first(),
              batch.last(),
              batch.stream()));
    }
  }

  /** Returns whether these are the numbers of a batch, with room to count on after each. */
  public static boolean isValid(long first, int count, long timeMs) {
    return first > 0
        && count > 0
        && first < Long.MAX_VALUE - count
        && timeMs >= 0
        && timeMs < Long.MAX_VALUE;
  }
}
