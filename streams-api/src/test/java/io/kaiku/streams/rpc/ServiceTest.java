package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.StringValue;
import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.CallException.Code;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.apache.pekko.stream.javadsl.AsPublisher;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.Publisher;

class ServiceTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  private static final CallOptions LONG_TIMEOUT =
      CallOptions.defaults().withTimeout(Duration.ofMinutes(1));

  private final EventBus server = BUSES.start("eu", "");
  private final EventBus client = BUSES.start("eu", "", server);
  private final AtomicLong produced = new AtomicLong();
  private final CompletableFuture<Throwable> sourceEnded = new CompletableFuture<>();
  private final Stock stock = client.rpc().service(Stock.class).client(LONG_TIMEOUT);

  record Level(String sku, int count) {}

  interface Stock {
    List<Level> levels(List<String> skus, int count, @Nullable String suffix);

    void clear();

    StringValue echo(StringValue value, byte[] raw);

    CompletionStage<String> caller();

    Publisher<String> watch(int bytes);

    CompletionStage<Integer> sum(Publisher<Integer> numbers);

    Flow.Publisher<Level> check(String prefix, Flow.Publisher<Integer> counts);

    default int first(String sku) {
      return levels(List.of(sku), 1, null).getFirst().count();
    }
  }

  private final class Warehouse implements Stock {
    @Override
    public List<Level> levels(List<String> skus, int count, @Nullable String suffix) {
      return skus.stream().map(sku -> new Level(sku + suffix, count)).toList();
    }

    @Override
    public void clear() {
      throw new CallException(Code.FAILED_PRECONDITION, "not empty");
    }

    @Override
    public StringValue echo(StringValue value, byte[] raw) {
      return StringValue.of(value.getValue() + raw.length);
    }

    @Override
    public CompletionStage<String> caller() {
      return CompletableFuture.supplyAsync(CallContext.current()::from);
    }

    @Override
    public Publisher<String> watch(int bytes) {
      return publish(
          Source.repeat("x".repeat(bytes))
              .map(
                  each -> {
                    produced.incrementAndGet();
                    return each;
                  })
              .watchTermination(
                  (unused, done) ->
                      done.whenComplete((value, failure) -> sourceEnded.complete(failure))));
    }

    @Override
    public CompletionStage<Integer> sum(Publisher<Integer> numbers) {
      return Source.fromPublisher(numbers)
          .runFold(0, Integer::sum, BUSES.system())
          .whenComplete((sum, failure) -> sourceEnded.complete(failure));
    }

    @Override
    public Flow.Publisher<Level> check(String prefix, Flow.Publisher<Integer> counts) {
      return FlowAdapters.toFlowPublisher(
          publish(
              Source.fromPublisher(FlowAdapters.toPublisher(counts))
                  .map(
                      count -> {
                        if (count < 0) {
                          throw new CallException(Code.OUT_OF_RANGE, "negative");
                        }
                        return new Level(prefix, count);
                      })));
    }
  }

  private static <T> Publisher<T> publish(Source<T, ?> source) {
    return source.runWith(Sink.asPublisher(AsPublisher.WITHOUT_FANOUT), BUSES.system());
  }

  @BeforeEach
  void serve() {
    server.rpc().serve(Stock.class, new Warehouse());
  }

  @Test
  void unaryMethodsTakeAndReturnOrdinaryTypes() {
    assertThat(stock.levels(List.of("a", "b"), 2, null))
        .containsExactly(new Level("anull", 2), new Level("bnull", 2));
    assertThat(stock.first("a")).isOne();
    assertThat(stock.echo(StringValue.of("n"), new byte[3]).getValue()).isEqualTo("n3");
    assertThat(Wait.value(stock.caller())).isEqualTo(client.id());
    assertThat(Failures.of(stock::clear))
        .hasMessageContaining("call of Stock.clear")
        .hasStackTraceContaining("ServiceTest")
        .matches(failure -> failure.code() == Code.FAILED_PRECONDITION);
    assertThat(stock).hasToString("client of Stock");
  }

  interface Greeter {
    String greet(String name, int times);
  }

  @Test
  void aCustomCodecReplacesJsonOnlyForItsType() {
    ServiceRules plainText =
        ServiceRules.open().withCodecs(type -> type.equals(String.class) ? Codec.utf8() : null);
    server.rpc().service(Greeter.class, plainText).serve(String::repeat);
    ServiceDefinition<Greeter> greeter = client.rpc().service(Greeter.class, plainText);
    assertThat(Wait.value(greeter.ready())).containsExactly(server.id());
    Greeter inJson = client.rpc().service(Greeter.class).client(LONG_TIMEOUT);

    assertThat(greeter.client(LONG_TIMEOUT).greet("hi", 2)).isEqualTo("hihi");
    assertThat(inJson.greet("hi", 1)).as("its quotes are echoed as text").isEqualTo("hi");
    assertThat(Failures.of(() -> inJson.greet("hi", 2)).code()).isEqualTo(Code.INTERNAL);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void streamsFlowInBothDirections(boolean local) {
    Stock called = local ? server.rpc().client(Stock.class) : stock;

    assertThat(Wait.value(called.sum(publish(Source.range(1, 1_000))))).isEqualTo(500_500);
    assertThat(Wait.value(called.sum(publish(Source.empty())))).isZero();
    Flow.Publisher<Level> levels =
        called.check("a", FlowAdapters.toFlowPublisher(publish(Source.range(1, 5_000))));
    assertThat(
            Wait.value(
                Source.fromPublisher(FlowAdapters.toPublisher(levels))
                    .map(Level::count)
                    .runWith(Sink.seq(), BUSES.system())))
        .isEqualTo(IntStream.rangeClosed(1, 5_000).boxed().toList());
  }

  @Test
  void anErrorEndsAStreamWithItsCode() {
    var received = CallbackSubscriber.<Level>into(new ArrayList<>());
    stock
        .check(
            "a",
            FlowAdapters.toFlowPublisher(
                publish(Source.from(List.of(1, -1)).concat(Source.never()))))
        .subscribe(received);

    assertThat(Failures.of(received.ended).code()).isEqualTo(Code.OUT_OF_RANGE);
  }

  @Test
  void aFailedStreamOfTheCallerIsNotTakenForItsEnd() {
    var failure = new CompletableFuture<Integer>();
    CompletionStage<Integer> sum =
        stock.sum(publish(Source.single(1).concat(Source.completionStage(failure))));
    failure.completeExceptionally(new IllegalStateException("disk full"));

    assertThat(Failures.of(sum))
        .hasMessageContaining("CANCELLED")
        .hasMessageContaining("disk full");
    assertThat(Wait.value(sourceEnded))
        .hasMessageContaining("CANCELLED")
        .as("the failure in the server")
        .isNotNull();
  }

  @Test
  void aSlowCallerHoldsBackOnlyItsOwnStreamAndCancellingEndsIt() {
    var slow = new CallbackSubscriber<String>(0, element -> {});
    FlowAdapters.toFlowPublisher(stock.watch(100_000)).subscribe(slow);
    Wait.until("the stream runs", () -> produced.get() > 0);

    IntStream.range(0, 200).forEach(i -> assertThat(stock.first("a")).isOne());
    assertThat(produced.get()).isLessThan(100);
    Wait.value(slow.subscription).cancel();
    Wait.value(sourceEnded);
  }

  @RpcService(name = "Stock")
  interface NewerStock {
    @RpcMethod(since = 1)
    String audit();

    @RpcMethod(name = "caller")
    String whoAmI();

    String undeclared();

    void clear(boolean dryRun);
  }

  @RpcService(name = "Stock", major = 2)
  interface IncompatibleStock {
    String caller();
  }

  @Test
  void callsGoOnlyToCompatibleVersions() {
    NewerStock newer = client.rpc().service(NewerStock.class).client(LONG_TIMEOUT);

    assertThat(newer.whoAmI()).isEqualTo(client.id());
    assertThat(Failures.of(newer::audit))
        .isInstanceOf(CallException.NoResponders.class)
        .hasMessageContaining("minor version 1");
    assertThat(Failures.of(newer::undeclared).code()).isEqualTo(Code.UNIMPLEMENTED);
    assertThat(Failures.of(() -> newer.clear(true))).hasMessageContaining("more than 0 arguments");
    assertThat(Failures.of(client.rpc().client(IncompatibleStock.class)::caller))
        .isInstanceOf(CallException.NoResponders.class);

    EventBus upgraded = BUSES.start("us", "", client);
    upgraded
        .rpc()
        .serve(
            NewerStock.class,
            new NewerStock() {
              @Override
              public String audit() {
                return "audited";
              }

              @Override
              public String whoAmI() {
                return "";
              }

              @Override
              public String undeclared() {
                return "";
              }

              @Override
              public void clear(boolean dryRun) {}
            });
    Wait.value(client.rpc().service(NewerStock.class).ready(2, Wait.TIMEOUT));
    assertThat(newer.audit()).isEqualTo("audited");
  }

  interface Clock {
    long remainingSeconds(int depth);
  }

  @Test
  void aNestedCallInheritsTheDeadline() {
    Clock inner =
        server
            .rpc()
            .service(Clock.class)
            .client(CallOptions.defaults().withTimeout(Duration.ofDays(1)));
    server
        .rpc()
        .serve(
            Clock.class,
            depth ->
                depth == 0
                    ? CallContext.current().remaining().orElseThrow().toSeconds()
                    : inner.remainingSeconds(depth - 1));

    assertThat(client.rpc().service(Clock.class).client(LONG_TIMEOUT).remainingSeconds(2))
        .isBetween(0L, 60L);
    assertThatThrownBy(CallContext::current).hasMessageContaining("serves no call");
  }

  interface Overloaded {
    void run();

    void run(int times);
  }

  interface Misplaced {
    void run(Flow.Publisher<String> lines, int times);
  }

  @Test
  void anUnusableInterfaceIsRefusedWithTheReason() {
    RpcSystem rpc = client.rpc();

    assertThatThrownBy(() -> rpc.client(Warehouse.class))
        .hasMessageContaining("is not an interface");
    assertThatThrownBy(() -> rpc.client(Overloaded.class))
        .hasMessageContaining("Overloaded.run has the name of another method");
    assertThatThrownBy(() -> rpc.client(Misplaced.class)).hasMessageContaining("in that place");
    assertThatThrownBy(() -> rpc.client(Supplier.class)).hasMessageContaining("type variable");
  }
}
