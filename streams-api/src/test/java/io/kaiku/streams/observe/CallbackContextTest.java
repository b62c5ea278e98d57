package io.kaiku.streams.observe;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.Traces;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kamon.Kamon;
import kamon.context.Context;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** The callbacks of each kind of stage run in the context in which its operation began. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CallbackContextTest {
  private static final Context.Key<String> TENANT = Context.key("tenant", "");

  @AutoClose private final TestBuses buses = new TestBuses();
  private final Traces traces = new Traces();
  private EventBus server;
  private EventBus bus;

  interface Stock {
    CompletionStage<String> count();
  }

  @BeforeAll
  void start(@TempDir Path directory) {
    server =
        buses.start(
            EventBus.builder()
                .listen("/memory/0")
                .dataFolder(directory)
                .keep("orders")
                .observer(KamonObserver.create()));
    bus = buses.start("eu", "", traces.observer, server);
    server.requests("stock", Codec.utf8(), Codec.utf8()).respond(request -> "7");
    server.rpc().serve(Stock.class, () -> CompletableFuture.completedStage("7"));
    server.topic("news", Codec.utf8()).subscribe(event -> {});
    Wait.value(bus.topic("news", Codec.utf8()).ready());
    Wait.value(bus.topic("orders", Codec.utf8()).durable().publish("tea"));
  }

  private Map<String, Supplier<CompletionStage<?>>> operations() {
    var stock = bus.requests("stock", Codec.utf8(), Codec.utf8());
    var orders = bus.topic("orders", Codec.utf8()).durable();
    var other = server.peer().id();
    return Map.ofEntries(
        operation("request", () -> stock.request("tea")),
        operation("request to all", () -> stock.requestAll("tea", Duration.ofMinutes(1))),
        operation("responders", stock::ready),
        operation("failure", () -> bus.requests("none", Codec.utf8(), Codec.utf8()).request("")),
        operation("call", () -> bus.rpc().client(Stock.class).count()),
        operation("live publish", () -> bus.topic("news", Codec.utf8()).publish("tea")),
        operation("plain publish", () -> bus.peer().topic("raw").publish(Bytes.utf8("tea"))),
        operation("durable publish", () -> orders.publish("tea")),
        operation("publish", () -> bus.topic("orders", Codec.utf8()).publish("tea")),
        operation("status", orders::status),
        operation("replay", () -> orders.replay(Start.beginning()).forEach(event -> {})),
        operation("subscription", () -> orders.createSubscription("a", Start.beginning())),
        operation("consumer", () -> orders.consumer("b").start(event -> {}).ready()),
        operation("stop", () -> bus.topic("news", Codec.utf8()).subscribe(event -> {}).stop()),
        operation("declaration", () -> bus.catalogue().declare(TopicDefinition.of("mails"))),
        operation("catalogue", () -> bus.catalogue().list()),
        operation("ping", () -> bus.peer().ping(other, 1, Duration.ofMillis(100), one -> {})),
        operation("identify", () -> bus.peer().identify(other)),
        operation("peers", () -> bus.peer().peers()),
        operation("end of a bus", () -> buses.start("eu", "").stop()));
  }

  private static Map.Entry<String, Supplier<CompletionStage<?>>> operation(
      String name, Supplier<CompletionStage<?>> start) {
    return Map.entry(name, start);
  }

  @TestFactory
  Stream<DynamicTest> withOpenTelemetryAndKamon() {
    return operations().entrySet().stream()
        .map(one -> DynamicTest.dynamicTest(one.getKey(), () -> check(one.getValue())));
  }

  private void check(Supplier<CompletionStage<?>> operation) {
    var scope = Kamon.storeContext(Context.of(TENANT, "acme"));
    List<CompletionStage<String>> seen;
    try (scope) {
      seen =
          traces.inRoot(
              () -> {
                CompletionStage<?> stage = operation.get();
                return List.of(
                    CompletableFuture.completedStage(current()),
                    stage.handle((value, failure) -> current()));
              });
    }

    assertThat(Wait.value(seen.get(1))).isEqualTo(Wait.value(seen.get(0))).endsWith("acme");
  }

  private static String current() {
    return Traces.currentSpanId() + " " + Kamon.currentContext().get(TENANT);
  }

  @Test
  void aPublishThatFollowsARequestIsInTheTraceOfTheCallerOnAnyThread() {
    var stock = bus.requests("stock", Codec.utf8(), Codec.utf8());
    var mails = bus.topic("notices", Codec.utf8());

    for (int i = 0; i < 25; i++) {
      Wait.value(traces.inRoot(() -> stock.request("tea").thenCompose(mails::publish)));
      Wait.value(traces.inRoot(() -> stock.request("tea").thenComposeAsync(mails::publish)));
    }

    assertThat(traces.await("publish notices", 50))
        .allSatisfy(
            span ->
                assertThat(traces.pathTo(span.getSpanId()))
                    .containsExactly("root", "publish notices"));
  }

  @Test
  void generatedSubjectsGetABoundedNumberOfSpanNames() {
    EventBus caller = buses.start("eu", "", traces.observer);

    for (int i = 0; i < 200; i++) {
      var unused = caller.requests("users." + i, Codec.utf8(), Codec.utf8()).request("");
    }
    var unused = caller.requests("taxes", Codec.utf8(), Codec.utf8()).request("");

    assertThat(traces.await("request", 72)).hasSize(72);
    assertThat(traces.await("request taxes", 1)).hasSize(1);
  }
}
