package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PublishWindowTest {
  private final PublishWindow window = PublishWindow.adaptive(100, 1 << 20, Runnable::run);

  private static int fill(PublishWindow window, String topic, int size) {
    int admitted = 0;
    while (window.acquire(topic, size, 0) == null) {
      admitted++;
    }
    return admitted;
  }

  @Test
  void aFixedLimitCountsEveryEventUntilItsResult() {
    var fixed = new PublishWindow(100, 1 << 20, Runnable::run);
    assertThat(fill(fixed, "busy", 10)).isEqualTo(100);

    fixed.onSent("busy", 100, 1_000);
    assertThat(fill(fixed, "quiet", 10)).isZero();
    fixed.release(7, 70);
    assertThat(fill(fixed, "quiet", 10)).isEqualTo(7);
  }

  @Test
  void eventsOnTheirWayAreLimitedOnlyByTheirMemory() {
    int total = 0;
    for (int count = fill(window, "busy", 0); count > 0; count = fill(window, "busy", 0)) {
      assertThat(count).isLessThanOrEqualTo(100);
      window.onSent("busy", count, 0);
      total += count;
    }

    assertThat(total).isEqualTo((1 << 20) / 64 + 1);
    assertThat(window.whenIdle().toCompletableFuture()).isNotDone();
    window.release(total, 0);
    assertThat(window.whenIdle().toCompletableFuture()).isCompleted();
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 16 << 10})
  void aBusyTopicLeavesRoomForAQuietOne(int size) {
    assertThat(fill(window, "busy", size)).isPositive();

    assertThat(fill(window, "quiet", 1_000)).isEqualTo(64);
  }

  @Test
  void quietTopicsHaveALimitTogether() {
    assertThat(IntStream.range(0, 100).map(i -> fill(window, "t" + i, 10)).sum()).isEqualTo(1_000);
  }
}
