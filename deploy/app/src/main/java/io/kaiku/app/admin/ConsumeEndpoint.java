package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Makes each client a consumer of a named subscription. It receives the events as server-sent
 * events, and settles them with separate requests.
 */
final class ConsumeEndpoint {
  /** It is short, because a client that has disconnected holds its keys until a write fails. */
  private static final int KEEP_ALIVE_S = 1;

  private static final long MAX_DURATION_MS = 3_600_000;
  private static final int MAX_REASON_CHARS = 500;

  private final EventStreams streams = new EventStreams(KEEP_ALIVE_S, "consuming; close one");
  private final Set<HttpConsumer> consumers = ConcurrentHashMap.newKeySet();

  void serve(HttpCall call, DurableTopic<Bytes> topic) {
    HttpParameters given = call.parameters();
    Duration timeout = timeoutOf(call).orElse(Duration.ofMillis(ConsumerDefaults.TIMEOUT_MS));
    boolean failsOnDisconnect = given.flag("failOnDisconnect");
    int concurrency = (int) given.number("concurrency", 1, ConsumerDefaults.MAX_COUNT).orElse(1);
    int attempts =
        (int) given.number("attempts", 1, Integer.MAX_VALUE).orElse(ConsumerDefaults.ATTEMPTS);
    if (failsOnDisconnect && (concurrency > 1 || attempts < 2)) {
      throw new IllegalArgumentException(
          "failOnDisconnect needs concurrency=1 and at least 2 attempts, because a disconnection"
              + " could otherwise make a dead letter of an event that has not caused it");
    }
    var builder =
        topic
            .consumer(call.variable(1))
            .from(DurableFormat.start(call))
            .maxUnacknowledged(concurrency)
            .retry(
                attempts,
                given
                    .duration("backoffMs", 0, MAX_DURATION_MS)
                    .orElse(Duration.ofMillis(ConsumerDefaults.BACKOFF_MS)));
    given.all("subject").forEach(builder::subject);
    DurableFormat.origins(call).ifPresent(builder::origins);
    streams.serve(
        call,
        client -> {
          builder.onMissed(count -> client.send("missed", EventFormat.missed(topic.name(), count)));
          return start(new HttpConsumer(client, timeout), builder, failsOnDisconnect);
        });
  }

  private Runnable start(
      HttpConsumer consumer, DurableConsumerBuilder<Bytes> builder, boolean failsOnDisconnect) {
    consumers.add(consumer); // The first acknowledgement can arrive before the start returns.
    try {
      consumer.start(builder);
    } catch (RuntimeException e) {
      consumers.remove(consumer);
      throw e;
    }
    return () -> {
      consumers.remove(consumer);
      consumer.stop(failsOnDisconnect);
    };
  }

  void acknowledgeOne(HttpCall call) {
    call.json(200, settleOne(call.variable(), AcknowledgeableMessage::acknowledge));
  }

  /** Fails an attempt. The body is the reason. */
  void rejectOne(HttpCall call) {
    call.respondWith(
        call.body()
            .thenApply(body -> describe(new String(body, UTF_8)))
            .thenApply(reason -> settleOne(call.variable(), message -> message.retry(reason))));
  }

  void acknowledge(HttpCall call) {
    settleAll(call, AcknowledgeableMessage::acknowledge);
  }

  void reject(HttpCall call) {
    String reason = describe(call.parameters().single("reason"));
    var delay = call.parameters().duration("delayMs", 0, ConsumerDefaults.MAX_DURATION.toMillis());
    settleAll(
        call,
        message ->
            delay.isPresent() ? message.retryAfter(delay.get(), reason) : message.retry(reason));
  }

  void giveUp(HttpCall call) {
    String reason = describe(call.parameters().single("reason"));
    settleAll(call, message -> message.giveUp(reason));
  }

  void extend(HttpCall call) {
    Optional<Duration> fromNow = timeoutOf(call);
    applyToAll(call, id -> consumers.stream().anyMatch(consumer -> consumer.extend(id, fromNow)));
  }

  private static Optional<Duration> timeoutOf(HttpCall call) {
    return call.parameters().duration("timeoutMs", 1, MAX_DURATION_MS);
  }

  private static String describe(String given) {
    String reason = given.replaceAll("\\p{Cc}", " ").strip();
    return "the HTTP client has not handled the event: "
        + (reason.isEmpty()
            ? "it gave no reason"
            : reason.substring(0, Math.min(reason.length(), MAX_REASON_CHARS)));
  }

  private JsonFields settleOne(String id, Predicate<AcknowledgeableMessage<Bytes>> result) {
    if (!settle(id, result)) {
      throw new HttpCall.NotFound(
          "the delivery is not pending at this node; it is settled, or its stream has ended and the"
              + " event will be delivered again");
    }
    return JsonFields.document();
  }

  private void settleAll(HttpCall call, Predicate<AcknowledgeableMessage<Bytes>> result) {
    applyToAll(call, id -> settle(id, result));
  }

  private boolean settle(String id, Predicate<AcknowledgeableMessage<Bytes>> result) {
    return consumers.stream().anyMatch(consumer -> consumer.settle(id, result));
  }

  /** Applies an action to each named delivery, and responds with those that were not pending. */
  private static void applyToAll(HttpCall call, Predicate<String> action) {
    List<String> ids = call.parameters().all("delivery");
    if (ids.isEmpty()) {
      throw new IllegalArgumentException(
          "the parameter delivery is missing; give the field delivery of one or more messages");
    }
    call.json(
        200,
        JsonFields.document().put("notPending", ids.stream().filter(action.negate()).toList()));
  }
}
