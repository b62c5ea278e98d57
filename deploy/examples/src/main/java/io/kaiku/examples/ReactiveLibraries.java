package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.codec.Codec;
import io.reactivex.rxjava3.core.Flowable;
import java.util.List;
import java.util.concurrent.Future;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.Publisher;
import reactor.adapter.JdkFlowAdapter;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Events and streaming calls with Reactor and with RxJava. */
public final class ReactiveLibraries {
  private ReactiveLibraries() {}

  interface Doubler {
    Publisher<Integer> twice(Publisher<Integer> numbers);
  }

  /** Runs the example. */
  public static void main(String[] arguments) throws Exception {
    try (EventBus server = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        EventBus client =
            EventBus.builder()
                .listen("127.0.0.1:0")
                .seeds(server.peer().addresses().getFirst().toString())
                .startBlocking()) {
      server.rpc().serve(Doubler.class, numbers -> Flux.from(numbers).map(number -> 2 * number));
      Doubler doubler = client.rpc().client(Doubler.class);
      System.out.println(
          Flowable.fromPublisher(doubler.twice(Flowable.range(1, 3))).toList().blockingGet());

      EventTopic<String> orders = server.topic("orders", Codec.utf8());
      Flux<Message<String>> flux =
          JdkFlowAdapter.flowPublisherToFlux(orders.consumer().publisher());
      Flowable<Message<String>> flowable =
          Flowable.fromPublisher(FlowAdapters.toPublisher(orders.consumer().publisher()));
      Future<List<String>> both = flux.map(Message::value).take(2).collectList().toFuture();
      Future<String> first = flowable.map(Message::value).firstOrError().toFuture();

      EventTopic<String> placed = client.topic("orders", Codec.utf8());
      Flux.just("tea", "cocoa")
          .concatMap(order -> Mono.fromCompletionStage(placed.publish(order)))
          .blockLast();
      System.out.println(both.get() + " " + first.get());
    }
  }
}
