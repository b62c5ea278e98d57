package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/**
 * Makes each client a consumer of a named subscription. The handler sends an event as a server-sent
 * event, and returns only when a separate request has acknowledged it.
 *
 * <p>Only a rejection counts as a failed attempt. A timeout stops the consumer instead: writes to a
 * host that has died can succeed for minutes, in which its events would become dead letters.
 */
final class ConsumeEndpoint {
  /** It is short, because a client that has disconnected holds its keys until a write fails. */
  private static final int KEEP_ALIVE_S = 1;

  private static final int DEFAULT_ATTEMPTS = 5;
  private static final Duration DEFAULT_BACKOFF = Duration.ofSeconds(1);
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);
  private static final long MAX_DURATION_MS = 3_600_000;
  private static final int MAX_CONCURRENCY = 64;
  private static final int MAX_REASON_CHARS = 500;

  private final EventStreams streams = new EventStreams(KEEP_ALIVE_S, "consuming; close one");

  /** The result of each running handler, which is the reason of a rejection or else empty. */
  private final Map<String, CompletableFuture<Optional<String>>> deliveries =
      new ConcurrentHashMap<>();

  void serve(HttpCall call, DurableTopic<Bytes> topic) {
    HttpParameters given = call.parameters();
    var builder =
        topic
            .consumer(call.variable(1))
            .from(DurableFormat.start(call))
            .timeout(given.duration("timeoutMs", 1, MAX_DURATION_MS).orElse(DEFAULT_TIMEOUT))
            .concurrency((int) given.number("concurrency", 1, MAX_CONCURRENCY).orElse(1))
            .retry(
                (int) given.number("attempts", 1, Integer.MAX_VALUE).orElse(DEFAULT_ATTEMPTS),
                given.duration("backoffMs", 0, MAX_DURATION_MS).orElse(DEFAULT_BACKOFF));
    given.all("subject").forEach(builder::subject);
    streams.serve(call, client -> start(builder, topic.name(), client));
  }

  private Runnable start(
      DurableConsumerBuilder<Bytes> builder, String topic, EventStreams.Client client) {
    var stopping = new CompletableFuture<Void>();
    var consumer =
        builder
            .onMissed(count -> client.send("missed", EventFormat.missed(topic, count)))
            .start(message -> deliver(message, client, stopping));
    var unusedReady =
        consumer.ready().thenRun(() -> client.send("ready", JsonFields.event("ready")));
    var unusedEnd = consumer.ended().whenComplete((done, failure) -> client.endWith(failure));
    return () -> {
      // The handlers fail only after the stop, from which on a failure makes no dead letter.
      var stopped = consumer.stop();
      stopping.complete(null);
      stopped.toCompletableFuture().join();
    };
  }

  private void deliver(
      Message<Bytes> message, EventStreams.Client client, CompletableFuture<Void> stopping)
      throws IOException, ExecutionException {
    String id = UUID.randomUUID().toString();
    var result = new CompletableFuture<Optional<String>>();
    deliveries.put(id, result);
    try {
      client.send("message", DurableFormat.delivery(message, id));
      var unused = CompletableFuture.anyOf(result, stopping).get();
    } catch (InterruptedException timeout) {
      client.endWith(
          new TimeoutException("the delivery " + id + " was not acknowledged within timeoutMs"));
      stopping.join();
    } finally {
      deliveries.remove(id);
    }
    result.cancel(
        false); // If the stream has ended first, this leaves the event to the next consumer.
    Optional<String> rejection = result.join();
    if (rejection.isPresent()) {
      throw new IOException("the HTTP client has not handled the event: " + rejection.get());
    }
  }

  void acknowledge(HttpCall call) {
    call.json(200, settle(call.variable(), Optional.empty()));
  }

  /** Fails an attempt. The body is the reason, which is logged and may go into a dead letter. */
  void reject(HttpCall call) {
    call.respondWith(
        call.body().thenApply(body -> settle(call.variable(), Optional.of(reasonIn(body)))));
  }

  private static String reasonIn(byte[] body) {
    String reason = new String(body, UTF_8).replaceAll("\\p{Cc}", " ").strip();
    return reason.isEmpty()
        ? "it gave no reason"
        : reason.substring(0, Math.min(reason.length(), MAX_REASON_CHARS));
  }

  private JsonFields settle(String id, Optional<String> rejection) {
    var result = deliveries.get(id);
    if (result == null || !result.complete(rejection)) {
      throw new HttpCall.NotFound(
          "the delivery is not pending at this node; it is settled, or its stream has ended and the"
              + " event will be delivered again");
    }
    return JsonFields.document();
  }
}
