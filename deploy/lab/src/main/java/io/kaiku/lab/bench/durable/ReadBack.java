package io.kaiku.lab.bench.durable;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.bus.Payload;
import io.kaiku.lab.bench.bus.SequenceChecker;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** The handler of a subscriber, which checks the sequence and times the first events. */
final class ReadBack implements LogClient.Handler {
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final long STALL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(120);

  private final SequenceChecker checker = new SequenceChecker();
  private final long timedEvents;

  /** The highest sequence number so far. Writing it publishes the other fields. */
  private final AtomicLong highest = new AtomicLong();

  private long firstNanos;
  private long lastNanos;

  ReadBack(long timedEvents) {
    this.timedEvents = timedEvents;
  }

  @Override
  public void on(byte[] array, int offset, int size) {
    if (size != AcknowledgedLoad.EVENT_BYTES) {
      return; // counts as missed
    }
    long sequence = Payload.sequence(array, offset);
    if (sequence == 1) {
      firstNanos = System.nanoTime();
    } else if (sequence == timedEvents) {
      lastNanos = System.nanoTime();
    }
    checker.record(sequence);
    highest.setRelease(checker.next() - 1);
  }

  /**
   * Waits until a number of events has arrived or none arrives any more, and returns the faults so
   * far.
   */
  JsonFields await(long events) {
    awaitCount(highest, events);
    return checker
        .faults(events)
        .addTo(JsonFields.event("read").put("nanos", lastNanos - firstNanos));
  }

  /** Waits until a count has reached a number of events, or has stalled. */
  static void awaitCount(AtomicLong count, long events) {
    long seen = -1;
    long movedNanos = 0;
    for (long now = count.get(); now < events; now = count.get()) {
      if (now != seen) {
        seen = now;
        movedNanos = System.nanoTime();
      } else if (System.nanoTime() - movedNanos > STALL_TIMEOUT_NANOS) {
        break;
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }
}
