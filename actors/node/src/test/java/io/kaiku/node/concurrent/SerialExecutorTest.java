package io.kaiku.node.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class SerialExecutorTest {
  private final Queue<Runnable> submitted = new ArrayDeque<>();
  private final AtomicInteger runs = new AtomicInteger();
  private final SerialExecutor serial = new SerialExecutor(submitted::add, runs::incrementAndGet);

  @Test
  void coalescesWakesIntoOneRun() {
    serial.wake();
    serial.wake();
    submitted.remove().run();

    assertThat(runs).hasValue(1);
    assertThat(submitted).isEmpty();

    serial.wake();
    assertThat(submitted).hasSize(1);
  }

  @Test
  void clearsTheInterruptFlagAfterACallback() {
    Thread.currentThread().interrupt();

    serial.afterCallback();

    assertThat(Thread.interrupted()).isFalse();
  }
}
