package io.kaiku.app.admin;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Responds with the status of durable topics. Its routes may be open to everybody, so it uses only
 * known topics, and leaves half of the peer's clients of durable topics to other work.
 */
final class DurableStatusEndpoint {
  /** The most topics whose status is being requested. Each takes two clients. */
  private static final int MAX_PENDING = 256;

  /** The most topics that one listing requests at a time, so that it covers any number. */
  private static final int LIST_WINDOW = MAX_PENDING / 2;

  private final EventBus bus;
  private final Map<String, CompletableFuture<JsonFields>> pending = new ConcurrentHashMap<>();

  DurableStatusEndpoint(EventBus bus) {
    this.bus = bus;
  }

  /** Lists the known topics, each with its status or with the reason why that is missing. */
  void serveAll(HttpCall call) {
    List<CompletableFuture<JsonFields>> entries = new ArrayList<>();
    for (String name : bus.durableTopics()) {
      int predecessor = entries.size() - LIST_WINDOW;
      entries.add(
          predecessor < 0
              ? entryOf(name)
              : entries.get(predecessor).thenCompose(done -> entryOf(name)));
    }
    call.respondWith(
        CompletableFuture.allOf(entries.toArray(CompletableFuture[]::new))
            .thenApply(
                all ->
                    JsonFields.document()
                        .put("topics", entries.stream().map(CompletableFuture::join).toList())));
  }

  void serveOne(HttpCall call) {
    if (bus.isDurable(call.variable())) {
      call.respondWith(statusOf(call.variable()));
    } else {
      call.reject(404, "no keeper of the topic " + call.variable() + " is known to this node");
    }
  }

  private CompletableFuture<JsonFields> entryOf(String name) {
    return statusOf(name)
        .handle(
            (status, failure) ->
                JsonFields.document()
                    .put("name", name)
                    .put("status", status)
                    .put(
                        "error",
                        failure == null ? null : ErrorReporter.unwrap(failure).getMessage()));
  }

  /** Concurrent requests for a topic share one result. */
  private CompletableFuture<JsonFields> statusOf(String name) {
    var result = new CompletableFuture<JsonFields>();
    CompletableFuture<JsonFields> shared = pending.putIfAbsent(name, result);
    if (shared != null) {
      return shared;
    }
    var unused =
        CompletableFuture.completedFuture(name)
            .thenCompose(this::request)
            .whenComplete(
                (status, failure) -> {
                  pending.remove(name);
                  if (failure == null) {
                    result.complete(status);
                  } else {
                    result.completeExceptionally(failure);
                  }
                });
    return result;
  }

  private CompletionStage<JsonFields> request(String name) {
    if (pending.size() > MAX_PENDING) {
      throw new DurableException(
          "the status of " + MAX_PENDING + " topics is already being requested", "try again later");
    }
    var topic = bus.topic(name, Codec.bytes()).durable();
    return topic.status().thenCombine(topic.deadLetters().status(), DurableFormat::status);
  }
}
