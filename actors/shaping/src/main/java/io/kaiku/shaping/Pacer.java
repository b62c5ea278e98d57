package io.kaiku.shaping;

import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.shaping.core.Shaper;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link Shaper} whose items are actions. They run one at a time and outside the lock, on a
 * timer or on a thread that offers one. Thread-safe.
 */
final class Pacer {
  /**
   * The longest timer. Schedulers reject very long delays, which a large debt at a low rate would
   * need.
   */
  private static final long MAX_DELAY_MS = 60_000;

  private final Shaper<Runnable> shaper;
  private final Map<ServiceClass, Shaper<Runnable>.TrafficClass> classes = new HashMap<>();
  private final DrainLoop loop = new DrainLoop(this::drain);

  /**
   * The clock and the scheduler of the peer, which does not exist yet when this object is created.
   */
  private @Nullable Tools tools;

  private Registration timer = () -> {};
  private long timerDueMs = Long.MAX_VALUE;

  Pacer(TrafficSettings settings) {
    // New buckets are full, so the time of their creation does not matter.
    this.shaper = new Shaper<>(settings.rate(), 0);
    settings
        .classes()
        .forEach(
            (each, share) -> classes.put(each, shaper.addClass(share.weight(), share.rate(), 0)));
  }

  synchronized Shaper<Runnable>.Lane newLane(ServiceClass serviceClass, long rate, Tools peer) {
    tools = peer;
    return shaper.newLane(Objects.requireNonNull(classes.get(serviceClass)), rate, nowMs());
  }

  /** Runs an action, which must neither block nor throw, when the rates allow its bytes. */
  void schedule(Shaper<Runnable>.Lane lane, long bytes, Runnable action) {
    synchronized (this) {
      shaper.offer(lane, bytes, action);
    }
    loop.signal();
  }

  synchronized void charge(Shaper<Runnable>.Lane lane, long bytes) {
    shaper.charge(lane, bytes, nowMs());
  }

  synchronized void clear(Shaper<Runnable>.Lane lane) {
    shaper.clear(lane);
  }

  private void drain() {
    for (Runnable action = poll(); action != null; action = poll()) {
      action.run();
    }
  }

  /** Returns the next action, or sets the timer for it. */
  private synchronized @Nullable Runnable poll() {
    long nowMs = nowMs();
    Runnable action = shaper.poll(nowMs);
    long delayMs = action == null ? shaper.delayMs(nowMs) : Long.MAX_VALUE;
    long timerMs = Math.min(delayMs, MAX_DELAY_MS);
    if (delayMs != Long.MAX_VALUE && nowMs + timerMs < timerDueMs) {
      timer.close();
      timerDueMs = nowMs + timerMs;
      timer = Objects.requireNonNull(tools).alarms().in(timerMs, this::onTimer);
    }
    return action;
  }

  private void onTimer() {
    synchronized (this) {
      timerDueMs = Long.MAX_VALUE;
    }
    loop.signal();
  }

  private long nowMs() {
    return Objects.requireNonNull(tools).clock().nowMs();
  }
}
