package io.kaiku.streams.observe;

import io.kaiku.node.metrics.TraceParent;
import io.kaiku.streams.Registration;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import kamon.Kamon;
import kamon.context.Context;
import kamon.trace.Identifier;
import kamon.trace.Span;
import kamon.trace.SpanBuilder;
import kamon.trace.Trace;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Traces the operations of a bus with Kamon, without its agent. It needs {@code
 * io.kamon:kamon-core_2.13}. Thread-safe.
 *
 * <pre>{@code
 * Kamon.initWithoutAttaching();
 * EventBus bus = EventBus.builder().observer(KamonObserver.create()).startBlocking();
 * }</pre>
 *
 * <p>The context travels in the headers {@code traceparent} and {@code tracestate}, whatever Kamon
 * uses for HTTP. Handlers run with their span in {@code Kamon.currentContext()}.
 */
public final class KamonObserver implements BusObserver {
  private static final Logger LOG = LoggerFactory.getLogger(KamonObserver.class);
  private static final String COMPONENT = "kaiku";
  private static final Context.Key<String> TRACE_STATE = Context.key(TraceParent.STATE_HEADER, "");

  /** The trace whose header has had the flag of a random ID, for which Kamon has no field. */
  private static final Context.Key<String> RANDOM_TRACE = Context.key("kaiku-random-trace", "");

  private static final Trace.SamplingDecision SAMPLE = decision("Sample");
  private static final Trace.SamplingDecision DO_NOT_SAMPLE = decision("DoNotSample");

  private final NewTraces newTraces;
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  private KamonObserver(NewTraces newTraces) {
    this.newTraces = newTraces;
  }

  /** Returns an observer that leaves the choice of the traces to Kamon's sampler. */
  public static KamonObserver create() {
    return new KamonObserver(NewTraces.ALL);
  }

  /**
   * Returns a copy in which only a share of the operations outside a trace begin one, subject to
   * Kamon's sampler. The others cost neither a span nor a header, which matters at high rates.
   *
   * @param share from 0 to 1
   */
  public KamonObserver withNewTraces(double share) {
    return new KamonObserver(new NewTraces(share));
  }

  @Override
  public Observation start(Operation operation) {
    Context context = Kamon.currentContext();
    if (NewTraces.followsHeaders(operation, !context.get(Span.Key()).isEmpty())) {
      context = withRemoteParent(context, operation.headers());
    }
    if (context.get(Span.Key()).isEmpty() && !newTraces.admits(operation)) {
      return Observation.NONE;
    }
    // Kamon's metrics of spans would have a series for each topic, without a limit.
    SpanBuilder builder = builderOf(operation).context(context).doNotTrackMetrics();
    if (context.get(Span.Key()).isEmpty()) {
      builder.traceId(newTraceId());
    }
    Span span = builder.start();
    if (span.isEmpty()) {
      if (!hasWarned.getAndSet(true)) {
        LOG.warn(
            "Kamon is not running, so nothing is traced; call Kamon.initWithoutAttaching() before"
                + " the bus starts");
      }
      return Observation.NONE;
    }
    if (!span.trace().samplingDecision().equals(DO_NOT_SAMPLE)) {
      describe(span, operation);
    }
    return new KamonSpan(span, context.withEntry(Span.Key(), span));
  }

  @Override
  public Registration leaveTrace() {
    return Kamon.storeContext(Kamon.currentContext().withEntry(Span.Key(), Span.Key().emptyValue()))
        ::close;
  }

  @Override
  public @Nullable Supplier<Registration> captureContext() {
    Context context = Kamon.currentContext();
    return context.isEmpty() ? null : () -> Kamon.storeContext(context)::close;
  }

  private static SpanBuilder builderOf(Operation operation) {
    String name = operation.spanName();
    return switch (operation.kind()) {
      case PUBLISH -> Kamon.producerSpanBuilder(name, COMPONENT);
      case PROCESS, BATCH -> Kamon.consumerSpanBuilder(name, COMPONENT);
      case SETTLE, REQUEST, CALL -> Kamon.clientSpanBuilder(name, COMPONENT);
      case RESPOND, SERVE -> Kamon.serverSpanBuilder(name, COMPONENT);
    };
  }

  private static void describe(Span span, Operation operation) {
    operation
        .attributes()
        .forEach(
            (name, value) -> {
              if (value instanceof Long number) {
                span.tag(name, number);
              } else {
                span.tag(name, value.toString());
              }
            });
  }

  /** Kamon's own reader takes only the flags {@code 01} as sampled, and none as not sampled. */
  private static Context withRemoteParent(Context context, Map<String, String> headers) {
    TraceParent parent = TraceParent.parse(headers.get(TraceParent.HEADER));
    if (parent == null) {
      return context;
    }
    Trace trace =
        Trace.create(identifier(parent.traceId()), parent.isSampled() ? SAMPLE : DO_NOT_SAMPLE);
    return context
        .withEntry(
            Span.Key(), new Span.Remote(identifier(parent.spanId()), Identifier.Empty(), trace))
        .withEntry(RANDOM_TRACE, parent.hasRandomId() ? parent.traceId() : "")
        .withEntry(TRACE_STATE, headers.getOrDefault(TraceParent.STATE_HEADER, ""));
  }

  /** By default, Kamon's trace IDs have only 8 bytes, which OTLP does not accept. */
  private static Identifier newTraceId() {
    byte[] id = new byte[16];
    ThreadLocalRandom.current().nextBytes(id);
    return new Identifier(HexFormat.of().formatHex(id), id);
  }

  private static Identifier identifier(String digits) {
    return new Identifier(digits, HexFormat.of().parseHex(digits));
  }

  /** Returns a nested Scala object, for which Java has no name. */
  private static Trace.SamplingDecision decision(String name) {
    Class<Trace.SamplingDecision> type = Trace.SamplingDecision.class;
    try {
      return type.cast(
          Class.forName(type.getName() + "$" + name + "$", true, type.getClassLoader())
              .getField("MODULE$")
              .get(null));
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this version of Kamon lacks " + name, e);
    }
  }

  private record KamonSpan(Span span, Context context) implements Observation {
    @Override
    public Map<String, String> headers() {
      // A trace that the application has begun may have a short ID.
      String traceId = span.trace().id().string();
      String parent =
          new TraceParent(
                  "0".repeat(32 - traceId.length()) + traceId,
                  span.id().string(),
                  span.trace().samplingDecision().equals(SAMPLE),
                  traceId.equals(context.get(RANDOM_TRACE)))
              .format();
      String state = Objects.requireNonNullElse(context.get(TRACE_STATE), "");
      return state.isEmpty()
          ? Map.of(TraceParent.HEADER, parent)
          : Map.of(TraceParent.HEADER, parent, TraceParent.STATE_HEADER, state);
    }

    @Override
    public Registration enter() {
      return Kamon.storeContext(context)::close;
    }

    @Override
    public void end(@Nullable Throwable failure) {
      if (failure != null) {
        span.fail(failure);
      }
      span.finish();
    }
  }
}
