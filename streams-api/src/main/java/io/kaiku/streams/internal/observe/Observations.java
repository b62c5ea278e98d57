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
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The observer of a peer, and the metrics of its operations. Thread-safe. */
public final class Observations {
  /** The name that stands for any other topic, subscription or method. */
  public static final String OTHER = "_other";

  /** The most combinations of an operation, a destination and a name with metrics of their own. */
  static final int MAX_METERS = 256;

  private static final Logger LOG = LoggerFactory.getLogger(BusObserver.class);

  private final String peerTag;
  private final String dataCentre;
  private final LogThrottle failureLog = new LogThrottle();
  private final Map<Key, Meters> meters = new ConcurrentHashMap<>();
  private final List<Runnable> removals = new ArrayList<>();
  private volatile @Nullable BusObserver observer;
  private boolean isStopped;

  record Meters(LongConsumer durations, LongConsumer errors) {}

  private record Key(Kind kind, String destination, String name) {}

  public Observations(String peerTag, String dataCentre) {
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
    observer = added;
    Runnable removal =
        () -> {
          observer = null;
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

  @Nullable BusObserver observer() {
    return observer;
  }

  String dataCentre() {
    return dataCentre;
  }

  Meters metersOf(Kind kind, String destination, String name) {
    var key = new Key(kind, destination, name);
    Meters known = meters.get(key);
    return known == null ? register(key) : known;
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

  private synchronized void runOnce(Runnable removal) {
    if (removals.remove(removal)) {
      removal.run();
    }
  }

  private synchronized Meters register(Key wanted) {
    if (isStopped) {
      return new Meters(nanos -> {}, count -> {});
    }
    boolean fits = meters.size() < MAX_METERS || meters.containsKey(wanted);
    return meters.computeIfAbsent(
        fits ? wanted : new Key(wanted.kind, OTHER, ""),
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
          return new Meters(
              Metrics.timer(MetricNames.OPERATION, tags, removals::add),
              Metrics.counter(MetricNames.OPERATION_ERRORS, tags, removals::add));
        });
  }
}
