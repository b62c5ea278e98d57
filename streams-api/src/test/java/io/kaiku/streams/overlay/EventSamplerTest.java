package io.kaiku.streams.overlay;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.node.AnchoredClock;
import org.junit.jupiter.api.Test;

/** The per-topic counts behind the overlay. */
class EventSamplerTest {
  @Test
  void shortLivedTopicsAreEvictedAndABusyOneKeepsItsCounts() {
    EventSampler traffic = new EventSampler(new AnchoredClock(0, () -> 0));
    traffic.of("busy").published.add(100);

    for (int i = 0; i < 60_000; i++) {
      traffic.of("request-" + i).received.increment();
    }

    assertThat(traffic.topics()).hasSizeLessThanOrEqualTo(EventSampler.MAX_TOPICS);
    assertThat(traffic.peek("busy").events()).isEqualTo(100);
  }
}
