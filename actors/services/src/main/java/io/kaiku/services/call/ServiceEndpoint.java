package io.kaiku.services.call;

import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.HandlerQueue;
import io.kaiku.services.core.Status;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The serving side of one service. Each call runs on a virtual thread of its own. Thread-safe.
 *
 * <p>A channel without a call is always closed with a refusal. A caller that has just sent a call
 * on it thereby knows that it may try another replica.
 */
public final class ServiceEndpoint {
  /** How long a channel may have no call. Callers close theirs earlier. */
  static final long IDLE_MS = 60_000;

  /** How long a caller may take to close a channel after a refusal. */
  private static final long CLOSE_MS = 10_000;

  static final Status CLOSED =
      Status.refusal(Status.UNAVAILABLE, "the server has closed the substream or is stopping");
  private static final Status ABANDONED =
      Status.refusal(
          Status.DEADLINE_EXCEEDED,
          "the call has expired or was cancelled before a handler was free");
  private static final Status QUEUE_FULL =
      Status.refusal(
          Status.RESOURCE_EXHAUSTED,
          "as many calls wait at the server as kaiku.services.max-buffered-bytes allows");
  private static final ThreadFactory THREADS = Thread.ofVirtual().name("kaiku-call").factory();

  private final int version;
  private final Function<PeerId, @Nullable Denial> callers;
  private final ServerCall.Handler handler;
  private final CallLimits limits;
  private final ByteBudget budget;
  private final Counters counters;
  private final Alarms alarms;
  private final Map<PeerId, Caller> byPeer = new HashMap<>();
  private final Set<Session> sessions = new HashSet<>();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private boolean closing;
  private int multiplexedHandlers;

  /** The resources of one remote peer. A permit is held until the handler has returned. */
  final class Caller {
    private final PeerId peer;
    private final ByteBudget share = limits.shareOf(budget);
    private final ByteBudget waiting = share.share(limits.windowBytes());
    private final HandlerQueue<Runnable> handlers = new HandlerQueue<>(limits.maxCallsPerPeer());
    private int channels;

    private Caller(PeerId peer) {
      this.peer = peer;
    }

    ServerCall newCall(CallChannel channel, CallFrame first, Map<String, String> context) {
      return new ServerCall(channel, limits, alarms, peer, first, context);
    }

    /**
     * Reserves the memory of a waiting call, and returns null or the refusal. Half of the budget is
     * left for reading, because a substream is reset when that fails.
     */
    @Nullable Status reserve(long bytes) {
      if (budget.usedBytes() + bytes > limits.maxBufferedBytes() / 2) {
        return queueFull();
      }
      try {
        waiting.reserve(bytes);
        return null;
      } catch (ByteBudget.ExhaustedException e) {
        return queueFull();
      }
    }

    void release(long bytes) {
      waiting.release(bytes);
    }

    /** Runs a multiplexed call in its turn. It must begin with {@link #onStarted}. */
    void schedule(Runnable call) {
      if (handlers.startOrQueue(call)) {
        THREADS.newThread(call).start();
      }
    }

    /** Returns whether the call was still waiting, so that it will never run. */
    boolean unschedule(Runnable call) {
      return handlers.remove(call);
    }

    /** Watches a running call for its cancellation, and returns the action that ends its turn. */
    Runnable onStarted(ServerCall call) {
      var awaited = new AtomicBoolean(true);
      call.onCancelled(
          () -> {
            if (awaited.getAndSet(false)) {
              start(handlers.onAbandoned());
            }
          });
      return () -> start(handlers.onFinished(!awaited.getAndSet(false)));
    }

    private static void start(@Nullable Runnable next) {
      if (next != null) {
        THREADS.newThread(next).start();
      }
    }

    /** Runs the handler of a call whose turn has come, or throws the refusal. */
    void handleMultiplexed(ServerCall call) throws CallFailure {
      Status denial = denialOf(peer);
      if (denial != null) {
        throw new CallFailure(denial);
      }
      synchronized (ServiceEndpoint.this) {
        if (closing) {
          throw new CallFailure(CLOSED);
        }
        if (call.isCancelled()) {
          throw new CallFailure(ABANDONED);
        }
        if (isFull()) {
          throw new CallFailure(busy());
        }
        multiplexedHandlers++;
      }
      try {
        var unused = handle(call);
      } finally {
        synchronized (ServiceEndpoint.this) {
          multiplexedHandlers--;
        }
      }
    }

    /** Resets a channel that has received an unexpected frame, and returns the cause. */
    Status rejectMalformed(CallChannel channel) {
      counters.count("call.malformed");
      Status cause = Status.of(Status.INTERNAL, "a frame belongs to no call");
      channel.abort(cause, ErrorCode.PROTOCOL_VIOLATION);
      return cause;
    }
  }

