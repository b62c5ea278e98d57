package io.kaiku.app.admin;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.TraceParent;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.Audience;
import io.kaiku.streams.internal.spi.ObservedPublish;
import io.kaiku.streams.topic.Topic;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Publishes the body of a request as an event, stores it if the topic is durable, and responds with
 * its position and recipients.
 */
final class PublishEndpoint {
  private final Peer peer;

  private final DurableApi durable;

  PublishEndpoint(Peer peer, DurableApi durable) {
    this.peer = peer;
    this.durable = durable;
  }

  void serve(HttpCall call) {
    boolean traced = call.parameters().flag("traced");
    Topic named = peer.topic(call.variable());
    Topic topic = call.parameters().flag("live") ? named.live() : named;
    // The wait for the network or the keepers has its own timeout.
    call.request().addIdleTimeoutListener(timeout -> false);
    call.respondWith(
        Audience.isDurable(topic)
            .thenCompose(isDurable -> isDurable ? store(call, topic) : send(call, topic, traced)));
  }

  private CompletionStage<JsonFields> store(HttpCall call, Topic topic) {
    var log = EventBus.of(peer).topic(topic.name(), Codec.bytes()).durable();
    return publish(call, (payload, meta) -> durable.store(log, payload, meta))
        .thenApply(
            stored ->
                DurableFormat.stored(stored)
                    .put("stored", true)
                    .put("id", (String) null)
                    .put("received", List.of())
                    .put("sent", List.of())
                    .put("dataCentres", List.of()));
  }

  private CompletionStage<JsonFields> send(HttpCall call, Topic topic, boolean traced) {
    var event = new ObservedPublish(peer, topic, traceHeaders(call));
    BiFunction<Bytes, Meta, CompletionStage<ObservedPublish.Result>> publisher =
        (payload, meta) -> event.send(meta.key(), meta.subject(), meta.headers(), payload, traced);
    return event.endWith(() -> publish(call, publisher)).thenCompose(this::response);
  }

  /** Returns the trace context of a request, from its query or else from its headers. */
  private static Map<String, String> traceHeaders(HttpCall call) {
    var given = call.eventHeaders();
    return Stream.concat(given.stream(), traceContext(call, given).stream())
        .filter(PublishEndpoint::isTraceHeader)
        .map(header -> header.split("=", 2))
        .collect(
            Collectors.toMap(
                parts -> parts[0].toLowerCase(Locale.ROOT),
                parts -> parts[1],
                (first, last) -> last));
  }

  private static boolean isTraceHeader(String header) {
    return header.matches("(?is)trace(parent|state)=.*");
  }

  /**
   * Publishes the event in a request, with its trace context if the topic can carry it. Clients and
   * proxies add that context unasked, so it must not make a publish fail, as it would on an
   * unsigned topic.
   */
  static <T> CompletionStage<T> publish(
      HttpCall call, BiFunction<Bytes, Meta, CompletionStage<T>> publisher) {
    var headers = call.eventHeaders();
    var context = traceContext(call, headers);
    var all = new ArrayList<>(headers);
    all.addAll(context);
    return call.body()
        .thenApply(Bytes::wrap)
        .thenCompose(
            payload ->
                publisher
                    .apply(payload, metaOf(call, all))
                    .exceptionallyCompose(
                        failure ->
                            !context.isEmpty()
                                    && ErrorReporter.unwrap(failure)
                                        instanceof KaikuException.PublishRefused
                                ? publisher.apply(payload, metaOf(call, headers))
                                : CompletableFuture.failedFuture(failure)));
  }

  private static Meta metaOf(HttpCall call, List<String> headers) {
    return EventFormat.parseMeta(
        call.parameters().single("key"), call.parameters().single("subject"), headers);
  }

  /**
   * Returns the trace context of a request as event headers. There are none if it is malformed, or
   * if the headers in the query have a context of their own or leave no room.
   */
  static List<String> traceContext(HttpCall call, List<String> given) {
    var fields = call.request().getHeaders();
    var parents = fields.getValuesList("traceparent");
    if (parents.size() != 1
        || given.size() + 2 > Meta.MAX_HEADERS
        || TraceParent.parse(parents.getFirst()) == null
        || given.stream().anyMatch(PublishEndpoint::isTraceHeader)) {
      return List.of();
    }
    var parent = "traceparent=" + parents.getFirst();
    var state = String.join(",", fields.getValuesList("tracestate"));
    return state.isEmpty() ? List.of(parent) : List.of(parent, "tracestate=" + state);
  }

  private CompletionStage<JsonFields> response(ObservedPublish.Result result) {
    var handed = result.handed();
    boolean ordered = result.sequence() > 0;
    return peer.dataCentres(handed)
        .thenApply(
            dataCentres ->
                JsonFields.document()
                    .put("stored", false)
                    .put("id", handed.id().hex())
                    .put("received", AdminApi.strings(handed.received()))
                    .put("sent", AdminApi.strings(handed.sent()))
                    .put("dataCentres", List.copyOf(dataCentres))
                    .put("epoch", ordered ? result.epoch() : null)
                    .put("sequence", ordered ? result.sequence() : null));
  }
}
