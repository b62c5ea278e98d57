package io.kaiku.node.concurrent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.Scheduler;
import org.apache.pekko.actor.SchedulerException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import scala.concurrent.ExecutionContext;

class TicklessSchedulerTest {
  private static final int TICK = 10;

  private final List<Long> runs = new ArrayList<>();
  private final List<Throwable> failures = new ArrayList<>();
  private final ExecutionContext direct =
      new ExecutionContext() {
        @Override
        public void execute(Runnable task) {
          task.run();
        }

        @Override
        public void reportFailure(Throwable cause) {
          failures.add(cause);
        }
      };
  private long now;

  /** Its clock overflows during the tests. */
  private final TicklessScheduler scheduler =
      new TicklessScheduler(TICK, () -> Long.MAX_VALUE - 20 + now, Thread::new);

  private Cancellable in(long delay, Runnable task) {
    return scheduler.scheduleOnce(Duration.ofNanos(delay), task, direct);
  }

  private void advance(int time) {
    for (int i = 0; i < time; i++) {
      now++;
      scheduler.startDue();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void eachTaskRunsOnceOnTimeOrIsCancelled(long seed) {
    var random = new SplittableRandom(seed);
    List<Cancellable> handles = new ArrayList<>();
    Map<Integer, Integer> outcomes = new HashMap<>();
    for (int i = 0; i < 2_000; i++) {
      int id = i;
      int delay = random.nextInt(5 * TICK);
      long due = now + delay;
      handles.add(
          in(
              delay,
              () -> {
                assertThat(now).isBetween(due, delay < TICK ? due : due + TICK - 1);
                outcomes.merge(id, 1, Integer::sum);
              }));
      int victim = Math.max(0, id - random.nextInt(60));
      if (handles.get(victim).cancel()) {
        outcomes.merge(victim, 1, Integer::sum);
      }
      advance(random.nextInt(3));
    }
    advance(6 * TICK);
    assertThat(failures).isEmpty();
    assertThat(outcomes.values()).hasSize(handles.size()).containsOnly(1);
  }

  @Test
  void itSleepsUntilTheNextTask() {
    in(Long.MAX_VALUE, () -> runs.add(now));
    in(995, () -> runs.add(now));
    assertThat(scheduler.startDue()).isEqualTo(1_000);
    assertThat(runs).isEmpty();
  }

  @Test
  void aFixedRateDoesNotDrift() {
    Duration period = Duration.ofNanos(15);
    Cancellable task = scheduler.scheduleAtFixedRate(period, period, () -> runs.add(now), direct);
    advance(60);
    assertThat(task.cancel()).isTrue();
    assertThat(task.cancel()).isFalse();
    advance(60);
    assertThat(runs).containsExactly(20L, 30L, 50L, 60L);
  }

  @Test
  void aFailingTaskStopsNoOther() {
    in(
        1,
        () -> {
          throw new IllegalStateException("planted");
        });
    in(1, () -> runs.add(now));
    advance(1);
    assertThat(failures).hasSize(1);
    assertThat(runs).containsExactly(1L);
  }

  @Test
  void closingRunsOnlyTheTasksThatPekkoMarks() {
    Scheduler.TaskRunOnClose marked = () -> runs.add(1L);
    in(100, marked);
    in(100, () -> runs.add(2L));
    scheduler.close();
    assertThat(runs).containsExactly(1L);
    assertThatIllegalStateException()
        .isThrownBy(() -> in(0, marked))
        .withCauseInstanceOf(SchedulerException.class);
  }
}
