package io.kaiku.streams.internal.observe;

import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.Registration;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The observer of a peer, and the metrics of its operations. Thread-safe. */
public final class Observations {

  /**
   * The most pairs of a destination and a name with metrics of their own. Each kind of operation
   * has this many, so that requests to ever new subjects do not displace the topics.
   */
  private static final int MAX_METERS = 128;

  private static final Logger LOG = LoggerFactory.getLogger(BusObserver.class);

  final OperationReporter reporter;

  private final String peerTag;
  private final String dataCentre;
  private final LogThrottle failureLog = new LogThrottle();
  private final Map<Kind, Map<Key, OperationMeter>> meters = new ConcurrentHashMap<>();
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
    setObserver(added);
    Runnable removal =
        () -> {
          setObserver(null);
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

  OperationMeter meterOf(Kind kind, String destination, String name) {
    var key = new Key(kind, destination, name);
    Map<Key, OperationMeter> ofKind =
        meters.computeIfAbsent(kind, first -> new ConcurrentHashMap<>());
    OperationMeter known = ofKind.get(key);
    if (known == null && ofKind.size() >= MAX_METERS) {
      known = ofKind.get(new Key(kind, MetricNames.OTHER, ""));
    }
    return known == null ? register(ofKind, key) : known;
  }

  void guard(Runnable callOfObserver) {
    try {
      callOfObserver.run();
    } catch (RuntimeException | LinkageError e) {
      onFailed(e);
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

  private synchronized OperationMeter register(Map<Key, OperationMeter> ofKind, Key wanted) {
    if (isStopped) {
      return new OperationMeter(nanos -> {}, System.nanoTime());
    }
    boolean fits = ofKind.size() < MAX_METERS || ofKind.containsKey(wanted);
    return ofKind.computeIfAbsent(
        fits ? wanted : new Key(wanted.kind, MetricNames.OTHER, ""),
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
