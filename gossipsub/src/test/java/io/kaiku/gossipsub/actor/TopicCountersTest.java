package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TopicCountersTest {
  private final TopicCounters counters = new TopicCounters();

  private void receive(String topic, int count, boolean isPublic) {
    counters.of(topic).received.add(count);
    counters.of(topic).isPublic = isPublic;
  }

  @Test
  void evictsShortLivedTopicsButKeepsBusyAndPinnedOnes() {
    TopicCounters.Counts pinned = counters.pin("pinned");
    receive("busy", 100, true);

    for (int i = 0; i < 60_000; i++) {
      receive("request-" + i, 1, true);
    }

    assertThat(counters.publicTopics()).hasSizeLessThanOrEqualTo(TopicCounters.MAX_TOPICS);
    assertThat(counters.peek("busy").events()).isEqualTo(100);
    assertThat(counters.of("pinned")).isSameAs(pinned);
  }

  @Test
  void hidesTopicsWithAnAllowList() {
    receive("secret", 1, false);

    assertThat(counters.publicTopics()).isEmpty();
    assertThat(counters.peek("secret").events()).isZero();
    assertThat(counters.pin("secret").events()).isEqualTo(1);
  }
}
