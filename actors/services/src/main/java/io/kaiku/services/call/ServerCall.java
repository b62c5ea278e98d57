package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One call as its handler sees it. One thread may receive while another sends. The methods that
 * block fail when the caller cancels, or at the deadline.
 */
public final class ServerCall {
  private final CallChannel channel;
  private final CallLimits limits;
  private final Alarms alarms;
  private final PeerId caller;
  private final CallFrame.Call call;
  private final Map<String, String> context;
  private final Deadline deadline;
  private final Deque<Bytes> messages;
  private final CompletableFuture<Void> cancelled = new CompletableFuture<>();
  private volatile boolean inputEnded;
  private volatile boolean streaming;
  private volatile boolean finished;

  /** Handles the calls of a service, each on a virtual thread. */
  @FunctionalInterface
  public interface Handler {
    /** Handles a call. It ends with OK when this returns, unless it has been finished. */
    void handle(ServerCall call) throws CallFailure;

    /**
     * Returns why the {@linkplain ServerCall#declaration declaration} of a call is refused, or
     * null.
     */
    default @Nullable String mismatchOf(ServerCall call) {
      return null;
    }
  }

  ServerCall(
      CallChannel channel,
      CallLimits limits,
      Alarms alarms,
      PeerId caller,
      CallFrame first,
      Map<String, String> context) {
    this.channel = channel;
    this.limits = limits;
    this.alarms = alarms;
    this.caller = caller;
    this.call = Objects.requireNonNull(first.call());
    this.context = context;
    this.deadline = call.timeoutMs() <= 0 ? Deadline.NONE : Deadline.inMs(call.timeoutMs());
    this.messages = new ArrayDeque<>(first.messages());
    this.inputEnded = first.end();
    channel.onAbort(() -> cancelled.complete(null));
  }

  /** Returns the authenticated caller. */
  public PeerId caller() {
    return caller;
  }

  public String method() {
    return call.method();
  }

  /** Returns the types that the caller declares. They are empty once they have been accepted. */
  public Bytes declaration() {
    return call.declaration();
  }

  /** Returns whether the caller has found no replica that accepts its declaration. */
  public boolean isLastResort() {
    return call.lastResort();
  }

  /** Returns the headers of the call together with those of its context. */
  public Map<String, String> headers() {
    if (context.isEmpty() || call.headers().isEmpty()) {
      return context.isEmpty() ? call.headers() : context;
    }
    Map<String, String> all = new LinkedHashMap<>(context);
    all.putAll(call.headers());
    return Collections.unmodifiableMap(all);
  }

  public Deadline deadline() {
    return deadline;
  }

  /** Returns whether the caller has cancelled the call or is gone, or the deadline has passed. */
  public boolean isCancelled() {
    return cancelled.isDone() || deadline.hasPassed();
  }

  /**
   * Runs an action when the caller cancels or is gone. It runs on any thread, and must not block.
   */
  public void onCancelled(Runnable action) {
    var unused = cancelled.thenRun(action);
  }

  /** Waits for a future, unless the call is cancelled first. */
  public void await(CompletableFuture<?> future) throws CallFailure {
    if (!future.isDone() && !deadline.await(CompletableFuture.anyOf(future, cancelled))) {
      throw CallFailure.deadlineExceeded();
    }
    if (!future.isDone()) {
      throw new CallFailure(Status.of(Status.CANCELLED, "the caller has cancelled the call"));
    }
  }

  /** Returns the caller's next message, or null after its last. */
  public @Nullable Bytes receive() throws CallFailure {
    while (messages.isEmpty() && !inputEnded) {
      CallFrame frame = channel.read(deadline);
      if (frame == null || frame.call() != null) {
        throw new CallFailure(
            Status.of(Status.CANCELLED, "the caller has not finished its messages"));
      }
      messages.addAll(frame.messages());
      inputEnded = frame.end();
    }
    return messages.poll();
  }

  /** Sends one message of a stream. */
  public void send(Bytes message) throws CallFailure {
    CallFrame frame = CallFrame.of(message);
    limits.check(frame);
    streaming = true;
    channel.write(frame, deadline);
  }

  /** Sends the only message, and ends the call with OK. */
  public void reply(Bytes message) throws CallFailure {
    reply(message, () -> {});
  }

  /** Like {@link #reply(Bytes)}, with an action between checking the message and sending it. */
  public void reply(Bytes message, Runnable onChecked) throws CallFailure {
    CallFrame frame = CallFrame.of(List.of(message), Status.OK);
    limits.check(frame);
    onChecked.run();
    sendLast(frame);
  }

  /** Ends the call with a {@linkplain Status#refusal refusal}, before any code has acted on it. */
  public void refuse(Status refusal) {
    sendLast(CallFrame.of(List.of(), refusal));
  }

  /** Notifies the caller that this replica has accepted a streaming call. Idempotent. */
  public void accept() {
    if (!streaming) {
      streaming = true;
      channel.enqueue(CallFrame.ACCEPTED);
      // The handler may be waiting for something other than the channel when the deadline passes.
      channel.at(
          deadline,
          alarms,
          () -> channel.abort(CallFailure.deadlineExceeded().status(), ErrorCode.NO_ERROR));
    }
  }

  /** Returns whether the caller has sent its last message. */
  boolean hasAllInput() {
    return inputEnded;
  }

  /** Ends the call, unless it has ended. Returns whether the channel can carry another. */
  boolean finish(Status status) {
    if (!finished) {
      sendLast(CallFrame.of(List.of(), status));
    }
    return !streaming && channel.isReusable();
  }

  private void sendLast(CallFrame frame) {
    finished = true;
    channel.onAbort(() -> {}); // A later reset cancels nothing.
    channel.enqueue(frame);
  }
}
