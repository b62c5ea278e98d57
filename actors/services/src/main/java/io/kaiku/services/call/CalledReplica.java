package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.services.core.DeclarationCache;
import io.kaiku.services.core.Suspicion;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The calls of this peer to one replica of a service, and the idle channels to it. Thread-safe. */
final class CalledReplica {
  /** How long an idle channel is kept. It is less than the server's limit. */
  static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);

  final PeerId peer;
  final ByteBudget budget;

  /** The calls that are open, or that wait for a permit. */
  final AtomicInteger openCalls = new AtomicInteger();

  private final CallLimits limits;
  private final Semaphore permits;
  private final Deque<Idle> idle = new ArrayDeque<>();
  private final Suspicion suspicion = new Suspicion();
  private final DeclarationCache declarations = new DeclarationCache();
  private volatile @Nullable ClientMultiplexer multiplexer;

  private record Idle(CallChannel channel, long sinceNanos) {}

  CalledReplica(PeerId peer, CallLimits limits, ByteBudget shared) {
    this.peer = peer;
    this.limits = limits;
    this.budget = limits.shareOf(shared);
    this.permits = new Semaphore(limits.maxCallsPerPeer(), true);
  }

  /** Waits up to a second for a permit, so that the caller can notice a cancellation. */
  boolean tryAcquire(Deadline deadline) throws CallFailure {
    return deadline.tryAcquire(permits, 1, "max-calls-per-peer");
  }

  /** Takes a permit and an idle channel if both are free, and otherwise returns null. */
  @Nullable CallChannel acquireNow() {
    if (!Deadline.tryAcquireNow(permits, 1)) {
      return null;
    }
    CallChannel channel = pollIdle();
    if (channel == null) {
      permits.release();
    }
    return channel;
  }

  /**
   * Returns the multiplexer if there are more calls than permits, or null. It is used even when a
   * permit is free, because a call with a permit would overtake those that wait at the server.
   */
  @Nullable ClientMultiplexer multiplexer() {
    if (openCalls.get() <= limits.maxCallsPerPeer()) {
      return null;
    }
    ClientMultiplexer current = multiplexer;
    return current == null || current.isClosed() ? null : current;
  }

  /** Makes an idle channel the multiplexer's if one is needed, and returns whether it did. */
  private boolean startMultiplexer(CallChannel channel) {
    ClientMultiplexer current = multiplexer;
    if (limits.multiplexing()
        && openCalls.get() > limits.maxCallsPerPeer()
        && (current == null || current.isClosed())
        && channel instanceof FramedChannel framed
        && framed.shouldMultiplex()) {
      multiplexer =
          ClientMultiplexer.start(channel, limits.windowBytes(), framed.newMultiplexLimit(nowMs()));
      return true;
    }
    return false;
  }

  /** Returns a permit, and the channel of its call if that can carry another. */
  void release(@Nullable CallChannel reusable) {
    if (reusable != null) {
      synchronized (this) {
        if (!startMultiplexer(reusable)) {
          idle.push(new Idle(reusable, System.nanoTime()));
        }
      }
    }
    permits.release();
  }

  /** Returns the most recently used channel that is still open, or null. */
  @Nullable CallChannel pollIdle() {
    while (true) {
      Idle next;
      synchronized (this) {
        next = idle.poll();
      }
      if (next == null || next.channel.isIdle()) {
        return next == null ? null : next.channel;
      }
      next.channel.close();
    }
  }

  /**
   * Closes the channels that have been idle for a time. Returns whether the replica is now unused.
   */
  boolean closeIdle(long idleNanos) {
    List<CallChannel> closed = new ArrayList<>();
    ClientMultiplexer unneeded = null;
    boolean unused;
    synchronized (this) {
      while (!idle.isEmpty() && System.nanoTime() - idle.getLast().sinceNanos >= idleNanos) {
        closed.add(idle.removeLast().channel);
      }
      boolean quiet = idle.isEmpty() && openCalls.get() == 0;
      if (quiet) {
        unneeded = multiplexer;
        multiplexer = null;
      }
      unused = quiet && suspicion.isClear(nowMs());
    }
    closed.forEach(CallChannel::close);
    if (unneeded != null) {
      unneeded.close();
    }
    return unused;
  }

  /** Counts a call as open. */
  synchronized void onChosen(Deadline deadline) {
    openCalls.incrementAndGet();
    suspicion.onCall(TimeUnit.NANOSECONDS.toMillis(deadline.remainingNanos()), nowMs());
  }

  synchronized void onResponse() {
    suspicion.onResponse(nowMs());
  }

  /** Makes callers prefer other replicas until this one responds again. */
  synchronized void suspect() {
    suspicion.onFailure(nowMs());
  }

  synchronized boolean isSuspect() {
    return suspicion.isSuspect(nowMs());
  }

  synchronized void onNewChannel() {
    declarations.onNewChannel();
  }

  synchronized void onAccepted(Bytes declaration, boolean lastResort) {
    declarations.onAccepted(declaration, lastResort);
  }

  synchronized void onRefused(Bytes declaration) {
    declarations.onRefused(declaration, nowMs());
  }

  synchronized boolean hasAccepted(Bytes declaration, boolean lastResort) {
    return declarations.isAccepted(declaration, lastResort);
  }

  synchronized boolean hasRefused(Bytes declaration) {
    return declarations.isRefused(declaration, nowMs());
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }
}
