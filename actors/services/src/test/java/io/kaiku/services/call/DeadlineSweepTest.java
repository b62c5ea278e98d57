package io.kaiku.services.call;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DeadlineSweepTest {
  private static final long HOUR_MS = TimeUnit.HOURS.toMillis(1);

  private final Map<Runnable, Long> timers = new LinkedHashMap<>();
  private final List<String> woken = new ArrayList<>();
  private final DeadlineSweep sweep =
      new DeadlineSweep(
          (delayMs, task) -> {
            timers.put(task, delayMs);
            return () -> timers.remove(task);
          });

  @Test
  void oneTimerWakesExactlyTheCallsThatAreDueAndHaveNotEnded() {
    var unusedLate = sweep.at(Deadline.inMs(HOUR_MS), () -> woken.add("late"));
    var unusedEndless = sweep.at(Deadline.NONE, () -> woken.add("endless"));
    var unusedDue = sweep.at(passed(), () -> woken.add("due"));
    var ended = sweep.at(passed(), () -> woken.add("ended"));
    ended.close();
    ended.close();
    assertThat(timers.values()).containsExactly(4L);

    fire();
    fire();

    assertThat(woken).containsExactly("due");
    assertThat(timers.values()).containsExactly(60_000L);
  }

  @Test
  void noTimerRemainsWithoutCalls() {
    sweep.at(Deadline.inMs(HOUR_MS), () -> woken.add("ended")).close();

    fire();

    assertThat(timers).isEmpty();
    assertThat(woken).isEmpty();
  }

  @Test
  void aStoppedSchedulerWakesEachCallAtOnce() {
    var stopped =
        new DeadlineSweep(
            (delayMs, task) -> {
              task.run();
              return () -> {};
            });

    var unused = stopped.at(Deadline.inMs(HOUR_MS), () -> woken.add("early"));

    assertThat(woken).containsExactly("early");
  }

  private static Deadline passed() {
    return new Deadline(System.nanoTime() - 1, true);
  }

  private void fire() {
    List<Runnable> due = List.copyOf(timers.keySet());
    timers.clear();
    due.forEach(Runnable::run);
  }
}
