package io.kaiku.services.call;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The serving end of a substream that carries many unary calls at once. Every call gets exactly one
 * response, even if it is cancelled. Thread-safe.
 *
 * <p>Reading continues while calls wait for a handler, so that cancellations arrive and deadlines
 * count from the arrival of a call.
 */
final class ServerMultiplexer {
  private static final Status NOT_UNARY =
      Status.of(Status.INTERNAL, "the method returns a stream, but the caller expects one message");

  private final CallChannel shared;
  private final ServiceEndpoint.Caller caller;

  /** The calls that wait, or whose handlers have not returned. */
  private final Map<Long, Call> open = new ConcurrentHashMap<>();

  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private Map<String, String> currentContext;
  private long lastId;
  private volatile boolean draining;
  private volatile boolean reading = true;

  ServerMultiplexer(
      CallChannel shared, ServiceEndpoint.Caller caller, Map<String, String> context) {
    this.shared = shared;
    this.caller = caller;
    this.currentContext = context;
  }

  /**
   * Serves calls until the substream is closed, idle or drained, and its handlers have returned.
   */
  void serve(CallFrame first) {
    try {
      for (CallFrame frame = first; frame != null; frame = next()) {
        dispatch(frame);
      }
    } catch (CallFailure failure) {
      shared.abort(failure.status(), ErrorCode.NO_ERROR);
    } finally {
      reading = false;
      open.values().forEach(Call::cancel);
      signalIfDrained();
      drained.join();
    }
  }

  /** Refuses the waiting calls and all further ones, and lets the running ones finish. */
  void drain() {
    draining = true;
    open.values().forEach(call -> call.refuseIfWaiting(ServiceEndpoint.CLOSED));
    signalIfDrained();
  }

  private @Nullable CallFrame next() throws CallFailure {
    while (!draining || !open.isEmpty()) {
      Deadline idle = Deadline.inMs(ServiceEndpoint.IDLE_MS);
      try {
        return shared.read(idle);
      } catch (CallFailure failure) {
        if (!idle.hasPassed()) {
          throw failure;
        }
        if (open.isEmpty()) {
          break;
        }
      }
    }
    return null;
  }

  private void dispatch(CallFrame frame) throws CallFailure {
    currentContext = Objects.requireNonNullElse(frame.context(), currentContext);
    CallFrame.Call start = frame.call();
    if (start == null && frame.status() != null) {
      Call call = open.get(frame.id());
      if (call != null) {
        call.cancel();
        awaitSharedRoom();
      }
      return;
    }
    if (start == null || !frame.end() || frame.id() <= lastId) {
      throw new CallFailure(caller.rejectMalformed(shared));
    }
    lastId = frame.id();
    long bytes =
        CallLimits.memoryOf(frame.messages(), currentContext, start.headers())
            + start.declaration().size();
    Status refusal = caller.reserve(bytes);
    if (refusal != null) {
      awaitSharedRoom();
      shared.enqueue(CallFrame.of(List.of(), refusal).withId(frame.id()));
      return;
    }
    var call = new Call(frame, bytes);
    open.put(frame.id(), call);
    caller.schedule(call);
    if (draining) {
      call.refuseIfWaiting(ServiceEndpoint.CLOSED);
      awaitSharedRoom();
    }
  }

  /** Bounds the responses that are queued for a caller that does not read them. */
  private void awaitSharedRoom() throws CallFailure {
    try {
      shared.awaitRoom(Deadline.inMs(ServiceEndpoint.IDLE_MS));
    } catch (CallFailure failure) {
      shared.abort(failure.status(), ErrorCode.NO_ERROR);
      throw failure;
    }
  }

  private void signalIfDrained() {
    if (!reading && open.isEmpty()) {
      drained.complete(null);
    } else if (draining && open.isEmpty()) {
      shared.onEnd(); // Wakes the reading thread.
    }
  }

  private final class Call extends UnaryChannel implements Runnable {
    private final long id;
    private final long bytes;
    private final ServerCall call;

    Call(CallFrame request, long bytes) {
      this.id = request.id();
      this.bytes = bytes;
      this.call = caller.newCall(this, request, currentContext);
    }

    @Override
    public void run() {
      Runnable endTurn = caller.onStarted(call);
      try {
        try {
          shared.awaitRoom(Deadline.NONE);
        } finally {
          caller.release(bytes);
        }
        caller.handleMultiplexed(call);
        // Holding the handler slot while waiting bounds a caller's unread responses over all of
        // its substreams.
        shared.awaitRoom(Deadline.NONE);
      } catch (CallFailure refusal) {
        respond(refusal.status());
      } catch (RuntimeException | Error e) {
        respond(Status.of(Status.INTERNAL, "the handler has failed"));
        throw e;
      } finally {
        endTurn.run();
        remove();
      }
    }

    @Override
    void enqueue(CallFrame frame) {
      if (frame.status() == null) {
        respond(NOT_UNARY);
        onFailure(NOT_UNARY);
      } else if (answered.complete(null)) {
        shared.enqueue(frame.withId(id));
      }
    }

    @Override
    void reset(ErrorCode code) {
      respond(Status.of(Status.CANCELLED, "the server has aborted the call"));
    }

    void cancel() {
      onFailure(NetworkChannel.CALLER_GONE);
      // The caller still wants the response only if the server has ended the substream.
      refuseIfWaiting(ServiceEndpoint.CLOSED);
    }

    void refuseIfWaiting(Status refusal) {
      if (caller.unschedule(this)) {
        caller.release(bytes);
        respond(refusal);
        remove();
      }
    }

    private void respond(Status status) {
      enqueue(CallFrame.of(List.of(), status));
    }

    private void remove() {
      open.remove(id);
      signalIfDrained();
    }
  }
}
