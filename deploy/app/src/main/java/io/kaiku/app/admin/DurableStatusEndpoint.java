package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Responds with the status of durable topics. Its routes may need no token, so it uses only known
 * topics, and leaves half of the peer's clients of durable topics to other work.
 */
final class DurableStatusEndpoint {
  /** The most topics whose status is being requested. Each takes two clients. */
  private static final int MAX_PENDING = 256;

  /** The most topics that one listing requests at a time, so that it covers any number. */
  private static final int LIST_WINDOW = MAX_PENDING / 2;

  /** How long a listing waits for a topic whose last status has failed. */
  private static final long RETRY_WAIT_MS = 1_000;

  private static final long FAILURE_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final Map<String, Failure> failures = new ConcurrentHashMap<>();
  private final EventBus bus;
  private final CatalogueCache catalogue;
  private final Map<String, CompletableFuture<JsonFields>> pending = new ConcurrentHashMap<>();

  /** The entry of a topic whose last status has failed, which is empty if it has been deleted. */
  private record Failure(Optional<JsonFields> entry, long atNanos) {}

  DurableStatusEndpoint(EventBus bus, CatalogueCache catalogue) {
    this.catalogue = catalogue;
    this.bus = bus;
  }

  /**
   * Lists a page of the known topics, each with its status or with the reason why that is missing.
   */
  void serveAll(HttpCall call) {
    HttpParameters given = call.parameters();
    String match = given.single("match").toLowerCase(Locale.ROOT);
    long limit = given.number("limit", 1, Integer.MAX_VALUE).orElse(Integer.MAX_VALUE);
    long page = given.number("page", 1, Integer.MAX_VALUE).orElse(1);
    call.respondWith(catalogue.refresh().thenCompose(done -> list(match, limit, page)));
  }

  private CompletionStage<JsonFields> list(String match, long limit, long wantedPage) {
    failures.values().removeIf(failure -> System.nanoTime() - failure.atNanos > FAILURE_NANOS);
    List<String> names =
        Stream.concat(bus.durableTopics().stream(), catalogue.names())
            .filter(name -> name.toLowerCase(Locale.ROOT).contains(match))
            .distinct()
            .sorted()
            .toList();
    long page = Math.clamp(Math.ceilDiv(names.size(), limit), 1, wantedPage);
    List<CompletableFuture<Optional<JsonFields>>> entries = new ArrayList<>();
    for (String name : names.stream().skip((page - 1) * limit).limit(limit).toList()) {
      int predecessor = entries.size() - LIST_WINDOW;
      entries.add(
          predecessor < 0
              ? entryOf(name)
              : entries.get(predecessor).thenCompose(done -> entryOf(name)));
    }
    return CompletableFuture.allOf(entries.toArray(CompletableFuture[]::new))
        .thenApply(
            all ->
                JsonFields.document()
                    .put(
                        "topics",
                        entries.stream()
                            .map(CompletableFuture::join)
                            .flatMap(Optional::stream)
                            .toList())
                    .put("total", names.size())
                    .put("page", page)
                    .put("complete", catalogue.isCurrent()));
  }

  void serveOne(HttpCall call) {
    String name = call.variable();
    call.respondWith(
        catalogue
            .refresh()
            .thenCompose(done -> catalogue.isDurable(name))
            .thenCompose(
                exists -> {
                  if (!exists) {
                    throw new HttpCall.NotFound(
                        "no keeper of the topic " + name + " is known to this node");
                  }
                  return statusOf(name);
                }));
  }

  /**
   * Has no entry for a topic that this node has used, but that has been deleted. While a topic
   * keeps failing, its last result is repeated, so that its timeouts do not delay the other topics.
   */
  private CompletableFuture<Optional<JsonFields>> entryOf(String name) {
    Failure last = failures.get(name);
    CompletableFuture<Optional<JsonFields>> entry =
        statusOf(name)
            .thenApply(
                status -> {
                  failures.remove(name);
                  return Optional.of(entry(name, status, null));
                })
            .exceptionallyCompose(failure -> onFailure(name, Causes.describe(failure)));
    return last == null
        ? entry
        : entry.copy().completeOnTimeout(last.entry, RETRY_WAIT_MS, TimeUnit.MILLISECONDS);
  }

  private CompletionStage<Optional<JsonFields>> onFailure(String name, String text) {
    return isDeleted(name)
        .thenApply(
            isDeleted -> {
              Optional<JsonFields> entry =
                  isDeleted ? Optional.empty() : Optional.of(entry(name, null, text));
              failures.put(name, new Failure(entry, System.nanoTime()));
              return entry;
            });
  }

  private static JsonFields entry(
      String name, @Nullable JsonFields status, @Nullable String error) {
    return JsonFields.document().put("name", name).put("status", status).put("error", error);
  }

  private CompletionStage<Boolean> isDeleted(String name) {
    return !catalogue.listsOrConfigures(name)
        ? bus.catalogue().find(name).handle((found, failure) -> failure == null && found.isEmpty())
        : CompletableFuture.completedStage(false);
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
    TopicDefinition settings = catalogue.topics().get(name);
    return topic
        .status()
        .thenCombine(topic.deadLetters().status(), DurableFormat::status)
        .thenApply(
            status ->
                status.put("settings", settings == null ? null : TopicFormat.summary(settings)));
  }
}
