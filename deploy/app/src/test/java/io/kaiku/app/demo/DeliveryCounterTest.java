package io.kaiku.app.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class DeliveryCounterTest {
  private final DeliveryCounter counter = new DeliveryCounter();

  @Test
  void thereIsNoOrderBetweenPublishers() {
    counter.expectFrom(0);

    counter.add("us", 1);
    counter.add("eu", 0);
    counter.add("eu", 2);

    assertCounts(3, 0, 0);
  }

  @Test
  void aDuplicateCannotHideALoss() {
    counter.expectFrom(0);

    assertThat(counter.add("eu", 0)).isTrue();
    assertThat(counter.add("eu", 0)).isFalse();

    assertCounts(1, 1, 0);
  }

  @Test
  void eachOvertakenEventIsReordered() {
    counter.expectFrom(0);

    List.of(2, 0, 1, 3).forEach(number -> counter.add("eu", number));

    assertCounts(4, 0, 2);
  }

  @Test
  void aDuplicateFromBeforeTheWindowIsStillReported() {
    counter.expectFrom(0);
    for (int number = 0; number < 100_000; number++) {
      counter.add("eu", number);
    }

    counter.add("eu", 0);

    assertThat(counter.reordered()).isEqualTo(1);
  }

  @Test
  void onlyExpectedEventsCountEvenIfTheyOvertakeTheActivation() {
    counter.add("eu", 4);
    counter.add("eu", 6);
    counter.expectFrom(5);
    counter.add("us", 3);
    counter.add("us", 5);

    assertCounts(2, 0, 0);
  }

  private void assertCounts(long delivered, long duplicated, long reordered) {
    assertThat(List.of(counter.delivered(), counter.duplicated(), counter.reordered()))
        .containsExactly(delivered, duplicated, reordered);
  }
}
