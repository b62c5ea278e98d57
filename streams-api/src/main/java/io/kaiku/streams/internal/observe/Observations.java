package io.kaiku.streams.internal.observe;

import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.NameLimit;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.CallerContext;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The observer of a peer, and the metrics of its operations. Thread-safe. */
public final class Observations {

  /** For each kind of operation, the {@link NameLimit} of its series and span names. */
  private static final int NAMES = 128;

  private static final Logger LOG = LoggerFactory.getLogger(BusObserver.class);

  final OperationReporter reporter;

  private final String peerTag;
  private final String dataCentre;
  private final LogThrottle failureLog = new LogThrottle();
  private final Map<Kind, NameLimit> names = new ConcurrentHashMap<>();
  private final Map<Key, OperationMeter> meters = new ConcurrentHashMap<>();
  private final List<Runnable> removals = new ArrayList<>();
  private volatile @Nullable BusObserver observer;
  private boolean isStopped;

  private record Key(Kind kind, String destination, String name) {}

  public Observations(String peerTag, String dataCentre, OperationReporter reporter) {
    this.reporter = reporter;
    this.peerTag = peerTag;
    this.dataCentre = dataCentre;
  }

  /**
   * Uses an observer until the result is closed or the peer stops, unless the peer already has one.
   */
  public synchronized Registration install(BusObserver added) {
    if (observer != null || isStopped) {
      return () -> {};
    }
    Registration attached = added.attach();
    Registration tracer = CallerContext.add(() -> captureContext(added));
    setObserver(added);
    Runnable removal =
        () -> {
          setObserver(null);
          tracer.close();
          guard(attached::close);
        };
    removals.add(removal);
    return () -> runOnce(removal);
  }

  /**
   * Returns the place of some operations. This is cheap, and registers nothing.
   *
   * @param destination a topic, a subject or a service
   * @param name a subscription, a queue group or a method; may be empty
   */
  public OperationPoint point(Kind kind, String destination, String name) {
    return new OperationPoint(this, kind, destination, name);
  }

  /** Binds a peer's start to the caller's context, although the peer's observer comes later. */
  public static <T> CompletionStage<T> inContextOf(BusObserver observer, CompletionStage<T> start) {
    var shield = new Observations("", "", OperationReporter.NONE);
    Registration tracer = CallerContext.add(() -> shield.captureContext(observer));
    try (tracer) {
      return ContextFuture.of(start);
    }
  }

  /** Detaches the observer, and removes the metrics. */
  public synchronized void stop() {
    isStopped = true;
    List.copyOf(removals).forEach(this::runOnce);
  }

  /** Returns whether the peer has an observer. */
  public boolean isActive() {
    return observer != null;
  }

  @Nullable BusObserver observer() {
    return observer;
  }

  String dataCentre() {
    return dataCentre;
  }

  /** Returns whether a destination and a name appear in the tags of metrics and in span names. */
  boolean isNamed(Kind kind, String destination, String name) {
    return names
        .computeIfAbsent(kind, first -> new NameLimit(NAMES))
        .admits(destination + " " + name);
  }

  OperationMeter meterOf(Kind kind, String destination, String name) {
    Key key =
        isNamed(kind, destination, name)
            ? new Key(kind, destination, name)
            : new Key(kind, MetricNames.OTHER, "");
    OperationMeter known = meters.get(key);
    return known == null ? register(key) : known;
  }

  void guard(Runnable callOfObserver) {
    try {
      callOfObserver.run();
    } catch (RuntimeException | LinkageError e) {
      onFailed(e);
    }
  }

  /** Opens a scope of the observer, and shields the caller from its failures. */
  Registration open(Supplier<Registration> scopeOfObserver) {
    try {
      Registration scope = scopeOfObserver.get();
      return () -> guard(() -> scope.close());
    } catch (RuntimeException | LinkageError e) {
      onFailed(e);
      return () -> {};
    }
  }

  private @Nullable Supplier<Registration> captureContext(BusObserver tracer) {
    try {
      Supplier<Registration> context = tracer.captureContext();
      return context == null ? null : () -> open(context);
    } catch (RuntimeException | LinkageError e) {
      onFailed(e);
      return null;
    }
  }

  void onFailed(Throwable cause) {
    long count = failureLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.warn(
          "the observer has failed {} times, so traces are incomplete; the last failure follows",
          count,
          cause);
    }
  }

  private void setObserver(@Nullable BusObserver current) {
    observer = current;
    reporter.recent().setObserved(current != null);
  }

  private synchronized void runOnce(Runnable removal) {
    if (removals.remove(removal)) {
      removal.run();
    }
  }

  private synchronized OperationMeter register(Key wanted) {
    if (isStopped) {
      return new OperationMeter(nanos -> {}, System.nanoTime());
    }
    return meters.computeIfAbsent(
        wanted,
        key -> {
          Map<String, String> tags =
              Map.of(
                  "peer",
                  peerTag,
                  "operation",
                  key.kind.name().toLowerCase(Locale.ROOT),
                  "destination",
                  key.destination,
                  "name",
                  key.name);
          var meter =
              new OperationMeter(
                  Metrics.timer(MetricNames.OPERATION, tags, removals::add), System.nanoTime());
          removals.add(
              Metrics.sampledCounter(
                  MetricNames.OPERATIONS, tags, () -> meter.count(System.nanoTime())));
          removals.add(
              Metrics.sampledCounter(MetricNames.OPERATION_ERRORS, tags, meter.errors::sum));
          return meter;
        });
  }
}
