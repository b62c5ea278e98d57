package io.kaiku.streams.observe;

import io.kaiku.streams.Registration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Surrounds each publish, each call of a handler, and both sides of each call, and so connects a
 * bus to a tracer. Kaiku has {@link KamonObserver} and {@link OpenTelemetryObserver}, and the
 * Spring Boot starter brings one for Micrometer.
 *
 * <p>A bus with an observer also records the rate, the errors and the duration of these operations
 * as metrics. For those alone, use {@code operation -> Observation.NONE}.
 *
 * <p>An observer must be thread-safe, and must not block. Its exceptions are logged, and do not
 * affect the operation.
 */
@FunctionalInterface
public interface BusObserver {

  /**
   * Is called on the thread that begins an operation, where the application's context is current.
   */
  Observation start(Operation operation);

  /** Is called when a bus begins to use this observer. The result is closed when it has stopped. */
  default Registration attach() {
    return () -> {};
  }

  /**
   * Takes this thread out of its trace, until the result is closed. It surrounds the work for a
   * message without an observation, which must not join the trace of another.
   */
  default Registration leaveTrace() {
    return () -> {};
  }

  /**
   * Returns what makes the context of this thread current on another one, or null if this thread
   * has none. The callbacks of each {@code CompletionStage} that Kaiku returns run in that context.
   */
  default @Nullable Supplier<Registration> captureContext() {
    return null;
  }

  /** The kinds of operations. Later releases may add others. */
  enum Kind {
    /** Publishes an event until its stage completes, or adds it to an outbox. */
    PUBLISH,
    /** Passes one event to a handler or a subscriber. */
    PROCESS,
    /** Passes several events to a handler. Each also has a {@link #PROCESS} in its own trace. */
    BATCH,
    /** Settles a message. It starts while the {@link #PROCESS} of that message is current. */
    SETTLE,
    /** Sends a request to a subject, and waits for the response. */
    REQUEST,
    /** Responds to a request. */
    RESPOND,
    /** Calls a method of an RPC service. */
    CALL,
    /** Serves such a call. */
    SERVE
  }

  /** What the bus is about to do. Applications should not implement this interface. */
  interface Operation {
    /** Returns its kind. */
    Kind kind();

    /**
     * Returns a name for its span, such as {@code publish orders} or {@code Stock/reserve}. A peer
     * has a limited number of them, and further destinations appear only in the attributes.
     */
    String spanName();

    /** Returns the headers of the event or the call, whose names are in lower case. */
    Map<String, String> headers();

    /**
     * Returns the attributes of its span, as OpenTelemetry's conventions for messaging and RPC name
     * them. Each value is a {@code String} or a {@code Long}.
     */
    Map<String, Object> attributes();

    /** Returns the observations of the events in a {@link Kind#BATCH}. */
    List<Observation> links();
  }

  /** The observation of one operation, such as a span. */
  interface Observation {
    /** The result for an operation that is not traced. */
    Observation NONE = failure -> {};

    /**
     * Returns the headers that carry the context of a publish or a call. They replace those of the
     * same names, and are left out if the event or the call has no room for them.
     */
    default Map<String, String> headers() {
      return Map.of();
    }

    /**
     * Makes the context current on this thread, until the result is closed. This may happen on
     * several threads, and after the {@link #end}.
     */
    default Registration enter() {
      return () -> {};
    }

    /** Is called once, on any thread, with the exception if the operation has failed. */
    void end(@Nullable Throwable failure);
  }
}
