package io.kaiku.lab.bench.store;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.lab.bench.worker.SequenceChecker;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** The handler of a subscriber, which checks each topic's sequence and times the first events. */
final class ReadBack implements LogClient.Handler {
  private static final int POLL_MS = 50;
  private static final int STALL_TIMEOUT_S = 120;

  private final List<SequenceChecker> checkers;
  private final long timedEvents;

  /** The sum of the topics' highest sequence numbers. */
  private final AtomicLong highest = new AtomicLong();

  private final CompletableFuture<Long> firstNanos = new CompletableFuture<>();
  private final CompletableFuture<Long> lastNanos = new CompletableFuture<>();

  ReadBack(int topics, long timedEvents) {
    this.checkers = Stream.generate(SequenceChecker::new).limit(topics).toList();
    this.timedEvents = timedEvents;
  }

  @Override
  public void on(int topic, byte[] array, int offset, int size) {
    if (size != AcknowledgedLoad.EVENT_BYTES) {
      return; // counts as missed
    }
    if (!firstNanos.isDone()) {
      firstNanos.complete(System.nanoTime());
    }
    SequenceChecker checker = checkers.get(topic);
    long before = checker.next();
    checker.record(Payload.sequence(array, offset));
    if (highest.addAndGet(checker.next() - before) >= timedEvents && !lastNanos.isDone()) {
      lastNanos.complete(System.nanoTime());
    }
  }

  /**
   * Waits until a number of events has arrived or none arrives any more, and adds the faults so
   * far.
   */
  JsonFields await(long events, JsonFields response) {
    awaitCount(highest, events);
    long nowNanos = System.nanoTime();
    return checkers.stream()
        .map(checker -> checker.faults(0))
        .reduce(new DeliveryFaults(Math.max(0, events - highest.get()), 0, 0), DeliveryFaults::plus)
        .addTo(response.put("nanos", lastNanos.getNow(nowNanos) - firstNanos.getNow(nowNanos)));
  }

  /** Waits until a count has reached a number of events, or has stalled. */
  static void awaitCount(AtomicLong count, long events) {
    var unused = Parking.whileAdvancing(count::get, events, POLL_MS, STALL_TIMEOUT_S);
  }
}
