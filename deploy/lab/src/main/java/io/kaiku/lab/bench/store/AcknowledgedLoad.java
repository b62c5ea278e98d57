package io.kaiku.lab.bench.store;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Publishes numbered events from one thread at a time, with a window of unacknowledged events that
 * is the same for all systems. The topics take turns, and each has its own numbers. After a
 * failure, it publishes no more.
 */
public final class AcknowledgedLoad {
  /** The size of each event. */
  public static final int EVENT_BYTES = 1_024;

  /**
   * The most events that a flood hands to the client at once. JetStream allows 1,000 in a batch.
   */
  static final int BURST = 512;

  private static final long TIMEOUT_S = 120;

  private final BiFunction<Integer, List<byte[]>, CompletionStage<?>> client;
  private final byte[] sample = EventContent.JSON.sample();
  private final long[] sequences;
  private final int burst;
  private final int window;
  private final Semaphore credit;
  private volatile @Nullable Throwable failure;
  private long published;
  private int topic;

  /**
   * Creates a load on {@link LogClient#publish}, with a window of at least {@link #BURST} events.
   */
  AcknowledgedLoad(
      BiFunction<Integer, List<byte[]>, CompletionStage<?>> client, int topics, int window) {
    this.sequences = new long[topics];
    // A full window has events of all topics.
    this.burst = Math.clamp(window / topics, 1, BURST);
    this.client = client;
    this.window = window;
    this.credit = new Semaphore(window);
  }

  long published() {
    return published;
  }

  /** Publishes one event to each of the next topics, and awaits their acknowledgement. */
  void openTopics(long count) throws InterruptedException {
    for (long i = 0; i < count; i++) {
      publish(1, () -> {});
    }
    drain();
  }

  /**
   * Publishes up to a number of events as fast as the window allows, and awaits their
   * acknowledgement.
   */
  void flood(long maxEvents, BooleanSupplier isOver) throws InterruptedException {
    long last = published + maxEvents;
    while (published < last && !isOver.getAsBoolean()) {
      publish((int) Math.min(burst, last - published), () -> {});
    }
    drain();
  }

  /**
   * Publishes single events on a fixed schedule, and returns the nanoseconds from the publication
   * of each to its acknowledgement, including any wait for the window.
   */
  List<Long> pace(int perSecond, BooleanSupplier isOver) throws InterruptedException {
    var latencies = new ConcurrentLinkedQueue<Long>();
    long startNanos = System.nanoTime();
    long count = 0;
    do {
      Parking.untilDue(startNanos, count++, perSecond);
      long sentNanos = System.nanoTime();
      publish(1, () -> latencies.add(System.nanoTime() - sentNanos));
    } while (!isOver.getAsBoolean());
    drain();
    return List.copyOf(latencies);
  }

  private void publish(int count, Runnable onAcknowledged) throws InterruptedException {
    acquire(count);
    published += count;
    topic = (topic + 1) % sequences.length;
    var payloads = new ArrayList<byte[]>(count);
    while (payloads.size() < count) {
      payloads.add(Payload.create(sample, EVENT_BYTES, ++sequences[topic]));
    }
    var unused =
        client
            .apply(topic, payloads)
            .whenComplete(
                (result, cause) -> {
                  if (cause == null) {
                    onAcknowledged.run();
                  } else {
                    failure = cause;
                  }
                  credit.release(count);
                });
  }

  private void drain() throws InterruptedException {
    acquire(window);
    credit.release(window);
  }

  private void acquire(int events) throws InterruptedException {
    if (!credit.tryAcquire(events, TIMEOUT_S, TimeUnit.SECONDS)) {
      throw new CommandException(
          ExitCode.FAILED, "events were not acknowledged within " + TIMEOUT_S + " s");
    }
    Throwable cause = failure;
    if (cause != null) {
      throw new CommandException(ExitCode.FAILED, "an event was not acknowledged: " + cause, cause);
    }
  }
}
