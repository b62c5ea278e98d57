package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.manage.KafkaReport;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.kafka.common.Uuid;
import org.jspecify.annotations.Nullable;

/**
 * Responds to the requests for the status of one topic. Concurrent requests share one report. The
 * thread keeps its Kafka consumers open between requests, because consoles and health checks poll.
 * Thread-safe.
 */
final class StatusService {
  private static final long IDLE_MS = 120_000;

  private final TopicAdmin admin;
  private final String name;

  // Guarded by this.
  private @Nullable CompletableFuture<KafkaReport> next;
  private boolean isRunning;

  StatusService(TopicAdmin admin, String name) {
    this.admin = admin;
    this.name = name;
  }

  /** Returns a report that is begun after this call. */
  synchronized CompletionStage<KafkaReport> request() {
    if (!isRunning) {
      admin.cluster.start(this::run);
      isRunning = true;
    }
    next = next == null ? new CompletableFuture<>() : next;
    notifyAll();
    return next.minimalCompletionStage();
  }

  /**
   * Waits for the next request. After {@link #IDLE_MS} it returns null, and the thread must end.
   */
  private synchronized @Nullable CompletableFuture<KafkaReport> take() {
    try {
      long deadlineMs = Cluster.nowMs() + IDLE_MS;
      while (next == null && Cluster.nowMs() < deadlineMs) {
        wait(Math.max(1, deadlineMs - Cluster.nowMs()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    CompletableFuture<KafkaReport> taken = next;
    next = null;
    isRunning = taken != null;
    return taken;
  }

  private void run() {
    CompletableFuture<KafkaReport> report = take();
    while (report != null) {
      try {
        TopicInfo topic = admin.require(name);
        try (var log = new ControlLog(admin, name);
            var fetcher = new RecordFetcher(admin.cluster)) {
          // A topic that has been created again has a new control log.
          for (Uuid id = topic.id(); report != null && topic.id().equals(id); ) {
            log.catchUp();
            report.complete(new StatusReader(admin, topic, fetcher).report(log));
            report = take();
            topic = report == null ? topic : admin.require(name);
          }
        }
      } catch (RuntimeException | Error e) {
        if (report != null) {
          report.completeExceptionally(admin.cluster.translate(e, DurableFailure.Kind.UNAVAILABLE));
          report = take();
        }
      }
    }
  }
}
