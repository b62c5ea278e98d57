package io.kaiku.streams.internal.observe;

import io.kaiku.streams.observe.BusObserver;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One kind of operation on one destination, such as the publishes to a topic. Thread-safe. */
public final class OperationPoint {
  final Observations owner;
  final Kind kind;
  final String destination;
  final String name;

  private volatile @Nullable OperationMeter meter;
  private volatile @Nullable Description description;

  /** What all spans of this place have in common. */
  record Description(String spanName, Map<String, Object> attributes) {}

  OperationPoint(Observations owner, Kind kind, String destination, String name) {
    this.owner = owner;
    this.kind = kind;
    this.destination = destination;
    this.name = name;
  }

  /** Returns whether the peer has an observer. Otherwise an operation need not be started. */
  public boolean isObserved() {
    return owner.isActive();
  }

  /** Starts an operation with the headers of its event or call. */
  public RunningOperation start(Map<String, String> headers) {
    return start(headers, Map::of, List.of());
  }

  /**
   * Starts an operation.
   *
   * @param details further attributes, which are computed only for a span
   * @param parts the operations of the events in a batch
   */
  public RunningOperation start(
      Map<String, String> headers,
      Supplier<Map<String, Object>> details,
      List<RunningOperation> parts) {
    BusObserver observer = owner.observer();
    return observer == null
        ? RunningOperation.NONE
        : new RunningOperation(this, headers, details, parts).startWith(observer);
  }

  OperationMeter meter() {
    OperationMeter known = meter;
    if (known == null) {
      known = owner.meterOf(kind, destination, name);
      meter = known;
    }
    return known;
  }

  Description description() {
    Description known = description;
    if (known == null) {
      known = new Description(spanName(), Collections.unmodifiableMap(attributes()));
      description = known;
    }
    return known;
  }

  /** Kamon's sampler keeps every name, and OpenTelemetry's conventions ask for few. */
  private String spanName() {
    if (!owner.isNamed(kind, destination, name)) {
      return verb();
    }
    return isRpc() ? destination + "/" + name : verb() + " " + destination;
  }

  private Map<String, Object> attributes() {
    Map<String, Object> attributes = new LinkedHashMap<>();
    if (isRpc()) {
      attributes.put("rpc.system.name", "kaiku");
      attributes.put("rpc.method", destination + "/" + name);
    } else {
      attributes.put("messaging.system.name", "kaiku");
      attributes.put("messaging.destination.name", destination);
      attributes.put("messaging.operation.name", verb());
      attributes.put(
          "messaging.operation.type",
          switch (kind) {
            case PUBLISH, REQUEST -> "send";
            case SETTLE -> "settle";
            default -> "process";
          });
      if (!name.isEmpty()) {
        attributes.put("messaging.destination.subscription.name", name);
      }
    }
    if (!owner.dataCentre().isEmpty()) {
      attributes.put("kaiku.data_centre", owner.dataCentre());
    }
    return attributes;
  }

  private boolean isRpc() {
    return kind == Kind.CALL || kind == Kind.SERVE;
  }

  String verb() {
    return kind.name().toLowerCase(Locale.ROOT);
  }
}
