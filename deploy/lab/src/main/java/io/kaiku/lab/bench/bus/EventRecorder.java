package io.kaiku.lab.bench.bus;

import io.kaiku.app.cli.JsonFields;
import java.util.Arrays;

/** The handler of a subscriber: checks the sequence, records latencies and returns credit. */
final class EventRecorder implements BusClient.Handler {
  private final SequenceChecker checker = new SequenceChecker();
  private final SharedProgress progress;
  private final int index;
  private final int expectedSize;

  /** A ring of the latest latencies. The warm-up uses it too, and so runs the same code. */
  private final long[] latencyNanos;

  /**
   * Creates the handler of the subscriber with this index.
   *
   * @param timedEvents the number of events at the end of the stream whose latency is reported
   */
  EventRecorder(SharedProgress progress, int index, int expectedSize, int timedEvents) {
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
    if (sequence != Payload.PROBE) {
      if (latencyNanos.length > 0) {
        long nanos = System.nanoTime() - Payload.sentNanos(array, offset);
        latencyNanos[Math.floorMod(sequence, latencyNanos.length)] = nanos;
      }
      checker.record(sequence);
    }
    progress.setPosition(index, checker.next());
  }

  /** Returns the faults and latencies of a stream that has ended after this many events. */
  JsonFields report(long published) {
    // Reading the position makes the writes of the handler visible to this thread.
    var report = JsonFields.event("report").put("position", progress.position(index));
    return checker
        .faults(published)
        .addTo(report)
        .put("eachNanos", Arrays.stream(latencyNanos).boxed().toList());
  }
}
