package io.kaiku.streams.observe;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.Traces;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.StatusCode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import kamon.Kamon;
import kamon.Kamon$;
import org.apache.pekko.stream.javadsl.AsPublisher;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.Publisher;

/** The traces of calls, also through a service that uses Kamon. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ObservedCallsTest {
  private static final String TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";

  @AutoClose private final TestBuses buses = new TestBuses();

  @AutoClose("shutdownNow")
  private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();

  private final Traces traces = new Traces();
  private EventBus server;
  private EventBus caller;
  private EventBus plain;
  private Stock stock;

  /** Each method returns the ID of the span in which it runs. */
  interface Stock {
    String now();

    CompletionStage<String> later();

    Publisher<String> watch();

    String fail();
  }

  private final class Warehouse implements Stock {
    @Override
    public String now() {
      return Traces.currentSpanId();
    }

    @Override
    public CompletionStage<String> later() {
      return CompletableFuture.completedStage(Traces.currentSpanId());
    }

    @Override
    public Publisher<String> watch() {
      return Source.repeat(Traces.currentSpanId())
          .runWith(Sink.asPublisher(AsPublisher.WITHOUT_FANOUT), buses.system());
    }

    @Override
    public String fail() {
      throw new IllegalStateException("the shelf has collapsed");
    }
  }

  @BeforeAll
  void start() {
    // Starting all of Kamon would sample the gauges of every other test's peers.
    Kamon$.MODULE$.tracer().bindScheduler(scheduler);
    server = buses.start("eu", "", traces.observer);
    EventBus kamon = buses.start("eu", "", KamonObserver.create(), server);
    caller = buses.start("us", "", traces.observer, server, kamon);
    plain = buses.start("us", "", kamon);
    server.rpc().serve(Stock.class, new Warehouse());
    subject(server, "span").respond(request -> Traces.currentSpanId());
    subject(server, "context")
        .respond(
            request -> {
              SpanContext context = Span.current().getSpanContext();
              return String.join(
                  " ",
                  context.getTraceId(),
                  context.getTraceFlags().asHex(),
                  context.getTraceState().get("shop"));
            });
    subject(kamon, "middle")
        .respond(
            request ->
                Kamon.currentSpan().parentId().string()
                    + " "
                    + Wait.value(subject(kamon, "context").request("")));
    Wait.value(subject(caller, "span").ready());
    Wait.value(subject(kamon, "context").ready());
    Wait.value(subject(plain, "middle").ready());
    Wait.value(subject(caller, "middle").ready());
    stock = caller.rpc().client(Stock.class);
  }

  private static RequestTopic<String, String> subject(EventBus bus, String name) {
    return bus.requests(name, Codec.utf8(), Codec.utf8());
  }

  @Test
  void everyKindOfCallContinuesTheTraceOfTheCaller() {
    RequestTopic<String, String> span = subject(caller, "span");

    assertThat(traces.pathTo(Wait.value(traces.inRoot(() -> span.request("")))))
        .containsExactly("root", "request span", "respond span");
    var replies = Wait.value(traces.inRoot(() -> span.requestAll("", Duration.ofMinutes(1))));
    assertThat(traces.pathTo(replies.values().firstEntry().getValue()))
        .containsExactly("root", "request span", "respond span");
    assertThat(traces.pathTo(traces.inRoot(stock::now)))
        .containsExactly("root", "Stock/now", "Stock/now");
    assertThat(traces.pathTo(Wait.value(traces.inRoot(stock::later))))
        .containsExactly("root", "Stock/later", "Stock/later");
  }

  @Test
  void aStreamThatItsCallerCancelsHasNotFailed() {
    Wait.value(Source.fromPublisher(stock.watch()).runWith(Sink.head(), buses.system()));

    assertThat(traces.await("Stock/watch", 2))
        .allMatch(span -> span.getStatus().getStatusCode() == StatusCode.UNSET);
  }

  @Test
  void onlyTheSpanOfTheServerHasTheCauseOfItsFailure() {
    assertThatThrownBy(stock::fail).isInstanceOf(CallException.class);

    assertThat(traces.await("Stock/fail", 2))
        .map(span -> span.getAttributes().toString())
        .satisfiesExactly(
            served -> assertThat(served).contains("java.lang.IllegalStateException"),
            called -> assertThat(called).contains(CallException.class.getName()));
  }

  @Test
  void aResponseThatIsTooLargeIsAFailureOfTheServer() {
    subject(server, "large").respond(request -> "x".repeat(20 << 20));
    Wait.value(subject(caller, "large").ready());

    Wait.value(subject(caller, "large").request("").exceptionally(failure -> ""));

    assertThat(traces.await("respond large", 1).getFirst().getStatus().getStatusCode())
        .isEqualTo(StatusCode.ERROR);
  }

  @Test
  void aCallWithoutRoomForTheContextIsMadeWithoutIt() {
    CallOptions full = CallOptions.defaults();
    for (int i = 0; i < 64; i++) {
      full = full.withHeader("h" + i, "");
    }
    subject(server, "/bare/1").respond(request -> Traces.currentSpanId());
    Wait.value(subject(caller, "/bare/1").ready());

    assertThat(traces.pathTo(Wait.value(subject(caller, "span").request("", full))))
        .containsExactly("respond span");
    assertThat(traces.pathTo(Wait.value(subject(caller, "/bare/1").request(""))))
        .containsExactly("respond /bare/1");
  }

  @Test
  void aTraceOfOpenTelemetryPassesThroughKamon() {
    String[] seen = Wait.value(subject(caller, "middle").request("")).split(" ", -1);

    assertThat(traces.await(seen[0]).getName()).isEqualTo("request middle");
    assertThat(traces.await(seen[0]).getTraceId()).isEqualTo(seen[1]);
    assertThat(seen[2]).isEqualTo(traces.await(seen[0]).getSpanContext().getTraceFlags().asHex());
  }

  @ParameterizedTest
  @ValueSource(strings = {"00", "01", "02", "03"})
  void kamonPassesOnTheDecisionAndTheState(String flags) {
    CallOptions options =
        CallOptions.defaults()
            .withHeader("traceparent", "00-" + TRACE + "-00f067aa0ba902b7-" + flags)
            .withHeader("tracestate", "shop=7");

    assertThat(Wait.value(subject(plain, "middle").request("", options)))
        .isEqualTo("00f067aa0ba902b7 " + TRACE + " " + flags + " 7");
  }

  @Test
  void aTraceThatKamonBeginsHasAValidId() {
    CallOptions malformed = CallOptions.defaults().withHeader("traceparent", "00-xyz");

    assertThat(Wait.value(subject(plain, "middle").request("", malformed)))
        .matches(" (?!0{16})[0-9a-f]{32} .*");
  }
}
