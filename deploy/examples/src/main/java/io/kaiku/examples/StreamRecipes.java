package io.kaiku.examples;

import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.stream.RestartSettings;
import org.apache.pekko.stream.javadsl.RestartSource;
import org.apache.pekko.stream.javadsl.Source;
import reactor.adapter.JdkFlowAdapter;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** The guide's snippets for Pekko and Reactor. */
final class StreamRecipes {
  record Order(String id, String customer, long cents) {}

  record Invoice(String orderId, long cents) {}

  record Book(Order order, ActorRef<Done> replyTo) {}

  private StreamRecipes() {}

  static EventBus start(ActorSystem<?> system, String... seeds) {
    EventBusBuilder builder = EventBus.builder().seeds(seeds);
    builder.peer().system(system);
    return builder.startBlocking();
  }

  static DurableTopic<Order> orders(EventBus bus) {
    return bus.topic("orders", Codec.kryo(Order.class).register(Order.class).build()).durable();
  }

  static CompletionStage<Done> publish(
      ActorSystem<?> system, Source<Order, ?> placed, DurableTopic<Order> orders) {
    return placed.runWith(
        orders.sink(order -> Meta.key(order.customer()).eventId(order.id())), system);
  }

  static CompletionStage<Done> bill(
      ActorSystem<?> system, DurableTopic<Order> orders, DurableTopic<Invoice> invoices) {
    return orders
        .consumer("billing")
        .source()
        .via(
            invoices.<AcknowledgeableMessage<Order>>flow(
                message -> new Invoice(message.value().id(), message.value().cents()),
                message -> Meta.key(message.key()).eventId(message.value().id())))
        .runForeach(stored -> stored.first().acknowledge(), system);
  }

  static CompletionStage<Done> book(
      ActorSystem<?> system, DurableTopic<Order> orders, ActorRef<Book> ledger) {
    return orders
        .consumer("ledger")
        .source()
        .mapAsyncUnordered(
            8,
            message ->
                AskPattern.<Book, Done>ask(
                        ledger,
                        replyTo -> new Book(message.value(), replyTo),
                        Duration.ofSeconds(10),
                        system.scheduler())
                    .thenApply(done -> message))
        .runForeach(AcknowledgeableMessage::acknowledge, system);
  }

  static CompletionStage<Done> save(
      ActorSystem<?> system,
      DurableTopic<Order> orders,
      Function<Order, CompletionStage<Done>> database) {
    return RestartSource.onFailuresWithBackoff(
            RestartSettings.create(Duration.ofMillis(100), Duration.ofSeconds(30), 0.2),
            () ->
                orders
                    .consumer("archive")
                    .source()
                    .mapAsync(
                        8,
                        message ->
                            database
                                .apply(message.value())
                                .thenApply(done -> message.acknowledge())))
        .run(system);
  }

  static Disposable export(DurableTopic<Order> orders, Consumer<Order> database) {
    return JdkFlowAdapter.flowPublisherToFlux(orders.consumer("export").publisher())
        .publishOn(Schedulers.boundedElastic())
        .doOnNext(
            message -> {
              database.accept(message.value());
              message.acknowledge();
            })
        .retryWhen(
            Retry.backoff(Long.MAX_VALUE, Duration.ofMillis(100))
                .maxBackoff(Duration.ofSeconds(30))
                .transientErrors(true))
        .subscribe();
  }

  static Mono<Void> publish(Flux<Order> placed, DurableTopic<Order> orders) {
    return placed
        .flatMapSequential(
            order ->
                Mono.fromCompletionStage(
                    orders.publishInTurn(order, Meta.key(order.customer()).eventId(order.id()))),
            1024)
        .then();
  }
}
