package io.kaiku.lab.bench.worker;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SequenceCheckerTest {
  @ParameterizedTest
  @CsvSource({
    "1 2 3 4 5,     0, 0, 0",
    "3 4 5,         2, 0, 0",
    "1 2 5,         2, 0, 0",
    "1 2 3,         2, 0, 0",
    "1 2 2 3 4 5 1, 0, 2, 0",
    "1 3 2 4 5,     0, 0, 1",
    "1 5 3 3,       2, 1, 1",
    "5 3 1 4 2 4,   0, 1, 4",
    "1 2 2 4 5,     1, 1, 0"
  })
  void countsTheFaultsAmongFiveEvents(String received, long missed, long twice, long reordered) {
    var checker = new SequenceChecker();

    Stream.of(received.split(" ")).map(Long::valueOf).forEach(checker::record);

    assertThat(checker.faults(5)).isEqualTo(new DeliveryFaults(missed, twice, reordered));
  }
}
