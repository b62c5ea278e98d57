package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kafka.core.PartitionState;
import io.kaiku.simkit.SeedRunner;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class EpochTrackerPropertyTest {
  private static final int RECORDS = 40;

  @Test
  void findsExactlyTheFirstInheritedEventThatWasReplaced() {
    SeedRunner.each(
        500,
        seed -> {
          var random = new SplittableRandom(seed);
          int[] epochs = random.ints(RECORDS, 0, 6).sorted().toArray();
          int finished = random.nextInt(2, RECORDS);
          var tracker = new EpochTracker(finishedUpTo(finished), Optional.of(epochs[finished - 1]));
          int truncated = random.nextInt(RECORDS + 1);
          Arrays.fill(epochs, truncated, RECORDS, 7);

          int offset = 0;
          while (offset < RECORDS
              && tracker.advance(new Position(offset + 1, Optional.of(epochs[offset])))) {
            offset++;
          }

          assertThat(offset).isEqualTo(truncated < finished ? truncated : RECORDS);
          assertThat(EpochTracker.truncate(finishedUpTo(finished), truncated).finished().count())
              .isEqualTo(Math.clamp(truncated - 1, 0, finished - 1));
        });
  }

  @Test
  void learnsAMissingEpochOnlyAtTheLastInheritedEvent() {
    var tracker = new EpochTracker(finishedUpTo(3), Optional.empty());

    for (int number = 1; number <= 3; number++) {
      assertThat(tracker.epoch()).isEmpty();
      assertThat(tracker.advance(new Position(number, Optional.of(number)))).isTrue();
    }

    assertThat(tracker.epoch()).contains(3);
  }

  private static PartitionState finishedUpTo(int last) {
    return new PartitionState(
        0, Ranges.of(2, last), new PartitionState.Owner(1, false, false), List.of(), 0);
  }
}
