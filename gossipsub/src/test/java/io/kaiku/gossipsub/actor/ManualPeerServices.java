package io.kaiku.gossipsub.actor;

import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.helpers.NOPLogger;

/** Peer services with a clock that only the test advances. */
public final class ManualPeerServices {
  private final List<ScheduledTask> pendingTimers = new ArrayList<>();
  private final Map<String, Long> counts = new HashMap<>();
  private long nowMs;

  private record ScheduledTask(long atMs, Runnable task) {}

  /** Returns the services for the code under test. */
  public Tools tools() {
    AnchoredClock clock = new AnchoredClock(0, () -> nowMs * 1_000_000);
    return new Tools(
        clock,
        new SecureRandom(),
        (name, times) -> counts.merge(name, times, Long::sum),
        this::schedule,
        new RateLimitedLog(NOPLogger.NOP_LOGGER, clock),
        Notes.NONE);
  }

  /** Advances the clock and runs the timers that are due. */
  public void advanceTo(long atMs) {
    nowMs = atMs;
    List<ScheduledTask> due =
        pendingTimers.stream().filter(scheduled -> scheduled.atMs() <= nowMs).toList();
    pendingTimers.removeAll(due);
    due.forEach(scheduled -> scheduled.task().run());
  }

  public int pendingTimers() {
    return pendingTimers.size();
  }

  /** Returns the counter values by name. */
  public Map<String, Long> counts() {
    return Map.copyOf(counts);
  }

  private Registration schedule(long delayMs, Runnable task) {
    ScheduledTask scheduled = new ScheduledTask(nowMs + delayMs, task);
    pendingTimers.add(scheduled);
    return () -> pendingTimers.remove(scheduled);
  }
}
