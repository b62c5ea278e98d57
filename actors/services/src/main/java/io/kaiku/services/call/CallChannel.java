package io.kaiku.services.call;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * One end of a channel that carries calls one after another. Reads and writes block, which passes
 * back-pressure on to the remote end. Thread-safe.
 */
abstract class CallChannel {
  /** The size of the queued frames at which a write blocks. */
  static final int MAX_QUEUED_BYTES = 256 << 10;

  private static final CompletableFuture<?> ADMITTED = CompletableFuture.completedFuture(null);

  // Not a monitor, which would pin the carrier of a blocked virtual thread on JDK 21.
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition writable = lock.newCondition();

  /** The context that was last sent. Only the current call uses it. */
  private Map<String, String> context = Map.of();

  private final Condition readable = lock.newCondition();
  private final Deque<Inbound> inbox = new ArrayDeque<>(2);
  private Runnable onAbort = () -> {};
  private final AtomicReference<@Nullable Runnable> onReadable = new AtomicReference<>();

  /**
   * The admission of its connection, which a call need not await. It is set before the first call.
   */
  CompletableFuture<?> admission = ADMITTED;

  private boolean ended;
  private boolean discarding;
  private volatile @Nullable Status failure;

  /** A received frame, and the action that returns its flow-control credit. */
  private record Inbound(CallFrame frame, Runnable release) {}

  /** Queues a frame without waiting for room. */
  abstract void enqueue(CallFrame frame);

  /** Returns whether a frame may be queued. Call {@link #signalWritable} when that becomes true. */
  abstract boolean hasRoom();

  /** Closes this direction after the queued frames. */
  abstract void finish();

  /** Aborts both directions at the remote end. */
  abstract void reset(ErrorCode code);

  /** Runs an action when the channel holds no more resources. */
  abstract void whenClosed(Runnable action);

  /** Runs an action at a deadline, unless the channel is closed first. */
  final void at(Deadline deadline, Alarms alarms, Runnable action) {
    // The scheduler has a longest delay.
    if (deadline.remainingNanos() < TimeUnit.DAYS.toNanos(100)) {
      Registration timer = alarms.in(deadline.toTimeoutMs(), action);
      whenClosed(timer::close);
    }
  }

  /** Returns whether another call may follow one that was answered in a single frame. */
  boolean isReusable() {
    return true;
  }

  /**
   * Sets the context of the next call. Returns it if it must be sent, or null if it is unchanged.
   */
  final @Nullable Map<String, String> replaceContext(Map<String, String> next) {
    boolean unchanged = next.equals(context);
    context = next;
    return unchanged ? null : next;
  }

  /** Returns the next frame, or null if the remote end has closed its direction. */
  final @Nullable CallFrame read(Deadline deadline) throws CallFailure {
    Inbound next;
    lock.lock();
    try {
      while ((next = inbox.poll()) == null) {
        requireIntact();
        if (ended) {
          return null;
        }
        deadline.await(readable);
      }
    } finally {
      lock.unlock();
    }
    next.release.run();
    return next.frame;
  }

  /**
   * Runs an action once, when {@link #read} would not block or at {@link #wake}. It runs on any
   * thread, and must not block.
   */
  final void whenReadable(Runnable action) {
    onReadable.set(action);
    if (!isIdle()) {
      wake();
    }
  }

  /** Runs the action of {@link #whenReadable}, if there is one. */
  final void wake() {
    Runnable action = onReadable.get() == null ? null : onReadable.getAndSet(null);
    if (action != null) {
      action.run();
    }
  }

  /** Queues a frame once there is room. */
  final void write(CallFrame frame, Deadline deadline) throws CallFailure {
    awaitRoom(deadline);
    enqueue(frame);
  }

  /** Waits until the remote end has taken enough of the queued frames. */
  final void awaitRoom(Deadline deadline) throws CallFailure {
    if (failure == null && hasRoom()) {
      return;
    }
    lock.lock();
    try {
      requireIntact();
      while (!hasRoom()) {
        deadline.await(writable);
        requireIntact();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Returns whether the channel is open in both directions and has nothing to read. */
  final boolean isIdle() {
    lock.lock();
    try {
      return failure == null && !ended && inbox.isEmpty();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Replaces the listener for a failure of the channel. It runs on any thread, and must not block.
   */
  final void onAbort(Runnable listener) {
    lock.lock();
    try {
      onAbort = listener;
    } finally {
      lock.unlock();
    }
    if (failure != null) {
      listener.run();
    }
  }

  /** Closes this direction, and discards what is or will be received. */
  final void close() {
    discard();
    finish();
  }

  /** Fails the reads and writes at both ends. */
  final void abort(Status cause, ErrorCode code) {
    discard();
    onFailure(cause);
    reset(code);
  }

  final void onFrame(CallFrame frame, Runnable release) {
    boolean isKept;
    lock.lock();
    try {
      isKept = !discarding;
      if (isKept) {
        inbox.add(new Inbound(frame, release));
        readable.signal();
      }
    } finally {
      lock.unlock();
    }
    if (isKept) {
      wake();
    } else {
      release.run();
    }
  }

  final void onEnd() {
    lock.lock();
    try {
      ended = true;
      readable.signalAll();
    } finally {
      lock.unlock();
    }
    wake();
  }

  /** Fails the channel. The frames that have been received can still be read. */
  final void onFailure(Status cause) {
    Runnable listener;
    lock.lock();
    try {
      if (failure != null) {
        return;
      }
      failure = cause;
      listener = onAbort;
      readable.signalAll();
      writable.signalAll();
    } finally {
      lock.unlock();
    }
    listener.run();
    wake();
  }

  final void signalWritable() {
    lock.lock();
    try {
      writable.signalAll();
    } finally {
      lock.unlock();
    }
  }

  private void discard() {
    List<Inbound> unread;
    lock.lock();
    try {
      discarding = true;
      unread = List.copyOf(inbox);
      inbox.clear();
    } finally {
      lock.unlock();
    }
    unread.forEach(each -> each.release.run());
  }

  private void requireIntact() throws CallFailure {
    Status cause = failure;
    if (cause != null) {
      throw new CallFailure(cause);
    }
  }
}
