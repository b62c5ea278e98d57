package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.rpc.CallContext;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.testkit.KaikuExtension;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

@ExtendWith(KaikuExtension.class)
class ObservedRpcTest {
  interface Stock {
    int available(String sku);

    CompletableFuture<Integer> count();

    Flow.Publisher<Integer> watch();

    default int tea() {
      return available("tea");
    }
  }

  private final ObservationRegistry registry = ObservationRegistry.create();
  private final List<String> started = new CopyOnWriteArrayList<>();
  private final BlockingQueue<String> stopped = new LinkedBlockingQueue<>();
  private final CompletableFuture<CallContext> counting = new CompletableFuture<>();
  private final CompletableFuture<Integer> counted = new CompletableFuture<>();
  private Stock stock;

  private final class Warehouse implements Stock {
    @Override
    public int available(String sku) {
      if (!sku.equals("tea")) {
        throw new CallException(CallException.Code.NOT_FOUND, "no such article");
      }
      assertThat(registry.getCurrentObservation().getContext().getName())
          .isEqualTo("kaiku.rpc.server");
      return 7;
    }

    @Override
    public CompletableFuture<Integer> count() {
      counting.complete(CallContext.current());
      return counted;
    }

    @Override
    public Flow.Publisher<Integer> watch() {
      var levels = new SubmissionPublisher<Integer>();
      levels.closeExceptionally(new CallException(CallException.Code.ABORTED, "closed"));
      return levels;
    }
  }

  @BeforeEach
  void connect(EventBus warehouse, EventBus shop) {
    registry.observationConfig().observationHandler(recorder());
    for (EventBus bus : List.of(warehouse, shop)) {
      var unused = bus.peer().runtime().observe(new MicrometerObserver(registry));
    }
    var unused = warehouse.rpc().serve(Stock.class, new Warehouse());
    stock =
        new KaikuTemplate(shop, new PayloadCodecs(new DefaultListableBeanFactory()))
            .client(
                Stock.class,
                CallOptions.defaults()
                    .withTimeout(Duration.ofDays(1))
                    .withHeader("tenant", "acme"));
  }

  @Test
  void theCallOfADefaultMethodIsObservedOnBothSides() {
    assertThat(stock.tea()).isEqualTo(7);

    assertThat(stopped)
        .containsExactly("kaiku.rpc.server Stock/available", "kaiku.rpc.client Stock/available");
  }

  @Test
  void aCallbackRunsInTheObservationOfTheCaller() {
    var checkout = Observation.start("checkout", registry);

    var seen =
        checkout.scoped(() -> stock.count().thenApply(n -> registry.getCurrentObservation()));
    counted.complete(1);

    assertThat(Wait.value(seen)).isSameAs(checkout);
  }

  @Test
  void aFailureIsRecordedAndKeepsItsCode() {
    assertThatThrownBy(() -> stock.available("coffee"))
        .isInstanceOfSatisfying(
            CallException.class, e -> assertThat(e.code()).isEqualTo(CallException.Code.NOT_FOUND));

    assertThat(stopped)
        .containsExactly(
            "kaiku.rpc.server Stock/available CallException",
            "kaiku.rpc.client Stock/available CallException");
  }

  @Test
  void anAsynchronousCallIsObservedUntilItsStageCompletes() throws Exception {
    CompletableFuture<Integer> count = stock.count();
    assertThat(counting.get(1, TimeUnit.MINUTES).header("tenant")).hasValue("acme");
    assertThat(stopped).isEmpty();

    counted.complete(3);

    assertThat(count.get(1, TimeUnit.MINUTES)).isEqualTo(3);
    assertThat(List.of(stopped.poll(1, TimeUnit.MINUTES), stopped.poll(1, TimeUnit.MINUTES)))
        .containsExactlyInAnyOrder("kaiku.rpc.server Stock/count", "kaiku.rpc.client Stock/count");
  }

  @Test
  void cancellingACallReachesTheServer() throws Exception {
    CompletableFuture<Integer> count = stock.count();
    var cancelled = new CompletableFuture<String>();
    counting.get(1, TimeUnit.MINUTES).onCancelled(() -> cancelled.complete("cancelled"));

    count.cancel(false);

    assertThat(cancelled.get(1, TimeUnit.MINUTES)).isEqualTo("cancelled");
    assertThat(stopped).contains("kaiku.rpc.client Stock/count CancellationException");
  }

  @Test
  void streamsAreObservedButTheMethodsOfObjectAreNot() throws Exception {
    var failure = new CompletableFuture<Throwable>();
    stock
        .watch()
        .subscribe(
            new Flow.Subscriber<>() {
              @Override
              public void onSubscribe(Flow.Subscription subscription) {
                subscription.request(1);
              }

              @Override
              public void onNext(Integer level) {}

              @Override
              public void onError(Throwable cause) {
                failure.complete(cause);
              }

              @Override
              public void onComplete() {}
            });

    assertThat(failure.get(1, TimeUnit.MINUTES)).hasMessageContaining("ABORTED");
    assertThat(List.of(stock)).containsExactly(stock);
    assertThat(stock).hasToString("client of Stock");
    assertThat(started).containsExactly("kaiku.rpc.client", "kaiku.rpc.server");
    assertThat(stopped)
        .containsExactly(
            "kaiku.rpc.server Stock/watch CallException",
            "kaiku.rpc.client Stock/watch CallException");
  }

  private ObservationHandler<Observation.Context> recorder() {
    return new ObservationHandler<>() {
      @Override
      public void onStart(Observation.Context context) {
        started.add(context.getName());
      }

      @Override
      public void onStop(Observation.Context context) {
        Throwable error = context.getError();
        stopped.add(
            context.getName()
                + " "
                + context.getContextualName()
                + (error == null ? "" : " " + error.getClass().getSimpleName()));
      }

      @Override
      public boolean supportsContext(Observation.Context context) {
        return true;
      }
    };
  }
}
