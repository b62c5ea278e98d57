package io.kaiku.spring;

import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.NameLimit;
import io.kaiku.node.metrics.TraceParent;
import io.kaiku.streams.Registration;
import io.kaiku.streams.observe.BusObserver;
import io.micrometer.observation.Observation.Context;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Turns the operations of a bus into Micrometer observations, which become timers, and spans whose
 * context travels in the headers.
 */
final class MicrometerObserver implements BusObserver {
  private static final int MAX_TAG_VALUES = 1_000;

  /** The attributes that are also tags of the timers. */
  private static final List<String> TAGS =
      List.of(
          "messaging.system.name",
          "messaging.destination.name",
          "rpc.system.name",
          "rpc.method",
          "outcome");

  private final ObservationRegistry registry;
  private final Map<Kind, NameLimit> names = new ConcurrentHashMap<>();

  MicrometerObserver(ObservationRegistry registry) {
    this.registry = registry;
  }

  @Override
  public Observation start(Operation operation) {
    if (registry.isNoop()) {
      return Observation.NONE;
    }
    Map<String, String> sent = new HashMap<>();
    var observation =
        io.micrometer.observation.Observation.createNotStarted(
                nameOf(operation.kind()), () -> contextOf(operation, sent), registry)
            .contextualName(operation.spanName());
    operation
        .attributes()
        .forEach(
            (name, value) -> {
              if (isTag(operation.kind(), name)) {
                observation.lowCardinalityKeyValue(
                    name, bounded(operation.kind(), name, value.toString()));
              } else {
                observation.highCardinalityKeyValue(name, value.toString());
              }
            });
    return new Started(observation.start(), sent);
  }

  @Override
  public @Nullable Supplier<Registration> captureContext() {
    var current = registry.getCurrentObservation();
    return current == null ? null : () -> current.openScope()::close;
  }

  private static String nameOf(Kind kind) {
    return switch (kind) {
      case CALL -> "kaiku.rpc.client";
      case SERVE -> "kaiku.rpc.server";
      default -> "kaiku." + kind.name().toLowerCase(Locale.ROOT);
    };
  }

  private static boolean isTag(Kind kind, String attribute) {
    return TAGS.contains(attribute)
        || (kind == Kind.SETTLE && attribute.equals("messaging.operation.name"));
  }

  private String bounded(Kind kind, String tag, String value) {
    boolean isChosenByUser = tag.equals("messaging.destination.name") || tag.equals("rpc.method");
    return !isChosenByUser
            || names.computeIfAbsent(kind, first -> new NameLimit(MAX_TAG_VALUES)).admits(value)
        ? value
        : MetricNames.OTHER;
  }

  private Context contextOf(Operation operation, Map<String, String> sent) {
    var side =
        switch (operation.kind()) {
          case PUBLISH -> io.micrometer.observation.transport.Kind.PRODUCER;
          case PROCESS, BATCH -> io.micrometer.observation.transport.Kind.CONSUMER;
          case SETTLE, REQUEST, CALL -> io.micrometer.observation.transport.Kind.CLIENT;
          case RESPOND, SERVE -> io.micrometer.observation.transport.Kind.SERVER;
        };
    return switch (operation.kind()) {
      case SETTLE -> new Context();
      case PROCESS, BATCH, RESPOND, SERVE -> receiver(side, operation.headers());
      // A sender cannot have a remote parent. The headers then pass unchanged.
      case PUBLISH, REQUEST, CALL ->
          registry.getCurrentObservation() == null
                  && operation.headers().containsKey(TraceParent.HEADER)
              ? receiver(side, operation.headers())
              : sender(side, sent);
    };
  }

  private static Context sender(
      io.micrometer.observation.transport.Kind side, Map<String, String> headers) {
    var context =
        new SenderContext<Map<String, String>>(
            (carrier, name, value) -> headers.put(name, value), side);
    context.setCarrier(headers);
    return context;
  }

  private static Context receiver(
      io.micrometer.observation.transport.Kind side, Map<String, String> headers) {
    var context =
        new ReceiverContext<Map<String, String>>(
            (carrier, name) -> headers.get(name.toLowerCase(Locale.ROOT)), side);
    context.setCarrier(headers);
    return context;
  }

  private record Started(
      io.micrometer.observation.Observation observation, Map<String, String> headers)
      implements Observation {
    @Override
    public Registration enter() {
      return observation.openScope()::close;
    }

    @Override
    public void end(@Nullable Throwable failure) {
      if (failure != null) {
        observation.error(failure);
      }
      observation.stop();
    }
  }
}
