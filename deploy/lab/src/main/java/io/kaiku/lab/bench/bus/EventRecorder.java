package io.kaiku.lab.bench.bus;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.lab.bench.worker.SequenceChecker;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** The handler of a subscriber: checks the sequence, records latencies and returns credit. */
final class EventRecorder implements BusClient.Handler {
  private final List<SequenceChecker> checkers;
  private final BitSet probed = new BitSet();
  private final SharedProgress progress;
  private final int index;
  private final int expectedSize;

  /** A ring of the latest latencies. The warm-up uses it too, and so runs the same code. */
  private final long[] latencyNanos;

  private final AtomicLong timed = new AtomicLong();

  /**
   * Creates the handler of the subscriber with this index.
   *
   * @param timedEvents the number of events at the end of the run whose latency is reported
   */
  EventRecorder(
      SharedProgress progress, int index, int expectedSize, int streams, int timedEvents) {
    this.checkers = Stream.generate(SequenceChecker::new).limit(streams).toList();
    this.progress = progress;
    this.index = index;
    this.expectedSize = expectedSize;
    this.latencyNanos = new long[timedEvents];
  }

  @Override
  public void on(byte[] array, int offset, int size) {
    if (size != expectedSize) {
      return; // counts as missed
    }
    long sequence = Payload.sequence(array, offset);
    int stream = Payload.stream(array, offset);
    if (sequence == Payload.PROBE) {
      onProbe(stream);
      return;
    }
    if (latencyNanos.length > 0) {
      long nanos = System.nanoTime() - Payload.sentNanos(array, offset);
      latencyNanos[Math.floorMod(timed.getAndIncrement(), latencyNanos.length)] = nanos;
    }
    SequenceChecker checker = checkers.get(stream);
    long before = checker.next();
    checker.record(sequence);
    progress.advance(index, checker.next() - before);
  }

  private synchronized void onProbe(int stream) {
    probed.set(stream);
    if (probed.cardinality() == checkers.size() && progress.position(index) == 0) {
      progress.advance(index, 1);
    }
  }

  /** Adds the faults and latencies of a run that has ended after this many events. */
  void report(long published, JsonFields report) {
    // Reading the position makes the writes of the handler visible to this thread.

    long missedAtEnd = Math.max(0, published + 1 - progress.position(index));
    checkers.stream()
        .map(checker -> checker.faults(0))
        .reduce(new DeliveryFaults(missedAtEnd, 0, 0), DeliveryFaults::plus)
        .addTo(report)
        .put("eachNanos", Arrays.stream(latencyNanos).boxed().toList());
  }
}
