package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * One call as its caller sees it. After {@link #start}, one thread may receive while another sends,
 * and any thread may cancel. The caller must receive until the call has ended, or cancel it.
 */
public final class ClientCall implements PendingCall {
  /** The most replicas that one call tries. */
  private static final int MAX_ATTEMPTS = 16;

  private static final Status CANCELLED =
      Status.of(Status.CANCELLED, "the caller has cancelled the call");

  private final ServiceClient client;
  private final CallRequest request;
  private final Deque<Bytes> messages = new ArrayDeque<>(1);
  private final AtomicReference<@Nullable Attempt> current = new AtomicReference<>();
  private volatile @Nullable Status cancellation;
  private volatile @Nullable PeerId server;
  private @Nullable Status status;

  /** Whether an attempt that has failed may have reached a handler. */
  private boolean mayHaveRun;

  private boolean mayMultiplex;

  // What sendAhead has done of the first attempt.
  private boolean hasEntered;
  private @Nullable CalledReplica chosen;
  private @Nullable CallChannel sentAhead;

  /** The declaration in the latest request, which is empty if the replica has accepted it. */
  private Bytes declaration = Bytes.EMPTY;

  /** Whether the latest attempt has shared its substream. */
  private boolean multiplexed;

  /**
   * Whether the latest attempt has failed with the handshake or the admission of its connection.
   */
  private boolean hasFailedEarly;

  /**
   * The resources of the call at one replica. The thread that removes it from {@link #current}
   * releases them.
   */
  private record Attempt(CalledReplica replica, CallChannel channel) {}

  ClientCall(ServiceClient client, CallRequest request) {
    this.client = client;
    this.request = request;
    this.mayMultiplex = request.unary() && !request.resumable();
  }

  @Override
  public @Nullable PeerId server() {
    return server;
  }

  @Override
  public void sendAhead(Runnable next) {
    if (mayMultiplex
        && cancellation == null
        && client.limits.allows(request)
        && !request.deadline().hasPassed()
        && client.tryEnter()) {
      hasEntered = true;
      chosen = client.selectNow(request);
    }
    CalledReplica replica = chosen;
    CallChannel channel = replica == null ? null : openNow(replica);
    if (replica == null || channel == null) {
      next.run();
      return;
    }
    sentAhead = channel;
    current.set(new Attempt(replica, channel));
    sendRequest(replica, channel, false);
    var isDue = new AtomicBoolean();
    Registration timer =
        client.deadlines.at(
            request.deadline(),
            () -> {
              isDue.set(true);
              channel.wake();
            });
    channel.whenReadable(
        () -> {
          timer.close();
          next.run();
        });
    if (isDue.get()) {
      channel.wake();
    }
  }

  @Override
  public Bytes call() throws CallFailure {
    start();
    return receiveOnly();
  }

  /** Sends the request, and waits until a replica has responded to it or has accepted it. */
  public void start() throws CallFailure {
    try {
      if (!hasEntered) {
        client.limits.check(new CallFrame(null, null, request.messages(), request.end(), null));
        client.enter();
      }
      try {
        tryReplicas();
      } finally {
        client.leave();
      }
    } catch (CallFailure failure) {
      client
          .environment
          .counters()
          .count(failure.isNoResponders() ? "call.no_responders" : "call.failed");
      Status failed = failure.status();
      throw mayHaveRun && failed.notTaken()
          ? new CallFailure(Status.of(failed.code(), failed.description()))
          : failure;
    }
  }

  /** Returns the next message, or null if the call has ended with OK. */
  public @Nullable Bytes receive() throws CallFailure {
    while (messages.isEmpty() && status == null) {
      try {
        accept(read(channel()), false);
      } catch (CallFailure failure) {
        abort(failure.status());
        status = failure.status();
      }
      if (status != null && !status.isOk()) {
        client.environment.counters().count("call.failed");
      }
    }
    if (messages.isEmpty() && status != null && !status.isOk()) {
      throw new CallFailure(status);
    }
    return messages.poll();
  }

  /** Returns the only message of the response, once the call has ended with OK. */
  public Bytes receiveOnly() throws CallFailure {
    Bytes message = receive();
    if (message == null || receive() != null) {
      Status violation =
          Status.of(Status.INTERNAL, "the response does not have exactly one message");
      abort(violation);
      throw new CallFailure(violation);
    }
    return message;
  }

  /** Sends a further message. It fails once the call has ended. */
  public void send(Bytes message) throws CallFailure {
    CallFrame frame = CallFrame.of(message);
    try {
      client.limits.check(frame);
    } catch (CallFailure tooLarge) {
      cancel(tooLarge.status());
      throw tooLarge;
    }
    channel().write(frame, request.deadline());
  }

  /** Ends the caller's messages. */
  public void end() throws CallFailure {
    channel().write(CallFrame.END, request.deadline());
  }

  @Override
  public void cancel() {
    cancel(CANCELLED);
  }

  /** Aborts the call, which then fails with a status. */
  public void cancel(Status cause) {
    cancellation = cause;
    abort(cause);
  }

  private void tryReplicas() throws CallFailure {
    Set<PeerId> tried = new HashSet<>(2);
    Set<PeerId> triedOnce = new HashSet<>(2);
    Set<PeerId> mismatched = new HashSet<>(2);
    CallFailure last = null;
    boolean allowsLastResort = true;
    for (int i = 0; i < MAX_ATTEMPTS + mismatched.size(); i++) {
      ServiceClient.Selection selection =
          i == 0 && chosen != null
              ? new ServiceClient.Selection(chosen, false)
              : client.select(request, tried, allowsLastResort, () -> cancellation != null);
      if (selection == null) {
        requireNotCancelled();
        break;
      }
      CalledReplica replica = selection.replica();
      try {
        attempt(replica, selection.lastResort());
        return;
      } catch (CallFailure failure) {
        Status failed = failure.status();
        mayHaveRun |= !failed.notTaken();
        boolean unavailable = failed.code() == Status.UNAVAILABLE;
        if (unavailable || failed.code() == Status.DEADLINE_EXCEEDED) {
          replica.suspect();
        }
        if (cancellation != null
            || request.deadline().hasPassed()
            || !(failed.notTaken() || (unavailable && request.idempotent()))) {
          throw failure;
        }
        if (failed.isMismatch() && !selection.lastResort()) {
          mismatched.add(replica.peer);
          client.onMismatch(replica, request, failed);
          continue;
        }
        // The calls of a replica that is merely busy must not overflow to one with other types.
        allowsLastResort &= unavailable || selection.lastResort();
        // A replica gets a second turn if it may only have closed an idle substream, or if its
        // queue is full. In the latter case, the call waits here for a permit. After a failed
        // handshake, another of its addresses may still work.
        if (multiplexed && failed.code() == Status.RESOURCE_EXHAUSTED) {
          mayMultiplex = false;
        } else if (!hasFailedEarly
            && !(unavailable && failed.notTaken() && triedOnce.add(replica.peer))) {
          tried.add(replica.peer);
        }
        last = failure;
        client.environment.counters().count("call.retried");
      }
    }
    if (last == null || (!mayHaveRun && last.status().code() == Status.UNAVAILABLE)) {
      throw CallFailure.noResponders(
          last == null ? client.whyNone(request) : last.status().description());
    }
    throw last;
  }

  /** Sends the request to one replica. It fails only if no message has been received. */
  private void attempt(CalledReplica replica, boolean lastResort) throws CallFailure {
    hasFailedEarly = false;
    server = replica.peer;
    CallChannel channel = sentAhead;
    boolean isSent = channel != null;
    sentAhead = null;
    if (channel == null) {
      channel = open(replica);
      current.set(new Attempt(replica, channel));
    }
    try {
      if (!isSent) {
        requireNotCancelled();
        sendRequest(replica, channel, lastResort);
      }
      CallFrame first = read(channel);
      // The admission arrives with the response. The caller must then find the peer connected.
      var unused = channel.admission.isDone() || request.deadline().await(channel.admission);
      replica.onResponse();
      Status result = first.status();
      if (!declaration.isEmpty() && (result == null || result.isOk())) {
        replica.onAccepted(declaration, lastResort);
      }
      accept(
          first,
          request.end()
              && !request.resumable()
              && result != null
              && !result.notTaken()
              && channel.isReusable());
      if (result == null) {
        // The permit must be returned at the deadline, even if no thread is in receive() then.
        channel.at(
            request.deadline(),
            client.environment.peer().tools().alarms(),
            () -> cancel(CallFailure.deadlineExceeded().status()));
      } else if (!result.isOk() && messages.isEmpty()) {
        status = null;
        throw new CallFailure(result);
      }
    } catch (CallFailure failure) {
      abort(failure.status());
      throw explain(failure, channel.admission);
    }
  }

  /** Replaces the failure of a call whose connection was never admitted by the cause of that. */
  private CallFailure explain(CallFailure failure, CompletableFuture<?> admission)
      throws CallFailure {
    if (cancellation != null
        || failure.status().notTaken()
        || !request.deadline().await(admission)
        || !admission.isCompletedExceptionally()) {
      return failure;
    }
    hasFailedEarly = true;
    return new CallFailure(
        Status.of(
            Status.UNAVAILABLE, Causes.describe(SwarmException.causeOf(admission.exceptionNow()))));
  }

  private void sendRequest(CalledReplica replica, CallChannel channel, boolean lastResort) {
    server = replica.peer;
    Map<String, String> context = channel.replaceContext(request.context());
    declaration =
        replica.hasAccepted(request.declaration(), lastResort)
            ? Bytes.EMPTY
            : request.declaration();
    var call =
        new CallFrame.Call(
            request.method(),
            request.deadline().toTimeoutMs(),
            request.headers(),
            declaration,
            lastResort);
    channel.enqueue(new CallFrame(context, call, request.messages(), request.end(), null));
  }

  /** Like {@link #open}, but returns null instead of waiting. */
  private @Nullable CallChannel openNow(CalledReplica replica) {
    ClientMultiplexer multiplexer = multiplexerOf(replica);
    return multiplexer == null
        ? replica.acquireNow()
        : onMultiplexed(multiplexer.openNow((int) memory()));
  }

  private @Nullable ClientMultiplexer multiplexerOf(CalledReplica replica) {
    ClientMultiplexer multiplexer = mayMultiplex ? replica.multiplexer() : null;
    return multiplexer != null && isSmall() && multiplexer.admits(request) ? multiplexer : null;
  }

  private @Nullable CallChannel onMultiplexed(@Nullable CallChannel channel) {
    if (channel != null) {
      multiplexed = true;
      client.environment.counters().count("call.multiplexed");
    }
    return channel;
  }

  /**
   * Takes a multiplexed channel, or a permit and a channel, of a replica that counts this call as
   * open.
   */
  private CallChannel open(CalledReplica replica) throws CallFailure {
    boolean acquired = false;
    multiplexed = false;
    try {
      while (true) {
        requireNotCancelled();
        ClientMultiplexer multiplexer = multiplexerOf(replica);
        if (multiplexer != null) {
          if (acquired) {
            acquired = false;
            replica.release(null);
          }
          CallChannel channel =
              onMultiplexed(multiplexer.tryOpen((int) memory(), request.deadline()));
          if (channel != null) {
            return channel;
          }
        } else if (acquired) {
          return client.open(replica, request);
        } else {
          acquired = replica.tryAcquire(request.deadline());
        }
      }
    } catch (CallFailure failure) {
      if (acquired) {
        replica.release(null);
      }
      replica.openCalls.decrementAndGet();
      Status cause = failure.status();
      // Nothing has been sent, so the loss of the replica leaves no doubt.
      throw cause.equals(cancellation) && cause.code() == Status.UNAVAILABLE
          ? new CallFailure(Status.refusal(cause.code(), cause.description()))
          : failure;
    }
  }

  /** Returns whether the multiplexer's window holds more such calls than there are permits. */
  private boolean isSmall() {
    return memory() < client.limits.windowBytes() / client.limits.maxCallsPerPeer();
  }

  private long memory() {
    return CallLimits.memoryOf(request.messages(), request.context(), request.headers());
  }

  private CallFrame read(CallChannel channel) throws CallFailure {
    CallFrame frame;
    try {
      frame = channel.read(request.deadline());
    } catch (CallFailure failure) {
      // The server resets a stream at its deadline too.
      throw request.deadline().hasPassed() ? CallFailure.deadlineExceeded() : failure;
    }
    if (frame == null) {
      throw new CallFailure(
          Status.of(Status.UNAVAILABLE, "the server has closed the substream without a status"));
    }
    return frame;
  }

  private void accept(CallFrame frame, boolean reusable) {
    messages.addAll(frame.messages());
    status = frame.status();
    Attempt ended = status == null ? null : current.getAndSet(null);
    if (ended != null) {
      if (!reusable) {
        ended.channel.close();
        ended.channel.onFailure(Status.of(Status.CANCELLED, "the call has ended")); // for a sender
      }
      release(ended, reusable);
    }
  }

  private void abort(Status cause) {
    Attempt aborted = current.getAndSet(null);
    if (aborted != null) {
      aborted.channel.abort(cause, ErrorCode.NO_ERROR);
      release(aborted, false);
    }
  }

  private static void release(Attempt attempt, boolean reusable) {
    if (!(attempt.channel instanceof UnaryChannel)) {
      attempt.replica.release(reusable ? attempt.channel : null);
    }
    attempt.replica.openCalls.decrementAndGet();
  }

  private CallChannel channel() throws CallFailure {
    Attempt attempt = current.get();
    if (attempt == null) {
      throw new CallFailure(Objects.requireNonNullElse(cancellation, CANCELLED));
    }
    return attempt.channel;
  }

  private void requireNotCancelled() throws CallFailure {
    Status cause = cancellation;
    if (cause != null) {
      throw new CallFailure(cause);
    }
  }
}
