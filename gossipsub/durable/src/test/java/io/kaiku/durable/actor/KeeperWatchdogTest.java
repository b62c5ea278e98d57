package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class KeeperWatchdogTest {
  private final KeeperWatchdog watchdog = new KeeperWatchdog();
  private final Deque<Runnable> timers = new ArrayDeque<>();
  private final AtomicInteger reports = new AtomicInteger();

  @Test
  void reportsAHangOnceWithinTenSecondsAndThenItsEnd() {
    watchdog.start(
        (delayMs, task) -> {
          timers.add(task);
          return () -> {};
        },
        reports::incrementAndGet);
    pass(7);
    assertThat(watchdog.hang()).isEmpty();

    pass(3);
    assertThat(watchdog.hang()).isPresent();
    assertThat(reports).hasValue(1);

    watchdog.onProgress();
    assertThat(watchdog.hang()).isEmpty();
    watchdog.onLogChecked(Optional.of("the log hangs"));
    assertThat(watchdog.hang()).contains("the log hangs");

    watchdog.close();
    pass(1);
    assertThat(timers).isEmpty();
  }

  @Test
  void endsWithItsActorSystem() {
    watchdog.start(
        (delayMs, task) -> {
          task.run();
          return () -> {};
        },
        reports::incrementAndGet);

    assertThat(reports).hasValue(0);
  }

  private void pass(int seconds) {
    IntStream.range(0, seconds).forEach(second -> timers.remove().run());
  }
}
