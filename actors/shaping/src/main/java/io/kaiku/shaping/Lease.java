package io.kaiku.shaping;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.Grant;
import io.kaiku.node.traffic.ServiceRequest;
import io.kaiku.node.traffic.Usage;
import io.kaiku.shaping.core.Shaper;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * The use of one {@link Grant}: enforces its limits, and counts and reports its traffic.
 * Thread-safe.
 */
public final class Lease {
  private static final long MIN_TIMER_MS = 20;

  /** The longest timer. Schedulers reject the delays that a very long grant would need. */
  private static final long MAX_TIMER_MS = 60_000;

  private final TrafficControl control;
  private final ServiceRequest request;
  private final Grant grant;
  private final Tools tools;
  private final Shaper<Runnable>.Lane lane;
  private final String id;
  private final String counter;
  private final long startMs;
  private final long maxBytes;
  private final long maxMs;
  private final CompletableFuture<String> expired = new CompletableFuture<>();
  private Registration timer = () -> {};
  private long nextReportMs;
  private long bytes;
  private long copies;
  private boolean closed;

  private record Report(
      String id,
      ServiceRequest request,
      Grant grant,
      long bytes,
      long copies,
      Duration duration,
      boolean isFinal)
      implements Usage {}

  Lease(TrafficControl control, ServiceRequest request, Grant grant, Tools tools) {
    this.control = control;
    this.request = request;
    this.grant = grant;
    this.tools = tools;
    this.lane = control.pacer.newLane(request.serviceClass(), grant.rate().orElse(0), tools);
    this.id = UUID.randomUUID().toString();
    this.counter = "traffic." + request.serviceClass() + ".bytes";
    this.startMs = tools.clock().nowMs();
    this.maxBytes = grant.bytes().orElse(Long.MAX_VALUE);
    this.maxMs = grant.duration().map(TimeUnit.MILLISECONDS::convert).orElse(Long.MAX_VALUE);
    this.nextReportMs =
        control.reporter == null ? Long.MAX_VALUE : control.settings.accountingIntervalMs();
  }

  /**
   * Runs an action that sends bytes, when the rates allow them. If the bytes would exceed the
   * grant, the lease expires instead. The actions of consecutive calls run in order, on any thread.
   * They must not block, and are discarded once the lease has expired or is closed.
   */
  public void send(long size, Runnable action) {
    if (!lane.isLimited()) {
      release(size, action);
    } else if (fits(0)) {
      control.pacer.schedule(lane, size, () -> release(size, action));
    }
  }

  /** Charges bytes to the rates that were sent without {@link #send}. */
  public void charge(long size) {
    if (lane.isLimited()) {
      control.pacer.charge(lane, size);
    }
  }

  /** Adds to the usage, unless the lease is closed. */
  public synchronized void count(long sentBytes, int sentCopies) {
    if (!closed) {
      bytes += sentBytes;
      copies += sentCopies;
      tools.counters().count(counter, sentBytes);
    }
  }

  /**
   * Returns a subscriber that {@linkplain #send sends} each chunk to another one and counts it. The
   * demand of the other one bounds the chunks that wait.
   */
  public Flow.Subscriber<Bytes> meter(Flow.Subscriber<Bytes> target) {
    return new Flow.Subscriber<>() {
      @Override
      public void onSubscribe(Flow.Subscription subscription) {
        target.onSubscribe(subscription);
      }

      @Override
      public void onNext(Bytes chunk) {
        send(
            chunk.size(),
            () -> {
              count(chunk.size(), 0);
              target.onNext(chunk);
            });
      }

      @Override
      public void onError(Throwable cause) {
        Objects.requireNonNull(cause, "cause");
        send(0, () -> target.onError(cause));
      }

      @Override
      public void onComplete() {
        send(0, target::onComplete);
      }
    };
  }

  /**
   * Returns a stage that completes with the reason when the grant is used up. The holder must then
   * end the service and close the lease.
   */
  public CompletionStage<String> expired() {
    return expired;
  }

  /** Ends the lease, and issues its final report. Idempotent. */
  public void close() {
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      timer.close();
      report();
    }
    control.pacer.clear(lane);
    control.remove(this);
  }

  synchronized void start() {
    setTimer(0);
  }

  private void release(long size, Runnable action) {
    if (!fits(size)) {
      expire("the bytes of the grant are used up");
      return;
    }
    try {
      action.run();
    } catch (RejectedExecutionException e) {
      expire("the peer is stopping");
    }
  }

  private synchronized boolean fits(long size) {
    return !closed && !expired.isDone() && size <= maxBytes - bytes;
  }

  private void expire(String reason) {
    control.pacer.clear(lane);
    expired.complete(reason);
  }

  private void setTimer(long elapsedMs) {
    long dueMs = Math.min(maxMs, nextReportMs);
    if (!closed && dueMs != Long.MAX_VALUE) {
      timer =
          tools
              .alarms()
              .in(
                  Math.clamp(dueMs - elapsedMs, MIN_TIMER_MS, MAX_TIMER_MS),
                  () -> onTimer(elapsedMs));
    }
  }

  private void onTimer(long setAtMs) {
    long elapsedMs = elapsedMs();
    // The scheduler of a terminated actor system runs each task at once.
    if (elapsedMs >= maxMs || elapsedMs == setAtMs) {
      expire("the time of the grant is over");
      return;
    }
    synchronized (this) {
      if (!closed && elapsedMs >= nextReportMs) {
        nextReportMs = elapsedMs + control.settings.accountingIntervalMs();
        report();
      }
      setTimer(elapsedMs);
    }
  }

  /** Runs under the lock, so that no report follows the final one. */
  private void report() {
    if (control.reporter != null) {
      control.reporter.offer(
          new Report(id, request, grant, bytes, copies, Duration.ofMillis(elapsedMs()), closed),
          tools);
    }
  }

  private long elapsedMs() {
    return tools.clock().nowMs() - startMs;
  }
}
