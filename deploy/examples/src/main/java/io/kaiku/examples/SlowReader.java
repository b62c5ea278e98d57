package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Subscription;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A subscriber that is slower than its topic. It keeps the newest events and counts those that it
 * missed.
 */
final class SlowReader {
  final AtomicLong read = new AtomicLong();
  final AtomicLong missed = new AtomicLong();
  private final Semaphore permits;

  /** Creates a reader that handles one event per permit. */
  SlowReader(Semaphore permits) {
    this.permits = permits;
  }

  /** Subscribes with a buffer of ten events. */
  Subscription subscribe(EventBus bus, String topic) {
    Buffer ten = Buffer.of(Overflow.DROP_OLDEST).withEvents(10);
    return bus.topic(topic, Codec.utf8())
        .consumer()
        .buffer(ten)
        .onMissed(missed::addAndGet)
        .start(
            message -> {
              permits.acquire();
              read.incrementAndGet();
            });
  }
}
