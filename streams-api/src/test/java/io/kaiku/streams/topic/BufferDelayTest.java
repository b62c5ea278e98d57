package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BufferDelayTest {
  private final BufferDelay delay = new BufferDelay();

  private long sample(int second, long offered, int waiting) {
    return delay.sample(
        new Subscription.Counts(offered, offered - waiting, 0, waiting, 0), 1_000L * second);
  }

  @Test
  void aBusySubscriberHasNoDelayAlthoughItsBufferIsNeverEmpty() {
    for (int second = 1; second < 100; second++) {
      assertThat(sample(second, 100_000L * second, 5_000)).isZero();
    }
  }

  @Test
  void theDelayFollowsTheOldestWaitingEvent() {
    for (int second = 1; second < 100; second++) {
      assertThat(sample(second, 10L * second, 10 * second)).isEqualTo(1_000L * (second - 1));
    }

    assertThat(sample(100, 1_000, 965)).isEqualTo(96_000);
    assertThat(sample(101, 1_000, 0)).isZero();
  }
}
