package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.MultiplexLimit;
import io.kaiku.services.core.Status;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * The calling end of a substream that carries many unary calls at once. Thread-safe.
 *
 * <p>A call occupies the window until the server has responded, even if it is cancelled. That
 * bounds the frames that are queued for a server that does not read.
 */
final class ClientMultiplexer {
  private static final Status ENDED =
      Status.of(Status.UNAVAILABLE, "the server has closed the substream without a status");
  private static final Status NOT_SENT =
      Status.refusal(Status.UNAVAILABLE, "the substream was closed before the call was sent");

  private final CallChannel shared;
  private final Semaphore window;
  private final MultiplexLimit limit;
  private final Map<Long, Call> unanswered = new ConcurrentHashMap<>();

  /**
   * The steps that send. They run one at a time, because a frame omits a context that equals the
   * previous one. Unlike with a lock, no caller ever parks for its turn.
   */
  private final Queue<Runnable> steps = new ConcurrentLinkedQueue<>();

  private final DrainLoop sending = new DrainLoop(this::runSteps);

  private long lastId;
  private volatile boolean closed;

  private ClientMultiplexer(CallChannel shared, int windowBytes, MultiplexLimit limit) {
    this.limit = limit;
    this.shared = shared;
    this.window = new Semaphore(windowBytes, true);
  }

  /** Takes over an idle channel on which the server has offered multiplexing. */
  static ClientMultiplexer start(CallChannel shared, int windowBytes, MultiplexLimit limit) {
    var multiplexer = new ClientMultiplexer(shared, windowBytes, limit);
    Thread.ofVirtual().name("kaiku-call-responses").start(multiplexer::run);
    return multiplexer;
  }

  /** Returns whether the substream's measured throughput allows one more request. */
  boolean admits(CallRequest request) {
    long bytes = 0;
    for (Bytes message : request.messages()) {
      bytes += message.size();
    }
    return limit.admits(bytes, unanswered.size());
  }

  boolean isClosed() {
    return closed;
  }

  /**
   * Returns the channel for one call, or null if the window is still full after waiting one second.
   */
  @Nullable CallChannel tryOpen(int bytes, Deadline deadline) throws CallFailure {
    return deadline.tryAcquire(window, bytes, "max-buffered-bytes") ? newCall(bytes) : null;
  }

  /** Returns the channel for one call, or null if it would have to wait. */
  @Nullable CallChannel openNow(int bytes) {
    return Deadline.tryAcquireNow(window, bytes) ? newCall(bytes) : null;
  }

  private CallChannel newCall(int bytes) {
    var call = new Call();
    call.whenClosed(() -> window.release(bytes));
    return call;
  }

  /** Closes the substream, which cancels its calls. */
  void close() {
    closed = true;
    shared.close();
    shared.onEnd();
  }

  private void run() {
    Status cause = ENDED;
    try {
      cause = dispatchResponses();
    } catch (CallFailure failure) {
      cause = failure.status();
    } finally {
      close();
      Status end = cause;
      inTurn(() -> failUnanswered(end));
    }
  }

  private void failUnanswered(Status cause) {
    unanswered.values().forEach(call -> call.fail(cause));
    unanswered.clear();
  }

  private void inTurn(Runnable step) {
    steps.add(step);
    sending.signal();
  }

  private void runSteps() {
    for (Runnable step = steps.poll(); step != null; step = steps.poll()) {
      step.run();
    }
  }

  /** Passes responses to their calls, and returns the status of the calls that get none. */
  private Status dispatchResponses() throws CallFailure {
    for (CallFrame frame; (frame = shared.read(Deadline.NONE)) != null; ) {
      Status status = frame.status();
      if (frame.id() == 0 && status != null && status.notTaken() && !status.isOk()) {
        return status;
      }
      Call call = status == null ? null : unanswered.remove(frame.id());
      if (call == null) {
        Status violation = Status.of(Status.INTERNAL, "the server sent a frame that ends no call");
        shared.abort(violation, ErrorCode.PROTOCOL_VIOLATION);
        return violation;
      }
      limit.onResponse(frame.messageBytes(), CalledReplica.nowMs());
      call.answered.complete(null);
      call.onFrame(frame, () -> {});
    }
    return ENDED;
  }

  private final class Call extends UnaryChannel {
    /** Zero until the request is sent. Only the {@link #steps} use it. */
    private long id;

    @Override
    void enqueue(CallFrame request) {
      inTurn(() -> send(request));
    }

    private void send(CallFrame request) {
      if (closed || answered.isDone()) {
        fail(NOT_SENT);
        return;
      }
      id = ++lastId;
      unanswered.put(id, this);
      Map<String, String> changed =
          shared.replaceContext(Objects.requireNonNullElse(request.context(), Map.of()));
      shared.enqueue(new CallFrame(changed, request.call(), request.messages(), true, null, id, 0));
    }

    @Override
    void reset(ErrorCode code) {
      inTurn(this::cancel);
    }

    private void cancel() {
      if (id == 0) {
        answered.complete(null);
      } else if (!closed && !answered.isDone()) {
        shared.enqueue(CallFrame.of(List.of(), Status.of(Status.CANCELLED, "")).withId(id));
      }
    }

    void fail(Status cause) {
      answered.complete(null);
      onFailure(cause);
    }
  }
}
