package io.kaiku.streams.rpc;

import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.Deadline;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.core.Status;
import io.kaiku.streams.CallException;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.lang.reflect.InvocationTargetException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The context of a call for its handler, and the translation of that handler's failures. */
class ServedCall implements CallContext {
  private static final ThreadLocal<@Nullable ServedCall> CURRENT = new ThreadLocal<>();

  final ServerCall call;

  private final ServiceHandle service;

  /** The work of a handler. */
  @FunctionalInterface
  interface Work {
    void run() throws Throwable;
  }

  ServedCall(ServerCall call, ServiceHandle service) {
    this.call = call;
    this.service = service;
  }

  static @Nullable ServedCall current() {
    return CURRENT.get();
  }

  /**
   * Runs a handler with this as the current context.
   *
   * @param onBug receives a failure whose details are not sent to the caller
   */
  final void run(Work work, Consumer<Throwable> onBug) throws CallFailure {
    CURRENT.set(this);
    try {
      work.run();
    } catch (Throwable thrown) {
      throw translate(thrown, onBug);
    } finally {
      CURRENT.remove();
    }
  }

  private CallFailure translate(Throwable thrown, Consumer<Throwable> onBug) {
    Throwable cause = thrown;
    while ((cause instanceof CompletionException
            || cause instanceof ExecutionException
            || cause instanceof InvocationTargetException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    if (cause instanceof CallFailure failure) {
      return failure;
    }
    if (cause instanceof CallException error) {
      // The code of a nested call would mislead the caller, and its text may be private.
      if (error.operation().isEmpty()) {
        return new CallFailure(
            new Status(error.code().number(), error.description(), error.details(), false));
      }
      if (isCancelled()) {
        return new CallFailure(Status.of(Status.DEADLINE_EXCEEDED, "the deadline has passed"));
      }
    }
    onBug.accept(cause);
    return new CallFailure(Status.of(Status.INTERNAL, "the handler has failed"));
  }

  @Override
  public String from() {
    return call.caller().toString();
  }

  @Override
  public String dataCentre() {
    return service.peer.dataCentre(call.caller());
  }

  @Override
  public String service() {
    return service.serviceOf(call);
  }

  @Override
  public Map<String, String> headers() {
    return call.headers();
  }

  @Override
  public Optional<Duration> remaining() {
    return Optional.of(call.deadline())
        .filter(Deadline::isSet)
        .map(deadline -> Duration.ofNanos(deadline.remainingNanos()));
  }

  @Override
  public boolean isCancelled() {
    return call.isCancelled();
  }

  @Override
  public void onCancelled(Runnable action) {
    call.onCancelled(() -> ApiFutures.runCallback(action));
  }
}
