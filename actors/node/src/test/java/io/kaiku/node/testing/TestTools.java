package io.kaiku.node.testing;

import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.helpers.NOPLogger;

/**
 * Provides {@link Tools} for tests, with a manually advanced clock and timers, and counters that
 * the test can read.
 */
public final class TestTools {

  private record Timer(long atMs, Runnable task) {}

  private final AtomicLong nanos = new AtomicLong();
  private final Map<String, Long> counts = new ConcurrentHashMap<>();
  private final List<Timer> alarms = new CopyOnWriteArrayList<>();
  private final Tools tools;

  /** Creates the test's {@link Tools}, with a manual clock that starts at 0. */
  public TestTools() {
    AnchoredClock clock = new AnchoredClock(0, nanos::get);
    this.tools =
        new Tools(
            clock,
            new SecureRandom(),
            (name, times) -> counts.merge(name, times, Long::sum),
            this::timer,
            new RateLimitedLog(NOPLogger.NOP_LOGGER, clock),
            Notes.NONE);
  }

  public Tools tools() {
    return tools;
  }

  /** Returns the value of a counter. */
  public long count(String name) {
    return counts.getOrDefault(name, 0L);
  }

  /** Advances the clock and runs the timers that are due. */
  public void advanceMs(long ms) {
    nanos.addAndGet(ms * 1_000_000);
    List<Timer> due = new ArrayList<>(alarms);
    due.removeIf(timer -> timer.atMs() > tools.clock().nowMs());
    alarms.removeAll(due);
    due.forEach(timer -> timer.task().run());
  }

  /** Returns the number of pending timers. */
  public int alarms() {
    return alarms.size();
  }

  private Registration timer(long delayMs, Runnable task) {
    Timer timer = new Timer(tools.clock().nowMs() + delayMs, task);
    alarms.add(timer);
    return () -> alarms.remove(timer);
  }
}
