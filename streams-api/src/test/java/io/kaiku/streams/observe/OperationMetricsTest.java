package io.kaiku.streams.observe;

import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.observe.BusObserver.Observation;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.Traces;
import io.opentelemetry.sdk.metrics.data.DoublePointData;
import io.opentelemetry.sdk.metrics.data.HistogramPointData;
import io.opentelemetry.sdk.metrics.data.PointData;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The metrics of operations, and what an observer must not change. */
class OperationMetricsTest {
  @AutoClose private final TestBuses buses = new TestBuses();
  private final Traces traces = new Traces();

  @Test
  void operationsAreCountedWithoutATraceAndASettlementEndsTheirTiming(@TempDir Path directory) {
    EventBus bus =
        buses.start(
            "eu",
            "durable.keep = [orders], node.data-folder = "
                + ConfigUtil.quoteString(directory.toString()),
            traces.observer.withNewTraces(0));
    var orders = bus.topic("orders", Codec.utf8()).durable();
    var headers = new CompletableFuture<Map<String, String>>();
    orders
        .consumer("billing")
        .retry(2, Duration.ZERO)
        .source()
        .runForeach(
            message -> {
              if (message.attempt() == 1) {
                message.retry("the bank is closed");
              } else if (message.acknowledge()) {
                headers.complete(message.headers());
              }
            },
            buses.system());

    Wait.value(orders.publish("tea"));

    assertThat(Wait.value(headers)).doesNotContainKey("traceparent");
    assertThat(traces.named("publish orders")).isEmpty();
    Wait.until(
        "the operations are counted",
        () ->
            values(bus, MetricNames.OPERATION)
                    .equals(Map.of("publish orders ", 1L, "process orders billing", 2L))
                && values(bus, MetricNames.OPERATION_ERRORS)
                    .equals(Map.of("publish orders ", 0L, "process orders billing", 1L)));
    assertThat(values(bus, MetricNames.DURABLE_PUBLISHED)).containsValue(1L);
  }

  @Test
  void aMessageThatIsNeverSettledIsAnError(@TempDir Path directory) {
    EventBus bus =
        buses.start(
            "eu",
            "durable.keep = [orders], streams.shutdown-timeout = 4s, node.data-folder = "
                + ConfigUtil.quoteString(directory.toString()),
            traces.observer);
    var orders = bus.topic("orders", Codec.utf8()).durable();
    orders
        .consumer("dropping")
        .timeout(Duration.ofMillis(200))
        .retry(1_000, Duration.ZERO)
        .startAcknowledging(message -> {});
    orders.consumer("failing").timeout(Duration.ofHours(1)).source().take(1).run(buses.system());

    Wait.value(orders.publish("tea"));

    for (String name : List.of("process orders dropping", "process orders failing")) {
      Wait.until(name, () -> values(bus, MetricNames.OPERATION_ERRORS).getOrDefault(name, 0L) > 0);
    }
  }

  @Test
  void anUntracedMessageDoesNotJoinTheTraceOfItsThread() {
    var topic = buses.start("eu", "", traces.observer.withNewTraces(0)).topic("news", Codec.utf8());
    var received = new CompletableFuture<Message<String>>();
    topic.consumer().start(received::complete);
    Wait.value(topic.publish("tea"));
    Message<String> message = Wait.value(received);

    assertThat(traces.inRoot(() -> message.inContext(Traces::currentSpanId))).matches("0+");
  }

  @Test
  void theNumberOfSeriesIsBoundedAndAStoppedPeerHasNone() {
    EventBus bus = buses.start("eu", "", traces.observer.withNewTraces(0));
    buses.start("eu", "", traces.observer);

    for (int i = 0; i < 300; i++) {
      Object failed = bus.topic("t" + i, Codec.utf8()).publish(null);
      assertThat(failed)
          .as("so that the failure is logged")
          .isInstanceOfSatisfying(
              ObservedFuture.class, it -> assertThat(it.isObserved()).isFalse());
      assertThat((CompletableFuture<?>) failed).isCompletedExceptionally();
    }

    var unused = bus.requests("prices", Codec.utf8(), Codec.utf8()).request("tea");

    assertThat(values(bus, MetricNames.OPERATION_ERRORS))
        .hasSize(130)
        .containsKey("request prices ")
        .containsEntry("publish _other ", 172L);
    bus.close();
    assertThat(values(bus, MetricNames.OPERATION_ERRORS)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"start", "null", "headers", "name", "enter", "leave", "end"})
  void aBrokenObserverFailsNoOperation(String fault) {
    EventBus bus =
        buses.start(
            "eu",
            "",
            operation -> {
              failIf(fault, "start");
              return fault.equals("null") ? null : new Broken(fault);
            });
    var echo = bus.requests("echo", Codec.utf8(), Codec.utf8());
    echo.respond(request -> request.value());
    var topic = bus.topic("orders", Codec.utf8());
    var response = new CompletableFuture<String>();
    topic.subscribe(event -> response.complete(Wait.value(echo.request(event.value()))));

    Wait.value(topic.publish("tea"));

    assertThat(Wait.value(response)).isEqualTo("tea");
  }

  @ParameterizedTest
  @ValueSource(doubles = {-0.1, 5, Double.NaN})
  void aShareOutsideItsRangeIsRefused(double share) {
    assertThatThrownBy(() -> KamonObserver.create().withNewTraces(share))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("0.01 for 1 %");
  }

  private static void failIf(String fault, String place) {
    if (fault.equals(place)) {
      throw new IllegalStateException(place);
    }
  }

  private record Broken(String fault) implements Observation {
    @Override
    public Map<String, String> headers() {
      failIf(fault, "headers");
      return Map.of(fault.equals("name") ? "not a name" : "trace", "1");
    }

    @Override
    public Registration enter() {
      failIf(fault, "enter");
      return () -> failIf(fault, "leave");
    }

    @Override
    public void end(Throwable failure) {
      failIf(fault, "end");
    }
  }

  /** Returns the counts of a peer's series, by their operation, destination and name. */
  private Map<String, Long> values(EventBus bus, String metric) {
    String peer = Metrics.peerTag(bus.peer().id());
    Map<String, Long> values = new TreeMap<>();
    traces.metrics.collectAllMetrics().stream()
        .filter(data -> data.getName().equals(metric))
        .flatMap(data -> data.getData().getPoints().stream())
        .filter(point -> peer.equals(tag(point, "peer")))
        .forEach(
            point ->
                values.merge(
                    String.join(
                        " ",
                        tag(point, "operation"),
                        tag(point, "destination"),
                        tag(point, "name")),
                    point instanceof HistogramPointData histogram
                        ? histogram.getCount()
                        : (long) ((DoublePointData) point).getValue(),
                    Long::sum));
    return values;
  }

  private static String tag(PointData point, String name) {
    return point.getAttributes().get(stringKey(name));
  }
}
