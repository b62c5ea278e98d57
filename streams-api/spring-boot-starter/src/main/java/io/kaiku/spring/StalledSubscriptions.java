package io.kaiku.spring;

import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.bus.ConsumerStatus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import java.time.Instant;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Caches which of the listeners' subscriptions the keepers report as stalled. Only a query causes
 * requests, so an application without health checks or metrics sends none. Thread-safe.
 */
final class StalledSubscriptions {
  static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final Logger LOG = LoggerFactory.getLogger(StalledSubscriptions.class);

  /** This is well below the second after which a Kubernetes probe fails by default. */
  private static final long MAX_WAIT_MS = 250;

  private static final int MAX_REQUESTS = 8;

  private final DurableConsumers consumers;
  private final LongSupplier nanoClock;

  /** The details by {@code topic/subscription}. */
  private final Map<String, Map<String, Object>> stalled = new ConcurrentHashMap<>();

  /** Why the latest request has failed, by topic. */
  private final Map<String, String> failures = new ConcurrentHashMap<>();

  private CompletableFuture<?> refresh = CompletableFuture.completedFuture(true);
  private long refreshNanos;

  StalledSubscriptions(DurableConsumers consumers, LongSupplier nanoClock) {
    this.consumers = consumers;
    this.nanoClock = nanoClock;
    this.refreshNanos = nanoClock.getAsLong() - REFRESH_NANOS;
  }

  /**
   * Returns the details of each stalled subscription. A call that starts a refresh waits briefly
   * for it. While no keeper of a topic responds, its last report stays.
   */
  Map<String, Map<String, Object>> get() {
    refreshIfDue().join();
    stalled.keySet().removeIf(name -> !consumers.isRunning(name));
    return new TreeMap<>(stalled);
  }

  /** Returns the cause for each topic whose status the latest refresh could not read. */
  Map<String, String> failures() {
    failures.keySet().retainAll(consumers.runningLogs().stream().map(EventLog::name).toList());
    return new TreeMap<>(failures);
  }

  private synchronized CompletableFuture<?> refreshIfDue() {
    long nowNanos = nanoClock.getAsLong();
    if (!refresh.isDone() || nowNanos - refreshNanos < REFRESH_NANOS) {
      return CompletableFuture.completedFuture(true);
    }
    refreshNanos = nowNanos;
    Queue<EventLog<?>> logs = new ConcurrentLinkedQueue<>(consumers.runningLogs());
    refresh =
        CompletableFuture.allOf(
            Stream.generate(
                    () ->
                        CompletableFuture.runAsync(() -> inspect(logs), Thread::startVirtualThread))
                .limit(Math.min(MAX_REQUESTS, logs.size()))
                .toArray(CompletableFuture<?>[]::new));
    return refresh.copy().completeOnTimeout(null, MAX_WAIT_MS, TimeUnit.MILLISECONDS);
  }

  private void inspect(Queue<EventLog<?>> logs) {
    for (EventLog<?> log = logs.poll(); log != null; log = logs.poll()) {
      try {
        for (var subscription : log.status().toCompletableFuture().join().subscriptions()) {
          String name = DurableConsumers.nameOf(log, subscription.name());
          if (subscription.stalled() && consumers.isRunning(name)) {
            stalled.put(name, detailsOf(subscription));
          } else {
            stalled.remove(name);
          }
        }
        failures.remove(log.name());
      } catch (RuntimeException e) {
        String cause = Causes.describe(e);
        if (failures.put(log.name(), cause) == null) {
          LOG.warn(
              "the health check cannot detect stalled subscriptions of topic {}: {}",
              log.name(),
              cause);
        }
      }
    }
  }

  /** Leaves out keys and errors, because a reader of the health may have no right to the events. */
  private static Map<String, Object> detailsOf(LogStatus.Subscription subscription) {
    return new TreeMap<>(
        Map.of(
            "lag", subscription.lag(),
            "blockedEvents", subscription.blockedCount(),
            "stuckConsumers", subscription.members().stream().filter(ConsumerStatus::stuck).count(),
            "reportedAt", Instant.now().toString()));
  }
}
