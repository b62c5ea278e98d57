package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.internal.ConsumerDefaults;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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
 * the stream, and releases the deliveries. If {@code countsTimeouts} is set, the overdue delivery
 * is not released but counts as a failed attempt. A slow event then becomes a dead letter, while a
 * dead client costs a single attempt.
 */
final class HttpConsumer {
  private final EventStreams.Client client;
  private final Duration timeout;
  private final boolean countsTimeouts;
  private final CompletableFuture<DurableConsumer> consumer = new CompletableFuture<>();

  // Guarded by this object. The deliveries are in the order in which they were sent.
  private final Map<String, Pending> pending = new LinkedHashMap<>();
  private boolean closed;

  private record Pending(
      String id,
      AcknowledgeableMessage<Bytes> message,
      long deadlineNanos,
      CompletableFuture<Boolean> timer) {}

  HttpConsumer(EventStreams.Client client, Duration timeout, boolean countsTimeouts) {
    this.client = client;
    this.timeout = timeout;
    this.countsTimeouts = countsTimeouts;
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
    if (track(id, message, timeout)) {
      client.send("message", DurableFormat.delivery(message, id));
    } else {
      message.release();
    }
  }

  /** Sets the deadline of a delivery. Returns false if the stream has ended. */
  private synchronized boolean track(
      String id, AcknowledgeableMessage<Bytes> message, Duration limit) {
    if (closed) {
      return false;
    }
    var timer = new CompletableFuture<Boolean>();
    Pending replaced =
        pending.put(id, new Pending(id, message, System.nanoTime() + limit.toNanos(), timer));
    if (replaced != null) {
      replaced.timer.complete(false);
    }
    var unused =
        timer
            .completeOnTimeout(true, limit.toNanos(), TimeUnit.NANOSECONDS)
            .thenAccept(
                hasFired -> {
                  if (hasFired) {
                    Thread.startVirtualThread(this::expire);
                  }
                });
    return true;
  }

  /**
   * Applies a result to a delivery. Returns false if the delivery is not pending in this consumer.
   */
  synchronized boolean settle(String id, Predicate<AcknowledgeableMessage<Bytes>> result) {
    Pending delivery = pending.remove(id);
    if (delivery == null) {
      return false;
    }
    delivery.timer.complete(false);
    return result.test(delivery.message);
  }

  /** Restarts the deadline of a delivery, by default with the timeout of the stream. */
  synchronized boolean extend(String id, Optional<Duration> fromNow) {
    Pending delivery = pending.get(id);
    return delivery != null
        && delivery.message.extendDeadline(ConsumerDefaults.MAX_DURATION)
        && track(id, delivery.message, fromNow.orElse(timeout));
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
                            + " was not acknowledged within timeoutMs"
                            + (countsTimeouts ? ", which counts as a failed attempt" : "")
                            + "; connect again, and use /api/deliveries/extend for slow events")));
  }

  /**
   * Closes the consumer if a deadline has passed, and returns the delivery with the earliest one.
   */
  private synchronized Optional<String> closeIfOverdue(DurableConsumer started) {
    long nowNanos = System.nanoTime();
    Optional<String> overdue =
        pending.values().stream()
            .filter(delivery -> delivery.deadlineNanos - nowNanos <= 0)
            .min(Comparator.comparingLong(delivery -> delivery.deadlineNanos - nowNanos))
            .map(Pending::id);
    if (overdue.isPresent()) {
      if (countsTimeouts) {
        settle(
            overdue.get(),
            message ->
                message.retry(
                    "the HTTP client has not acknowledged the event before its deadline"));
      }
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
      if (failsOldest && !pending.isEmpty()) {
        settle(
            pending.keySet().iterator().next(),
            message ->
                message.retry("the HTTP client has disconnected without acknowledging the event"));
      }
      close(started);
    }
    started.close();
  }

  private synchronized void close(DurableConsumer started) {
    closed = true;
    var unused = started.stop();
    List.copyOf(pending.keySet()).forEach(id -> settle(id, AcknowledgeableMessage::release));
  }
}
