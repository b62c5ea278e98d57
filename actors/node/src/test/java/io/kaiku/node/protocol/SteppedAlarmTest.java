package io.kaiku.node.protocol;

import static io.kaiku.node.protocol.SteppedAlarm.MAX_STEP_MS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class SteppedAlarmTest {
  private final List<Long> delays = new ArrayList<>();
  private final List<Runnable> pending = new ArrayList<>();
  private final AtomicInteger runs = new AtomicInteger();
  private final Alarms alarms =
      SteppedAlarm.on(
          (delayMs, task) -> {
            delays.add(delayMs);
            pending.add(task);
            return () -> pending.remove(task);
          });

  @Test
  void theStepsAddUpToTheDelay() {
    var unused = alarms.in(2 * MAX_STEP_MS + 1, runs::incrementAndGet);
    while (!pending.isEmpty()) {
      assertThat(runs).hasValue(0);
      pending.removeFirst().run();
    }
    assertThat(delays).containsExactly(MAX_STEP_MS, MAX_STEP_MS, 1L);
    assertThat(runs).hasValue(1);
  }

  @Test
  void closingCancelsALaterStep() {
    Registration alarm = alarms.in(Long.MAX_VALUE, runs::incrementAndGet);
    pending.removeFirst().run();
    alarm.close();
    assertThat(pending).isEmpty();
    assertThat(runs).hasValue(0);
  }

  @Test
  void aTerminatedSchedulerRunsTheTaskOnce() {
    Alarms terminated =
        (delayMs, task) -> {
          task.run();
          return () -> {};
        };
    var unused = SteppedAlarm.on(terminated).in(Long.MAX_VALUE, runs::incrementAndGet);
    assertThat(runs).hasValue(1);
  }
}
