package io.kaiku.app.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DemoWarmUpTest {
  private static final long SETTLING = TimeUnit.SECONDS.toNanos(DemoWarmUp.SETTLING_SECONDS);

  @Test
  void eachStartOfAJvmBeginsAWarmUp() {
    var warmUp = new DemoWarmUp(0);
    assertThat(warmUp.includes(SETTLING - 1)).isTrue();
    assertThat(warmUp.includes(SETTLING)).isFalse();

    warmUp.prolong(2 * SETTLING);
    assertThat(warmUp.includes(3 * SETTLING - 1)).isTrue();
    assertThat(warmUp.includes(3 * SETTLING)).isFalse();
  }
}
