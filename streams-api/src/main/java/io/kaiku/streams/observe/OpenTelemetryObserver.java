package io.kaiku.streams.observe;

import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.TraceParent;
import io.kaiku.streams.Registration;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Traces the operations of a bus with OpenTelemetry, without its agent, and exports all of Kaiku's
 * metrics through it. It needs {@code io.opentelemetry:opentelemetry-api}. The buses of a process
 * should share one instance. Thread-safe.
 *
 * <pre>{@code
 * EventBus bus =
 *     EventBus.builder().observer(OpenTelemetryObserver.create(openTelemetry)).startBlocking();
 * }</pre>
 *
 * <p>The context travels in the headers {@code traceparent} and {@code tracestate}, and in those of
 * any other configured propagators. Handlers run with their span in {@code Context.current()}.
 */
public final class OpenTelemetryObserver implements BusObserver {
  private static final String SCOPE = "io.kaiku";

  private final Tracer tracer;
  private final TextMapPropagator propagator;
  private final OpenTelemetryExporter metrics;
  private final NewTraces newTraces;

  private OpenTelemetryObserver(
      Tracer tracer,
      TextMapPropagator propagator,
      OpenTelemetryExporter metrics,
      NewTraces newTraces) {
    this.tracer = tracer;
    this.propagator = propagator;
    this.metrics = metrics;
    this.newTraces = newTraces;
  }

  /** Returns an observer that leaves the choice of the traces to the sampler of the SDK. */
  public static OpenTelemetryObserver create(OpenTelemetry openTelemetry) {
    Metrics.enable();
    // An SDK from its builder has no propagator.
    TextMapPropagator configured = openTelemetry.getPropagators().getTextMapPropagator();
    return new OpenTelemetryObserver(
        openTelemetry.getTracer(SCOPE),
        configured.fields().contains(TraceParent.HEADER)
            ? configured
            : TextMapPropagator.composite(W3CTraceContextPropagator.getInstance(), configured),
        new OpenTelemetryExporter(openTelemetry.getMeter(SCOPE)),
        NewTraces.ALL);
  }

  /**
   * Returns a copy in which only a share of the operations outside a trace begin one, subject to
   * the sampler. The others cost neither a span nor a header, which matters at high rates.
   *
   * @param share from 0 to 1
   */
  public OpenTelemetryObserver withNewTraces(double share) {
    return new OpenTelemetryObserver(tracer, propagator, metrics, new NewTraces(share));
  }

  @Override
  public Registration attach() {
    return metrics.attach();
  }

  @Override
  public Observation start(Operation operation) {
    Context context = Context.current();
    if (NewTraces.followsHeaders(operation, hasSpan(context))) {
      context = propagator.extract(context, operation.headers(), new HeaderGetter());
    }
    if (!hasSpan(context) && !newTraces.admits(operation)) {
      return Observation.NONE;
    }
    Span span = builderOf(operation).setParent(context).startSpan();
    return new OpenSpan(span, context.with(span), propagator);
  }

  @Override
  @SuppressWarnings("MustBeClosedChecker") // The caller closes it.
  public Registration leaveTrace() {
    return Span.getInvalid().makeCurrent()::close;
  }

  @Override
  @SuppressWarnings("MustBeClosedChecker") // The caller closes it.
  public @Nullable Supplier<Registration> captureContext() {
    Context context = Context.current();
    return context.equals(Context.root()) ? null : () -> context.makeCurrent()::close;
  }

  private static boolean hasSpan(Context context) {
    return Span.fromContext(context).getSpanContext().isValid();
  }

  private SpanBuilder builderOf(Operation operation) {
    SpanBuilder builder =
        tracer
            .spanBuilder(operation.spanName())
            .setSpanKind(
                switch (operation.kind()) {
                  case PUBLISH -> SpanKind.PRODUCER;
                  case PROCESS, BATCH -> SpanKind.CONSUMER;
                  case SETTLE, REQUEST, CALL -> SpanKind.CLIENT;
                  case RESPOND, SERVE -> SpanKind.SERVER;
                });
    operation
        .attributes()
        .forEach(
            (name, value) -> {
              if (value instanceof Long number) {
                builder.setAttribute(name, number);
              } else {
                builder.setAttribute(name, value.toString());
              }
            });
    for (Observation link : operation.links()) {
      if (link instanceof OpenSpan linked) {
        builder.addLink(linked.span.getSpanContext());
      }
    }
    return builder;
  }

  private static final class HeaderGetter implements TextMapGetter<Map<String, String>> {
    @Override
    @SuppressWarnings("deprecation") // Earlier versions of the API need it.
    public Iterable<String> keys(Map<String, String> headers) {
      return headers.keySet();
    }

    @Override
    public @Nullable String get(@Nullable Map<String, String> headers, String name) {
      return headers == null ? null : headers.get(name.toLowerCase(Locale.ROOT));
    }
  }

  private record OpenSpan(Span span, Context context, TextMapPropagator propagator)
      implements Observation {
    @Override
    public Map<String, String> headers() {
      Map<String, String> headers = new LinkedHashMap<>();
      propagator.inject(context, headers, (carrier, name, value) -> headers.put(name, value));
      return headers;
    }

    @Override
    @SuppressWarnings("MustBeClosedChecker") // The caller closes it.
    public Registration enter() {
      return context.makeCurrent()::close;
    }

    @Override
    public void end(@Nullable Throwable failure) {
      if (failure != null) {
        span.recordException(failure)
            .setAttribute("error.type", failure.getClass().getName())
            .setStatus(StatusCode.ERROR);
      }
      span.end();
    }
  }
}
