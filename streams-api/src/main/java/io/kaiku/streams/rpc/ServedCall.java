package io.kaiku.streams.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.Deadline;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.core.Status;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.observe.OperationPoint;
import io.kaiku.streams.internal.observe.RunningOperation;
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
  private RunningOperation operation = RunningOperation.NONE;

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
  final void run(OperationPoint point, Work work, Consumer<Throwable> onBug) throws CallFailure {
    if (point.isObserved()) {
      operation = point.start(call.headers());
    }
    CURRENT.set(this);
    Registration scope = operation.enter();
    try (scope) {
      work.run();
      operation.end(null);
    } catch (Throwable thrown) {
      Throwable cause = unwrap(thrown);
      // Cancelling is the usual way for a caller to end a stream.
      boolean isCancellation =
          cause instanceof CallFailure failure && failure.status().code() == Status.CANCELLED;
      operation.end(isCancellation ? null : cause);
      throw translate(cause, onBug);
    } finally {
      CURRENT.remove();
    }
  }

  /** Sends the only response. The observation ends first, so that it lies within the caller's. */
  final void reply(Bytes response) throws CallFailure {
    call.reply(response, () -> operation.end(null));
  }

  private static Throwable unwrap(Throwable thrown) {
    Throwable cause = thrown;
    while ((cause instanceof CompletionException
            || cause instanceof ExecutionException
            || cause instanceof InvocationTargetException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    return cause;
  }

  private CallFailure translate(Throwable cause, Consumer<Throwable> onBug) {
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
