package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.error.Causes;
import io.kaiku.node.metrics.NameLimit;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.observe.OpenTelemetryObserver;
import io.kaiku.streams.overlay.Sighting;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.TraceFlags;
import io.opentelemetry.api.trace.TraceState;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.exporter.otlp.internal.OtlpSpanExporterProvider;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.autoconfigure.ResourceConfiguration;
import io.opentelemetry.sdk.autoconfigure.spi.ConfigProperties;
import io.opentelemetry.sdk.autoconfigure.spi.ConfigurationException;
import io.opentelemetry.sdk.autoconfigure.spi.internal.DefaultConfigProperties;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.IdGenerator;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.SdkTracerProviderBuilder;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kamon.Kamon;
import kamon.tag.Tag;

/**
 * Exports traced events to an OpenTelemetry collector, one span per hop.
 *
 * <p>Each peer exports only its own hop. Trace and span ids are hashes of the event id and the
 * PeerId, so the spans of all peers form one tree without any trace context in the event.
 */
final class TraceExporter implements AutoCloseable {
  private static final int MAX_QUEUED_SPANS = 1_000;
  private static final Duration EXPORT_INTERVAL = Duration.ofSeconds(1);
  private static final long FLUSH_TIMEOUT_S = 2;
  private static final int NAMED_TOPICS = 128;
  private static final int TRACE_BYTES = 16;
  private static final int SPAN_BYTES = 8;

  private final String self;
  private final String dataCentre;
  private final NameLimit topics = new NameLimit(NAMED_TOPICS);
  private final NextIds ids = new NextIds();
  private final SdkTracerProvider provider;
  private final SdkTracerProvider operations;
  private final Tracer tracer;
  private final Registration registration;

  /**
   * Starts exporting.
   *
   * @throws CommandException if a variable is invalid
   */
  TraceExporter(Peer peer, Map<String, String> environment) {
    this.self = peer.id().toString();
    this.dataCentre = peer.dataCentre(peer.id());
    SdkTracerProviderBuilder builder = builder(OtlpSettings.properties(environment));
    this.operations = builder.build();
    this.provider = builder.setIdGenerator(ids).build();
    this.tracer = provider.get("kaiku");
    this.registration = peer.overlay().listen(this::export);
  }

  /** Returns an observer that adds this peer's spans to the traces of its clients. */
  @SuppressWarnings("UnnecessaryMethodReference") // It leaves out the method attach.
  BusObserver observer() {
    var sdk = OpenTelemetrySdk.builder().setTracerProvider(operations).build();
    // Kamon has the metrics, so only the spans are taken.
    return OpenTelemetryObserver.create(sdk).withNewTraces(0)::start;
  }

  /** The providers of the builder share its processor, so shutting one down flushes all. */
  private static SdkTracerProviderBuilder builder(Map<String, String> settings) {
    try {
      var properties = DefaultConfigProperties.createFromMap(settings);
      var resource = resource(properties);
      var exporter = new OtlpSpanExporterProvider().createExporter(properties);
      return SdkTracerProvider.builder()
          .setResource(resource)
          .addSpanProcessor(
              BatchSpanProcessor.builder(exporter)
                  .setMaxQueueSize(MAX_QUEUED_SPANS)
                  .setScheduleDelay(EXPORT_INTERVAL)
                  .build());
    } catch (ConfigurationException | IllegalArgumentException | IllegalStateException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "cannot export traces ("
              + Causes.describe(e)
              + "); correct the OTEL_* environment variables",
          e);
    }
  }

  private static Resource resource(ConfigProperties properties) {
    var environment = Kamon.environment();
    var defaults =
        Resource.getDefault().toBuilder()
            .put("service.name", "kaiku")
            .put("service.instance.id", environment.instance())
            .put("host.name", environment.host());
    environment
        .tags()
        .all()
        .foreach(tag -> defaults.put(tag.key(), String.valueOf(Tag.unwrapValue(tag))));
    return defaults.build().merge(ResourceConfiguration.createEnvironmentResource(properties));
  }

  /** Queues the span of one hop without blocking; the span is dropped if the queue is full. */
  private synchronized void export(Sighting sighting) {
    boolean own = sighting.publisher().equals(self);
    var at = Instant.EPOCH.plusNanos((long) (sighting.atMs() * 1e6));
    ids.trace = identifier(sighting.event(), TRACE_BYTES);
    ids.span = identifier(sighting.event() + self, SPAN_BYTES);
    String operation = own ? "send" : "receive";
    tracer
        .spanBuilder(
            topics.admits(sighting.topic()) ? operation + " " + sighting.topic() : operation)
        .setParent(own ? Context.root() : previousHop(sighting))
        .setSpanKind(own ? SpanKind.PRODUCER : SpanKind.CONSUMER)
        .setAttribute("kaiku.peer", self)
        .setAttribute("kaiku.data_centre", dataCentre)
        .setAttribute("messaging.system.name", "kaiku")
        .setAttribute("messaging.operation.name", operation)
        // The type receive is for a consumer that polls.
        .setAttribute("messaging.operation.type", own ? "send" : "process")
        .setAttribute("messaging.destination.name", sighting.topic())
        .setAttribute("messaging.message.id", sighting.event())
        .setStartTimestamp(at)
        .startSpan()
        .end(at);
  }

  private Context previousHop(Sighting sighting) {
    var span = identifier(sighting.event() + sighting.via(), SPAN_BYTES);
    return Context.root()
        .with(
            Span.wrap(
                SpanContext.createFromRemoteParent(
                    ids.trace, span, TraceFlags.getSampled(), TraceState.getDefault())));
  }

  private static String identifier(String input, int bytes) {
    return Sha256.of(Bytes.utf8(input)).slice(0, bytes).hex();
  }

  @Override
  public void close() {
    registration.close();
    provider.shutdown().join(FLUSH_TIMEOUT_S, TimeUnit.SECONDS);
  }

  /** Gives the SDK the ids of the span that {@link #export} is starting, under its lock. */
  private static final class NextIds implements IdGenerator {
    String trace = "";
    String span = "";

    @Override
    public String generateTraceId() {
      return trace;
    }

    @Override
    public String generateSpanId() {
      return span;
    }
  }
}
