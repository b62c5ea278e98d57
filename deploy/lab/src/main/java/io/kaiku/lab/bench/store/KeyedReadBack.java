package io.kaiku.lab.bench.store;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.lab.bench.worker.SequenceChecker;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** A concurrent handler that waits in each call, as for a database, and checks each key's order. */
final class KeyedReadBack implements LogClient.Handler {
  private static final int KEYS = 10_000;

  private final List<SequenceChecker> checkers =
      Stream.generate(SequenceChecker::new).limit(KEYS).toList();
  private final AtomicLong handled = new AtomicLong();
  private final AtomicLong firstNanos = new AtomicLong();
  private final long callNanos;
  private volatile long lastNanos;

  KeyedReadBack(long callMs) {
    this.callNanos = TimeUnit.MILLISECONDS.toNanos(callMs);
  }

  static int keyOf(long sequence) {
    return (int) ((sequence - 1) % KEYS);
  }

  @Override
  public void on(int topic, byte[] array, int offset, int size) {
    long now = System.nanoTime();
    if (firstNanos.get() == 0) {
      firstNanos.compareAndSet(0, now);
    }
    for (long endNanos = now + callNanos; now - endNanos < 0; now = System.nanoTime()) {
      LockSupport.parkNanos(endNanos - now);
    }
    long sequence = Payload.sequence(array, offset);
    checkers.get(keyOf(sequence)).record(Math.ceilDiv(sequence, KEYS));
    lastNanos = now;
    handled.incrementAndGet();
  }

  /**
   * Waits like {@link ReadBack#await}. The time runs from the first call to the end of the last.
   */
  JsonFields await(long events, JsonFields response) {
    ReadBack.awaitCount(handled, events);
    DeliveryFaults faults = DeliveryFaults.NONE;
    for (int key = 0; key < KEYS; key++) {
      faults = faults.plus(checkers.get(key).faults(Math.ceilDiv(events - key, KEYS)));
    }
    return faults.addTo(response.put("nanos", lastNanos - firstNanos.get()));
  }
}