  /**
   * Creates the endpoint of a service.
   *
   * @param version its minor version
   * @param callers returns why a peer may not call, or null; it runs for each call, and must not
   *     block
   */
  public ServiceEndpoint(
      int version,
      Function<PeerId, @Nullable Denial> callers,
      ServerCall.Handler handler,
      CallLimits limits,
      ByteBudget budget,
      Counters counters,
      Alarms alarms) {
    this.version = version;
    this.callers = callers;
    this.handler = handler;
    this.limits = limits;
    this.budget = budget;
    this.counters = counters;
    this.alarms = alarms;
  }

  int version() {
    return version;
  }

  /** Serves an inbound substream. It does not block. */
  public void accept(Substream substream) {
    admit(
        substream.connection().remotePeer(),
        share -> NetworkChannel.start(substream, limits.maxMessageBytes(), share));
  }

  /** Returns a channel for calls of the local peer. */
  CallChannel connectLocally(PeerId self) {
    var channel = new LocalChannel();
    admit(self, share -> channel.otherEnd());
    return channel;
  }

  /** Refuses further calls. The stage completes when the running ones have ended. */
  public CompletionStage<Void> close() {
    List<Session> open;
    synchronized (this) {
      closing = true;
      open = List.copyOf(sessions);
    }
    open.forEach(Session::drain);
    completeIfDrained();
    return drained;
  }

  /** Cancels the running calls, and returns their number. */
  public int abort() {
    List<Session> open;
    int running;
    synchronized (this) {
      open = List.copyOf(sessions);
      running = multiplexedHandlers;
    }
    running +=
        (int)
            open.stream()
                .filter(session -> session.state.get() == State.BUSY && session.multiplexer == null)
                .count();
    open.forEach(
        session ->
            session.channel.abort(
                Status.of(Status.CANCELLED, "the server is stopping"), ErrorCode.SHUTDOWN));
    return running;
  }

  private void admit(PeerId peer, Function<@Nullable ByteBudget, CallChannel> start) {
    Caller caller;
    Status refusal;
    Session displaced;
    synchronized (this) {
      displaced =
          !isFull()
              ? null
              : sessions.stream()
                  .filter(each -> each.state.get() == State.IDLE)
                  .findAny()
                  .orElse(null);
      caller = Objects.requireNonNullElseGet(byPeer.get(peer), () -> new Caller(peer));
      refusal = closing ? CLOSED : refusalOf(peer, caller, isFull() && displaced == null);
      if (refusal == null) {
        caller.channels++;
        byPeer.put(peer, caller);
      }
    }
    if (refusal != null) {
      refuse(start.apply(null), refusal);
      return;
    }
    if (displaced != null) {
      displaced.refuseIfIdle(CLOSED);
    }
    var session = new Session(peer, caller, start.apply(caller.share));
    if (limits.multiplexing() && session.channel instanceof FramedChannel framed) {
      framed.offerMultiplexing();
    }
    boolean closed;
    synchronized (this) {
      sessions.add(session);
      closed = closing;
    }
    if (closed) {
      session.refuseIfIdle(CLOSED);
    }
    THREADS.newThread(session).start();
  }

  private @Nullable Status refusalOf(PeerId peer, Caller caller, boolean full) {
    Status denial = denialOf(peer);
    if (denial != null) {
      return denial;
    }
    return caller.channels >= 2 * limits.maxCallsPerPeer() || full ? busy() : null;
  }

  private boolean isFull() {
    return sessions.size() + multiplexedHandlers >= limits.maxCalls();
  }

  private Status queueFull() {
    counters.count("call.refused.busy");
    return QUEUE_FULL;
  }

  private Status busy() {
    counters.count("call.refused.busy");
    return Status.refusal(
        Status.RESOURCE_EXHAUSTED,
        "the server runs as many calls as kaiku.services.max-calls-per-peer and max-calls allow");
  }

  private @Nullable Status denialOf(PeerId peer) {
    Denial denial = callers.apply(peer);
    if (denial == null) {
      return null;
    }
    counters.count("call.refused.denied");
    return Status.refusal(
        Status.PERMISSION_DENIED,
        denial.kind() == Denial.Kind.UNLISTED
            ? peer + " is not among the service's callers"
            : denial.text());
  }

  private void refuse(CallChannel channel, Status refusal) {
    channel.enqueue(CallFrame.of(List.of(), refusal));
    channel.close();
    channel.at(Deadline.inMs(CLOSE_MS), alarms, () -> channel.abort(refusal, ErrorCode.NO_ERROR));
  }

