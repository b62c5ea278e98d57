package io.kaiku.streams.internal.jdbc;

import io.kaiku.node.metrics.LogThrottle;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.slf4j.LoggerFactory;

/**
 * Warns if an event that was skipped as a duplicate differs from the recent one with the same ID.
 * That happens when a publisher gives two events one ID, or when Kafka reuses an offset.
 * Thread-safe.
 */
final class ReusedIds {
  private static final int MAX_RECENT = 256;

  private final String subscription;
  private final SequencedMap<String, Integer> payloadHashes = new LinkedHashMap<>();
  private final LogThrottle log = new LogThrottle();
  private final LogThrottle ambiguityLog = new LogThrottle();

  ReusedIds(String subscription) {
    this.subscription = subscription;
  }

  synchronized void onApplied(EventIdentity event) {
    payloadHashes.put(event.id(), event.payloadHash());
    if (payloadHashes.size() > MAX_RECENT) {
      payloadHashes.pollFirstEntry();
    }
  }

  synchronized void onAmbiguous(EventIdentity event) {
    if (ambiguityLog.record(1, System.nanoTime() / 1_000_000) > 0) {
      LoggerFactory.getLogger(ReusedIds.class)
          .warn(
              "the subscription {} has skipped the event {}, because it has applied one with that"
                  + " Kafka offset and a later time; that is correct for a republished dead letter,"
                  + " but if Kafka has truncated the partition, check the events from there on and"
                  + " publish the missing ones again",
              subscription,
              event.position());
    }
  }

  synchronized void onSkipped(EventIdentity event) {
    if (payloadHashes.getOrDefault(event.id(), event.payloadHash()) != event.payloadHash()
        && log.record(1, System.nanoTime() / 1_000_000) > 0) {
      LoggerFactory.getLogger(ReusedIds.class)
          .warn(
              "the subscription {} has skipped the event {}, because one with another payload had"
                  + " the same header {}; give each event its own ID",
              subscription,
              event.position(),
              EventIdentity.HEADER);
    }
  }
}
