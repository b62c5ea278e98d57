package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DataCentreAcksTest {
  private long nowMs = 1_000;
  private final DataCentreAcks beyond = new DataCentreAcks(() -> nowMs, 200);

  DataCentreAcksTest() {
    beyond.known = () -> Map.of("us", false, "ap", true);
  }

  private Map<String, Long> publish(String id) {
    return beyond.expected("t", Bytes.utf8(id), List.of(), peer -> "");
  }

  private void answer(long afterMs, String id) {
    nowMs += afterMs;
    assertThat(beyond.reached("t", Bytes.utf8(id), "us")).isTrue();
  }

  @Test
  void oneThatNeverAnswersIsWaitedForOnce() {
    assertThat(publish("a")).isEqualTo(Map.of("us", 1_000L));
    nowMs += 1_000;
    assertThat(publish("b")).isEmpty();
  }

  @Test
  void oneThatAnswersLateIsNotWaitedForUntilItKeepsUpAgain() {
    publish("a");
    answer(20, "a");
    assertThat(publish("b")).isEqualTo(Map.of("us", 240L));
    answer(700, "b");
    assertThat(publish("c")).isEmpty();
    answer(700, "c");
    assertThat(publish("d")).isEmpty();
    answer(20, "d");
    nowMs += 1_000;
    assertThat(publish("e")).isEqualTo(Map.of("us", 240L));
  }
}
