package io.kaiku.spring;

import io.kaiku.kernel.error.Causes;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.rpc.CallOptions;
import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wraps sends and handlers in Micrometer observations, which become timers, and spans whose context
 * travels in the headers.
 */
final class Observations {
  private static final Logger LOG = LoggerFactory.getLogger(KaikuTemplate.class);

  private final LogThrottle failureLog = new LogThrottle();
  private final Supplier<ObservationRegistry> registry;

  Observations(Supplier<ObservationRegistry> registry) {
    this.registry = registry;
  }

  /**
   * Observes a publish or a request until its stage completes.
   *
   * @param send receives the headers to add
   */
  <T> CompletionStage<T> send(
      String operation,
      Kind kind,
      String destination,
      Function<Map<String, String>, CompletionStage<T>> send) {
    Map<String, String> headers = new HashMap<>();
    Observation observation = create(operation, destination, sender(kind, headers)).start();
    try {
      CompletionStage<T> sent = send.apply(headers);
      if (observation.isNoop()) {
        return sent;
      }
      if (!(sent instanceof ObservedFuture)) {
        // The caller needs the original stage of a request, because cancelling it cancels the call.
        var unused = sent.whenComplete((result, failure) -> stop(observation, failure));
        return sent;
      }
      // The bus logs a failed publish only if its stage has no callback. This class adds one, so it
      // must log the failure itself.
      var observed = new ObservedFuture<T>();
      var unused =
          sent.whenComplete(
              (result, failure) -> {
                stop(observation, failure);
                if (failure == null) {
                  observed.complete(result);
                } else {
                  observed.fail(failure, cause -> logIgnored(destination, cause));
                }
              });
      return observed;
    } catch (RuntimeException e) {
      stop(observation, e);
      throw e;
    }
  }

  /** Observes a handler, which runs in the observation's scope. */
  <T> @Nullable T receive(
      String operation,
      Kind kind,
      String destination,
      Map<String, String> headers,
      Observation.CheckedCallable<T, Exception> handler)
      throws Exception {
    return create(operation, destination, receiver(kind, headers)).observeChecked(handler);
  }

  /**
   * Observes the call of a batch listener, which begins a trace because it has no single parent.
   * Each message also has an observation in its publisher's trace. Micrometer's observations have
   * no span links, so an ID connects them.
   */
  void receiveBatch(
      String topic,
      List<? extends Message<?>> messages,
      Observation.CheckedRunnable<Exception> handler)
      throws Exception {
    if (registry.get().isNoop()) {
      handler.run();
      return;
    }
    var id =
        KeyValue.of(
            "messaging.kaiku.batch.id",
            HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong()));
    List<Observation> started = new ArrayList<>(messages.size());
    try {
      messages.forEach(
          message -> started.add(process(topic, message).highCardinalityKeyValue(id).start()));
      create("batch", topic, receiver(Kind.CONSUMER, Map.of()))
          .highCardinalityKeyValue(id)
          .highCardinalityKeyValue(
              "messaging.batch.message_count", Integer.toString(messages.size()))
          .observeChecked(handler);
    } catch (Throwable e) {
      started.forEach(observation -> observation.error(e));
      throw e;
    } finally {
      started.forEach(Observation::stop);
    }
  }

  /** Observes the call of a listener, and as its child the settlement, which may come later. */
  void receiveAcknowledgeable(
      String topic,
      AcknowledgeableMessage<?> message,
      Observation.CheckedFunction<AcknowledgeableMessage<?>, Object, Exception> handler)
      throws Exception {
    Observation call = process(topic, message);
    AcknowledgeableMessage<?> observed =
        call.isNoop()
            ? message
            : ObservedSettlement.wrap(
                message,
                () -> create("settle", topic, new Observation.Context()).parentObservation(call));
    var unused = call.observeChecked(() -> handler.apply(observed));
  }

  private Observation process(String topic, Message<?> message) {
    return create("process", topic, receiver(Kind.CONSUMER, message.headers()));
  }

  /**
   * Observes an RPC call in the caller.
   *
   * @param call receives the headers to add
   */
  @Nullable Object callRpc(
      String service,
      String method,
      Observation.CheckedFunction<Map<String, String>, Object, Throwable> call)
      throws Throwable {
    Map<String, String> headers = new HashMap<>();
    return observeRpc(
        "client", service, method, sender(Kind.CLIENT, headers), () -> call.apply(headers));
  }

  /** Observes an RPC call in the server. */
  @Nullable Object serveRpc(
      String service,
      String method,
      Map<String, String> headers,
      Observation.CheckedCallable<Object, Throwable> handler)
      throws Throwable {
    return observeRpc("server", service, method, receiver(Kind.SERVER, headers), handler);
  }

  /** Returns a copy of the options with further headers. */
  static CallOptions withHeaders(CallOptions options, Map<String, String> headers) {
    CallOptions result = options;
    for (var header : headers.entrySet()) {
      result = result.withHeader(header.getKey(), header.getValue());
    }
    return result;
  }

  /** Observes a method until it returns or, if it returns a stage, until that completes. */
  private @Nullable Object observeRpc(
      String side,
      String service,
      String method,
      Observation.Context context,
      Observation.CheckedCallable<Object, Throwable> body)
      throws Throwable {
    Observation observation =
        Observation.createNotStarted("kaiku.rpc." + side, () -> context, registry.get())
            .contextualName(service + "/" + method)
            .lowCardinalityKeyValue("rpc.system", "kaiku")
            .lowCardinalityKeyValue("rpc.service", service)
            .lowCardinalityKeyValue("rpc.method", method)
            .start();
    Object result;
    try {
      Observation.Scope scope = observation.openScope();
      try (scope) {
        result = body.call();
      }
    } catch (Throwable e) {
      stop(observation, e);
      throw e;
    }
    if (result instanceof CompletionStage<?> stage) {
      var unused = stage.whenComplete((value, failure) -> stop(observation, failure));
    } else {
      observation.stop();
    }
    return result;
  }

  private static Observation.Context sender(Kind kind, Map<String, String> headers) {
    var context =
        new SenderContext<Map<String, String>>(
            (carrier, name, value) -> headers.put(name, value), kind);
    context.setCarrier(headers);
    return context;
  }

  private static Observation.Context receiver(Kind kind, Map<String, String> headers) {
    var context =
        new ReceiverContext<Map<String, String>>(
            (carrier, name) -> headers.get(name.toLowerCase(Locale.ROOT)), kind);
    context.setCarrier(headers);
    return context;
  }

  private void logIgnored(String topic, Throwable cause) {
    long count = failureLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.warn(
          "{} events were not published, and the caller ignored the result. The latest failure, in"
              + " topic {}: {}",
          count,
          topic,
          Causes.describe(cause));
    }
  }

  private Observation create(String operation, String destination, Observation.Context context) {
    return Observation.createNotStarted("kaiku." + operation, () -> context, registry.get())
        .contextualName(operation + " " + destination)
        .lowCardinalityKeyValue("messaging.system", "kaiku")
        .lowCardinalityKeyValue("messaging.destination.name", destination);
  }

  private static void stop(Observation observation, @Nullable Throwable failure) {
    if (failure != null) {
      observation.error(ApiFutures.cause(failure));
    }
    observation.stop();
  }
}
