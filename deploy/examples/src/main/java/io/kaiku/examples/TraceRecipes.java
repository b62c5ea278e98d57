package io.kaiku.examples;

import io.kaiku.examples.StreamRecipes.Order;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.observe.KamonObserver;
import io.kaiku.streams.observe.OpenTelemetryObserver;
import io.kaiku.streams.rpc.RequestTopic;
import io.opentelemetry.api.OpenTelemetry;
import java.util.concurrent.CompletionStage;
import kamon.Kamon;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;

/** The guide's snippets for traces. */
final class TraceRecipes {
  private TraceRecipes() {}

  static EventBus withKamon(String... seeds) {
    Kamon.initWithoutAttaching();
    return EventBus.builder().seeds(seeds).observer(KamonObserver.create()).startBlocking();
  }

  static EventBus withOpenTelemetry(OpenTelemetry openTelemetry, String... seeds) {
    return EventBus.builder()
        .seeds(seeds)
        .observer(OpenTelemetryObserver.create(openTelemetry))
        .startBlocking();
  }

  static CompletionStage<Done> reserve(
      ActorSystem<?> system, DurableTopic<Order> orders, RequestTopic<Order, Boolean> stock) {
    return orders
        .consumer("reservations")
        .source()
        .mapAsyncUnordered(
            8,
            message ->
                message.inContext(() -> stock.request(message.value())).thenApply(done -> message))
        .runForeach(AcknowledgeableMessage::acknowledge, system);
  }
}
