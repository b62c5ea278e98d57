package io.kaiku.lab.bench.worker;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.observe.KamonObserver;
import io.kaiku.streams.observe.OpenTelemetryObserver;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.metrics.InstrumentType;
import io.opentelemetry.sdk.metrics.SdkMeterProvider;
import io.opentelemetry.sdk.metrics.data.AggregationTemporality;
import io.opentelemetry.sdk.metrics.data.MetricData;
import io.opentelemetry.sdk.metrics.export.MetricExporter;
import io.opentelemetry.sdk.metrics.export.PeriodicMetricReader;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.Arrays;
import java.util.Collection;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import kamon.Kamon;

/**
 * Measures what an observer costs. Separate runs differ by more than that, so all workers of one
 * run switch theirs on and off together, by the clock. The observer records metrics and traces 1 %
 * of the operations, but sends neither out of the process.
 */
public final class ObserverSwitch {
  /** The system property that names the library of a worker. */
  public static final String PROPERTY = "bench.observer";

  /** The value of {@link #PROPERTY} for an observer with Kamon that is never switched off. */
  public static final String ALWAYS = "always";

  private static final double SHARE = 0.01;

  /** No divisor of a second, so that periodic work does not always fall into one kind of slice. */
  private static final long SLICE_MS = 430;

  /** The start of a slice is not measured, because the queues still hold the previous one. */
  private static final long SETTLING_MS = 125;

  private ObserverSwitch() {}

  /** Returns whether this process is a worker that switches its observer. */
  public static boolean isEnabled() {
    return !System.getProperty(PROPERTY, ALWAYS).equals(ALWAYS);
  }

  /**
   * Starts the bus of a worker, and the switching if it has an observer. Only a sender begins
   * traces. The seed and the data centre may be empty.
   */
  public static EventBus start(String seed, String dataCentre, boolean isSender) {
    var builder = EventBus.builder().listen(CommandPeer.LOOPBACK);
    if (!dataCentre.isEmpty()) {
      builder.dataCentre(dataCentre);
    }
    if (!seed.isEmpty()) {
      builder.seeds(seed);
    }
    if (System.getProperty(PROPERTY) == null) {
      return builder.startBlocking();
    }
    double share = isSender ? SHARE : 0;
    if (!isEnabled()) {
      return builder.observer(withKamon(share)).startBlocking();
    }
    BusObserver observer =
        "kamon".equals(System.getProperty(PROPERTY))
            ? withKamon(share)
            : WithOpenTelemetry.observer(share);
    EventBus bus = builder.startBlocking();
    Thread.ofPlatform()
        .daemon()
        .name("observer-switch")
        .start(() -> alternate(bus.peer(), observer));
    return bus;
  }

  /**
   * Follows a number of operations for about some seconds. Returns their rate with the observer in
   * percent of the rate without it, as the median over all pairs of adjacent slices.
   */
  public static double measure(LongSupplier operations, int seconds) {
    long first = nextSlice();
    double[] percents = new double[(int) Math.max(1, seconds * 1_000L / SLICE_MS - 2)];
    double before = rateIn(first, operations);
    for (int i = 0; i < percents.length; i++) {
      long slice = first + 1 + i;
      double rate = rateIn(slice, operations);
      percents[i] = 100 * (isObserved(slice) ? rate / before : before / rate);
      before = rate;
    }
    Arrays.sort(percents);
    return percents[percents.length / 2];
  }

  private static double rateIn(long slice, LongSupplier operations) {
    awaitTime(slice * SLICE_MS + SETTLING_MS);
    long startNanos = System.nanoTime();
    long before = operations.getAsLong();
    awaitTime((slice + 1) * SLICE_MS);
    return Math.max(1, operations.getAsLong() - before) / (1.0 + (System.nanoTime() - startNanos));
  }

  private static void alternate(Peer peer, BusObserver observer) {
    Registration installed = () -> {};
    while (true) {
      long slice = nextSlice();
      awaitTime(slice * SLICE_MS);
      installed.close();
      if (isObserved(slice)) {
        installed = peer.runtime().observe(observer);
      }
    }
  }

  private static boolean isObserved(long slice) {
    return slice % 2 == 1;
  }

  private static long nextSlice() {
    return System.currentTimeMillis() / SLICE_MS + 1;
  }

  private static void awaitTime(long epochMs) {
    while (System.currentTimeMillis() < epochMs) {
      LockSupport.parkUntil(epochMs);
    }
  }

  private static BusObserver withKamon(double share) {
    Kamon.initWithoutAttaching(
        ConfigFactory.parseString(
                """
                kamon.init.hide-banner = yes
                kamon.trace.sampler = always
                kamon.prometheus.start-embedded-http-server = no
                kamon.modules { host-metrics.enabled = no, process-metrics.enabled = no }
                """)
            .withFallback(ConfigFactory.load()));
    return KamonObserver.create().withNewTraces(share);
  }

  /** Is a class of its own, so that the other workers need no OpenTelemetry. */
  private static final class WithOpenTelemetry {
    private WithOpenTelemetry() {}

    static BusObserver observer(double share) {
      var spans = BatchSpanProcessor.builder(SpanExporter.composite()).build();
      var metrics = PeriodicMetricReader.create(new DiscardedMetrics());
      return OpenTelemetryObserver.create(
              OpenTelemetrySdk.builder()
                  .setTracerProvider(SdkTracerProvider.builder().addSpanProcessor(spans).build())
                  .setMeterProvider(
                      SdkMeterProvider.builder().registerMetricReader(metrics).build())
                  .build())
          .withNewTraces(share);
    }
  }

  /** An SDK without an exporter would not record metrics at all. */
  private static final class DiscardedMetrics implements MetricExporter {
    @Override
    public AggregationTemporality getAggregationTemporality(InstrumentType type) {
      return AggregationTemporality.CUMULATIVE;
    }

    @Override
    public CompletableResultCode export(Collection<MetricData> metrics) {
      return CompletableResultCode.ofSuccess();
    }

    @Override
    public CompletableResultCode flush() {
      return CompletableResultCode.ofSuccess();
    }

    @Override
    public CompletableResultCode shutdown() {
      return CompletableResultCode.ofSuccess();
    }
  }
}
