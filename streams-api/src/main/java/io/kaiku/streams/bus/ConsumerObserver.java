package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.kernel.queue.Job;
import io.kaiku.kernel.queue.Task;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.observe.Observations;
import io.kaiku.streams.internal.observe.OperationPoint;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.internal.spi.HandlerRole;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Observes the calls of one consumer, for every kind of handler and subscriber. Thread-safe. */
final class ConsumerObserver {
  /** Connects the spans of a batch for a tracer without links. */
  private static final String BATCH_ID = "kaiku.batch.id";

  private final OperationPoint processing;
  private final OperationPoint batching;
  private final OperationPoint settling;
  private final Predicate<Object> isSkipped;

  /** The call of a handler or a subscriber. */
  @FunctionalInterface
  interface Call<A, X extends Exception> {
    void accept(A argument) throws X;
  }

  /**
   * Creates the observer of a consumer.
   *
   * @param name its subscription or queue group; may be empty
   * @param handler its handler or subscriber, which may have a {@link HandlerRole}
   */
  ConsumerObserver(Peer peer, String topic, String name, Object handler) {
    Observations observations = peer.runtime().observations();
    this.processing = observations.point(Kind.PROCESS, topic, name);
    this.batching = observations.point(Kind.BATCH, topic, name);
    this.settling = observations.point(Kind.SETTLE, topic, name);
    this.isSkipped = handler instanceof HandlerRole role ? role::skips : message -> false;
  }

  private boolean isActive() {
    return processing.isObserved();
  }

  <T, X extends Exception> void handle(Message<T> message, Call<Message<T>, X> call) throws X {
    if (observes(message)) {
      RunningOperation operation = start(message, Map.of());
      run(operation, within(operation, message), call);
    } else {
      call.accept(message);
    }
  }

  /** A batch has no single parent, so it begins a trace. Each message goes on in its own. */
  <T> void handleBatch(List<Message<T>> messages, BatchHandler<T> handler) throws Exception {
    if (!isActive()) {
      handler.on(messages);
      return;
    }
    String id = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
    Map<String, Object> batchId = Map.of(BATCH_ID, id);
    List<RunningOperation> parts = new ArrayList<>(messages.size());
    List<Message<T>> observed = new ArrayList<>(messages.size());
    for (Message<T> message : messages) {
      if (isSkipped.test(message)) {
        observed.add(message);
      } else {
        parts.add(start(message, batchId));
        observed.add(within(parts.getLast(), message));
      }
    }
    Supplier<Map<String, Object>> details =
        () -> Map.of(BATCH_ID, id, "messaging.batch.message_count", (long) parts.size());
    try {
      run(
          parts.isEmpty() ? RunningOperation.NONE : batching.start(Map.of(), details, parts),
          observed,
          handler::on);
      parts.forEach(part -> part.end(null));
    } catch (Throwable e) {
      parts.forEach(part -> part.end(e));
      throw e;
    }
  }

  /**
   * Passes on a message that the application settles, which ends its timing, as does its deadline.
   * The span covers only the call, because it would otherwise never end for a message that the
   * application drops.
   */
  <T, J extends Job<J>> void offer(
      Message<T> message, Task<J> task, HandlerRunner<J> runner, AcknowledgingHandler<T> handler)
      throws Exception {
    RunningOperation operation =
        observes(message) ? start(message, Map.of()) : RunningOperation.NONE;
    task.whenUnanswered(() -> operation.endTiming(true));
    Registration scope = operation.enter();
    try (scope) {
      handler.on(
          new PendingMessage<>(
              within(operation, message), task, runner, new Settlement(operation, settling)));
    } catch (Throwable e) {
      operation.end(e);
      throw e;
    }
    operation.endSpan(null);
  }

  private boolean observes(Message<?> message) {
    return isActive() && !isSkipped.test(message);
  }

  private RunningOperation start(Message<?> message, Map<String, Object> batchId) {
    // A dead letter goes on in the trace of its event.
    Map<String, String> headers =
        ((ReceivedMessage<?>) message).event().value() instanceof DeadLetter letter
            ? letter.headers()
            : message.headers();
    return processing.start(headers, () -> describe(message, batchId), List.of());
  }

  private static Map<String, Object> describe(Message<?> message, Map<String, Object> batchId) {
    Map<String, Object> attributes = new LinkedHashMap<>(batchId);
    attributes.put("messaging.message.id", message.id().hex());
    attributes.put("kaiku.attempt", (long) message.attempt());
    return attributes;
  }

  private static <T> Message<T> within(RunningOperation operation, Message<T> message) {
    return operation.isObserved() ? ((ReceivedMessage<T>) message).within(operation) : message;
  }

  private static <A, X extends Exception> void run(
      RunningOperation operation, A argument, Call<A, X> call) throws X {
    Registration scope = operation.enter();
    try (scope) {
      call.accept(argument);
    } catch (Throwable e) {
      operation.end(e);
      throw e;
    }
    operation.end(null);
  }

  /** Observes how the application settles one message. */
  record Settlement(RunningOperation processing, OperationPoint point) {

    /**
     * Records one attempt to settle the message, and returns {@code isApplied}.
     *
     * @param method the name of the method of {@link AcknowledgeableMessage}
     */
    boolean record(String method, boolean isFailure, boolean isApplied) {
      processing.endTiming(isFailure || !isApplied);
      if (processing.hasSpan()) {
        Supplier<Map<String, Object>> details =
            () ->
                Map.of(
                    "messaging.operation.name",
                    method,
                    "outcome",
                    isApplied ? "applied" : "ignored");
        Registration scope = processing.enter();
        try (scope) {
          point.start(Map.of(), details, List.of()).endSpan(null);
        }
      }
      return isApplied;
    }
  }
}
