package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The consumer of one HTTP client, with the deliveries that the client has not settled.
 * Thread-safe.
 *
 * <p>It keeps the deadlines itself, because a missing acknowledgement may mean a slow event or a
 * dead host, and writes to a dead host can succeed for minutes. The first deadline that passes ends
 * the stream, and releases the deliveries. The overdue delivery is not released but counts as a
 * failed attempt. A slow event thus waits for its back-off while the other keys go on, and a dead
 * client costs a single attempt.
 */
final class HttpConsumer {
  private final EventStreams.Client client;
  private final Duration timeout;
  private final CompletableFuture<DurableConsumer> consumer = new CompletableFuture<>();

  // Guarded by this object.
  private final Deliveries<AcknowledgeableMessage<Bytes>> pending;
  private CompletableFuture<Boolean> timer = new CompletableFuture<>();
  private long timerMs = Long.MAX_VALUE;
  private boolean closed;

  HttpConsumer(EventStreams.Client client, Duration timeout) {
    this.client = client;
    this.timeout = timeout;
    this.pending = new Deliveries<>(timeout.toMillis());
  }

  void start(DurableConsumerBuilder<Bytes> builder) {
    var started = builder.timeout(ConsumerDefaults.MAX_DURATION).startAcknowledging(this::deliver);
    consumer.complete(started);
    var unusedReady =
        started.ready().thenRun(() -> client.send("ready", JsonFields.event("ready")));
    var unusedEnd = started.ended().whenComplete((done, failure) -> onEnded(failure));
  }

  private void deliver(AcknowledgeableMessage<Bytes> message) {
    String id = UUID.randomUUID().toString();
    if (track(id, message)) {
      client.send("message", DurableFormat.delivery(message, id));
    } else {
      message.release();
    }
  }

  /** Starts the deadline of a delivery. Returns false if the stream has ended. */
  private synchronized boolean track(String id, AcknowledgeableMessage<Bytes> message) {
    if (!closed) {
      wakeAt(pending.add(id, message, nowMs()));
    }
    return !closed;
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  private synchronized void wakeAt(long dueMs) {
    if (dueMs >= timerMs) {
      return;
    }
    timerMs = dueMs;
    timer.complete(false);
    timer = new CompletableFuture<>();
    var unused =
        timer
            .completeOnTimeout(true, dueMs - nowMs(), TimeUnit.MILLISECONDS)
            .thenAccept(
                hasFired -> {
                  if (hasFired) {
                    Thread.startVirtualThread(this::expire);
                  }
                });
  }

  /**
   * Applies a result to a delivery. Returns false if the delivery is not pending in this consumer.
   */
  synchronized boolean settle(String id, Predicate<AcknowledgeableMessage<Bytes>> result) {
    return pending.remove(id, nowMs()).filter(result).isPresent();
  }

  /** Restarts the deadline of a delivery, by default with the timeout of the stream. */
  synchronized boolean extend(String id, Optional<Duration> fromNow) {
    long dueMs = nowMs() + fromNow.orElse(timeout).toMillis();
    Optional<AcknowledgeableMessage<Bytes>> message = pending.extend(id, dueMs, nowMs());
    message.ifPresent(found -> wakeAt(dueMs));
    return message.isPresent() && message.get().extendDeadline(ConsumerDefaults.MAX_DURATION);
  }

  private void expire() {
    DurableConsumer started = consumer.join();
    closeIfOverdue(started)
        .ifPresent(
            id ->
                client.endWith(
                    new TimeoutException(
                        "the delivery "
                            + id
                            + " was not acknowledged within timeoutMs, which counts as a failed"
                            + " attempt; connect again, and use /api/deliveries/extend for slow"
                            + " events")));
  }

  /**
   * Closes the consumer if a deadline has passed, and returns the delivery with the earliest one.
   */
  private synchronized Optional<String> closeIfOverdue(DurableConsumer started) {
    timerMs = Long.MAX_VALUE;
    Optional<Deliveries.Deadline> first = pending.firstDeadline();
    first.ifPresent(deadline -> wakeAt(deadline.atMs()));
    Optional<String> overdue =
        first.filter(deadline -> deadline.atMs() <= nowMs()).map(Deliveries.Deadline::id);
    if (overdue.isPresent()) {
      settle(
          overdue.get(),
          message ->
              message.retry("the HTTP client has not acknowledged the event before its deadline"));
      close(started);
    }
    return overdue;
  }

  private void onEnded(@Nullable Throwable failure) {
    synchronized (this) {
      if (closed) {
        return; // The stream has ended, or is about to report a timeout.
      }
    }
    client.endWith(failure);
  }

  /**
   * Stops the consumer after its stream has ended, and blocks until its position is stored.
   *
   * @param failsOldest whether the oldest delivery counts as a failed attempt
   */
  void stop(boolean failsOldest) {
    DurableConsumer started = consumer.join();
    synchronized (this) {
      if (failsOldest && !pending.ids().isEmpty()) {
        settle(
            pending.ids().getFirst(),
            message ->
                message.retry("the HTTP client has disconnected without acknowledging the event"));
      }
      close(started);
    }
    started.close();
  }

  private synchronized void close(DurableConsumer started) {
    closed = true;
    timer.complete(false);
    var unused = started.stop();
    pending.ids().forEach(id -> settle(id, AcknowledgeableMessage::release));
  }
}
