package io.kaiku.lab.bench.store;

import io.kaiku.lab.bench.worker.Payload;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;

/**
 * The topics of a run, which are JetStream's streams.
 *
 * @param deduplicationS how long the servers remember an event's ID, or 0 if events have no IDs
 */
public record TopicSet(int count, int deduplicationS) {
  public List<String> names() {
    return IntStream.range(0, count).mapToObj(TopicSet::nameOf).toList();
  }

  static String nameOf(int index) {
    return "bench" + index;
  }

  public boolean hasIds() {
    return deduplicationS > 0;
  }

  /** Returns an ID that is unique within its topic. It is a UUID, as in most applications. */
  static String idOf(byte[] payload) {
    return new UUID(0, Payload.sequence(payload, 0)).toString();
  }
}
