package io.kaiku.streams.bus;

import io.kaiku.streams.internal.flow.ContextFuture;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;

/**
 * The stream stages that publish to a live or a durable topic.
 *
 * @param <T> the event type
 * @param <R> the result of a publish
 * @param publish must not block
 */
record PublishFlows<T, R>(BiFunction<T, Meta, CompletionStage<R>> publish) {
  private static final int MAX_IN_FLIGHT = 1_024;

  Sink<T, CompletionStage<Done>> sink(Function<? super T, Meta> meta) {
    Objects.requireNonNull(meta, "meta");
    return Flow.<T>create()
        .mapAsync(MAX_IN_FLIGHT, event -> publish(event, Function.identity(), meta))
        .toMat(Sink.ignore(), Keep.right())
        .mapMaterializedValue(ContextFuture::of);
  }

  <E> Flow<E, Pair<E, R>, NotUsed> flow(
      Function<? super E, ? extends T> event, Function<? super E, Meta> meta) {
    Objects.requireNonNull(event, "event");
    Objects.requireNonNull(meta, "meta");
    return Flow.<E>create()
        .mapAsync(
            MAX_IN_FLIGHT,
            element ->
                publish(element, event, meta).thenApply(result -> Pair.create(element, result)));
  }

  /** The event of an element that is a received message stays in the trace of that message. */
  private <E> CompletionStage<R> publish(
      E element, Function<? super E, ? extends T> event, Function<? super E, Meta> meta) {
    Supplier<CompletionStage<R>> send =
        () -> publish.apply(event.apply(element), metaOf(element, meta));
    return element instanceof Message<?> message ? message.inContext(send) : send.get();
  }

  private static <E> Meta metaOf(E element, Function<? super E, Meta> meta) {
    return Objects.requireNonNull(
        meta.apply(element), "the function for the metadata has returned null; use Meta.none()");
  }
}
