package io.kaiku.kafka;

import io.kaiku.streams.DurableException;
import io.kaiku.streams.internal.spi.ApiStages;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.KafkaException;
import org.apache.pekko.Done;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread that copies a Kafka topic to a durable topic. It drives a {@link TopicCopier}, pauses
 * when the keepers fail, and replaces the copier when Kafka does.
 */
final class FromKafka implements KafkaBridge {
  private static final Logger LOG = LoggerFactory.getLogger(FromKafka.class);

  private static final Duration BACKOFF = Duration.ofSeconds(1);
  private static final Duration WARNING_INTERVAL = Duration.ofMinutes(1);

  /** How long {@link #close} waits for the copies in flight. */
  private static final Duration GRACE = Duration.ofSeconds(5);

  private final BridgeRoute route;
  private final KafkaClients clients;
  private final Admin admin;
  private final Thread thread;
  private final CountDownLatch stopping = new CountDownLatch(1);
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private long nextWarningNanos = System.nanoTime();

  private FromKafka(BridgeRoute route, KafkaClients clients) {
    this.route = route;
    this.clients = clients;
    this.admin = clients.checked(clients::admin);
    this.thread =
        Thread.ofPlatform()
            .name("kaiku-from-kafka-" + route.name())
            .daemon(false)
            .unstarted(this::run);
  }

  static KafkaBridge start(BridgeRoute route, KafkaClients clients) {
    clients.checked(clients::consumer).close();
    var bridge = new FromKafka(route, clients);
    bridge.thread.start();
    return bridge;
  }

  private void run() {
    try {
      try {
        while (isRunning()) {
          copyWhileKafkaWorks();
        }
      } finally {
        var unused = Thread.interrupted();
        admin.close(Duration.ZERO);
      }
    } catch (InterruptedException e) {
      LOG.warn(
          "the bridge {} from Kafka has stopped early, so some records may be repeated",
          route.name());
    } catch (RuntimeException | Error e) {
      LOG.error("the bridge {} from Kafka has ended: {}", route.name(), e.toString());
      ended.completeExceptionally(e);
    }
    ended.complete(Done.getInstance());
  }

  private void copyWhileKafkaWorks() throws InterruptedException {
    try (var copier = new TopicCopier(route, admin, clients, this::warn)) {
      while (isRunning()) {
        try {
          copier.copyNext();
        } catch (DurableException.NotStored | DurableException.OutcomeUnknown e) {
          backOff(e);
        }
      }
    } catch (KafkaException e) {
      backOff(e);
    }
  }

  private boolean isRunning() {
    return stopping.getCount() > 0;
  }

  private void backOff(RuntimeException failure) throws InterruptedException {
    if (isRunning()) {
      warn(failure);
      var unused = stopping.await(BACKOFF.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  private void warn(RuntimeException failure) {
    route.counters().count("from_kafka.failed");
    if (System.nanoTime() - nextWarningNanos >= 0) {
      nextWarningNanos = System.nanoTime() + WARNING_INTERVAL.toNanos();
      LOG.warn(
          "the bridge {} from Kafka topic {} tries again after a failure: {}",
          route.name(),
          route.kafkaTopic(),
          failure.toString());
    }
  }

  @Override
  public CompletionStage<Done> ended() {
    return ApiStages.inCallerContext(ended.minimalCompletionStage());
  }

  @Override
  public void close() {
    stopping.countDown();
    if (thread.equals(Thread.currentThread())) {
      return;
    }
    try {
      if (!thread.join(GRACE)) {
        thread.interrupt();
        thread.join();
      }
    } catch (InterruptedException e) {
      thread.interrupt();
      Thread.currentThread().interrupt();
    }
  }
}