  /** Runs the handler, and returns whether the channel can carry another call. */
  private boolean handle(ServerCall call) {
    String mismatch = call.declaration().isEmpty() ? null : handler.mismatchOf(call);
    if (mismatch != null) {
      counters.count("call.refused.mismatch");
      var unused = call.finish(Status.refusal(Status.FAILED_PRECONDITION, mismatch));
      return false;
    }
    Status status = Status.OK;
    try {
      if (!call.hasAllInput()) {
        call.accept();
      }
      handler.handle(call);
    } catch (CallFailure failure) {
      Status thrown = failure.status();
      status = new Status(thrown.code(), thrown.description(), thrown.details(), false);
    }
    var unused = Thread.interrupted(); // The flag would end the wait for the caller.

    counters.count(status.isOk() ? "call.served" : "call.served.failed");
    return call.finish(status);
  }

  private void completeIfDrained() {
    boolean done;
    synchronized (this) {
      done = closing && sessions.isEmpty();
    }
    if (done) {
      drained.complete(null);
    }
  }

  private enum State {
    IDLE,
    BUSY,
    CLOSED
  }

  /** Serves the calls on one channel. */
  private final class Session implements Runnable {
    final CallChannel channel;
    final AtomicReference<State> state = new AtomicReference<>(State.IDLE);
    volatile @Nullable ServerMultiplexer multiplexer;

    private final PeerId peer;
    private final Caller caller;
    private Map<String, String> context = Map.of();

    Session(PeerId peer, Caller caller, CallChannel channel) {
      this.peer = peer;
      this.caller = caller;
      this.channel = channel;
    }

    /** Serves one call. The next gets a new thread, so that no thread-local value reaches it. */
    @Override
    public void run() {
      boolean continues = false;
      try {
        continues = serveOne();
      } catch (CallFailure failure) {
        // The caller has reset the substream, or has neither read nor called in time.
        refuseIfIdle(CLOSED);
      } catch (RuntimeException | Error e) {
        channel.abort(Status.of(Status.INTERNAL, e.toString()), ErrorCode.NO_ERROR);
        throw e;
      } finally {
        if (continues) {
          THREADS.newThread(this).start();
        } else {
          end();
        }
      }
    }

    void drain() {
      refuseIfIdle(CLOSED);
      ServerMultiplexer current = multiplexer;
      if (current != null) {
        current.drain();
      }
    }

    void refuseIfIdle(Status refusal) {
      if (state.compareAndSet(State.IDLE, State.CLOSED)) {
        refuse(channel, refusal);
        channel.onEnd();
      }
    }

    private void end() {
      // A channel that was refused is closed by the thread that sends the refusal.
      if (state.getAndSet(State.CLOSED) != State.CLOSED) {
        channel.close();
      }
      synchronized (ServiceEndpoint.this) {
        sessions.remove(this);
        if (--caller.channels == 0) {
          byPeer.remove(peer);
        }
      }
      completeIfDrained();
    }

    /** Returns whether the channel can carry another call. */
    private boolean serveOne() throws CallFailure {
      Deadline idle = Deadline.inMs(IDLE_MS);
      channel.awaitRoom(idle); // A caller that does not read its responses gets no more.
      CallFrame first = channel.read(idle);
      if (first == null) {
        return false;
      }
      context = Objects.requireNonNullElse(first.context(), context);
      if (first.call() == null || (first.id() != 0 && !limits.multiplexing())) {
        var unused = caller.rejectMalformed(channel);
        return false;
      }
      Status denial = denialOf(peer);
      if (denial != null) {
        refuseIfIdle(denial);
      }
      if (!state.compareAndSet(State.IDLE, State.BUSY)) {
        return false;
      }
      if (first.id() != 0) {
        serveMultiplexed(first);
        return false;
      }
      if (!caller.handlers.tryStart()) {
        state.set(State.IDLE);
        refuseIfIdle(busy());
        return false;
      }
      ServerCall call = caller.newCall(channel, first, context);
      Runnable endTurn = caller.onStarted(call);
      boolean reusable;
      try {
        reusable = handle(call);
      } finally {
        endTurn.run();
      }
      if (!reusable) {
        awaitClose();
        return false;
      }
      state.set(State.IDLE);
      synchronized (ServiceEndpoint.this) {
        if (!closing) {
          return true;
        }
      }
      refuseIfIdle(CLOSED);
      return false;
    }

    private void serveMultiplexed(CallFrame first) {
      var started = new ServerMultiplexer(channel, caller, context);
      boolean closed;
      synchronized (ServiceEndpoint.this) {
        multiplexer = started;
        closed = closing;
      }
      if (!closed) {
        started.serve(first);
      }
      state.set(State.IDLE);
      refuseIfIdle(CLOSED);
    }

    /** Keeps the permit until the caller has read the stream, however slowly. */
    private void awaitClose() throws CallFailure {
      channel.finish();
      while (channel.read(Deadline.NONE) != null) {
        counters.count("call.unread");
      }
    }
  }
}
