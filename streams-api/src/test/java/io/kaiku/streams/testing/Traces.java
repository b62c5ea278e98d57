package io.kaiku.streams.testing;

import io.kaiku.harness.Wait;
import io.kaiku.streams.observe.OpenTelemetryObserver;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.metrics.SdkMeterProvider;
import io.opentelemetry.sdk.testing.exporter.InMemoryMetricReader;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** An OpenTelemetry SDK without propagators that keeps its spans and metrics in memory. */
public final class Traces {
  public final InMemoryMetricReader metrics = InMemoryMetricReader.create();

  private final InMemorySpanExporter spans = InMemorySpanExporter.create();
  private final OpenTelemetrySdk sdk =
      OpenTelemetrySdk.builder()
          .setTracerProvider(
              SdkTracerProvider.builder()
                  .addSpanProcessor(SimpleSpanProcessor.create(spans))
                  .build())
          .setMeterProvider(SdkMeterProvider.builder().registerMetricReader(metrics).build())
          .build();

  public final OpenTelemetryObserver observer = OpenTelemetryObserver.create(sdk);

  /** Runs some work in a new span with the name {@code root}. */
  @SuppressWarnings("MustBeClosedChecker") // The try statement closes it.
  public <T> T inRoot(Supplier<T> work) {
    Span root = sdk.getTracer("test").spanBuilder("root").startSpan();
    Scope scope = root.makeCurrent();
    try (scope) {
      return work.get();
    } finally {
      root.end();
    }
  }

  public static String currentSpanId() {
    return Span.current().getSpanContext().getSpanId();
  }

  public List<SpanData> named(String name) {
    return spans.getFinishedSpanItems().stream().filter(s -> s.getName().equals(name)).toList();
  }

  /** Waits until a number of spans with a name have ended. */
  public List<SpanData> await(String name, int count) {
    Wait.until(count + " spans " + name + " have ended", () -> named(name).size() >= count);
    return named(name);
  }

  /** Waits until a span has ended. */
  public SpanData await(String id) {
    Wait.until("the span " + id + " has ended", () -> !withId(id).isEmpty());
    return withId(id).getFirst();
  }

  /** Returns the names from the root of a trace to one of its spans. */
  public List<String> pathTo(String id) {
    SpanData span = await(id);
    List<String> path =
        span.getParentSpanContext().isValid() ? pathTo(span.getParentSpanId()) : new ArrayList<>();
    path.add(span.getName());
    return path;
  }

  private List<SpanData> withId(String id) {
    return spans.getFinishedSpanItems().stream().filter(s -> s.getSpanId().equals(id)).toList();
  }
}
