package io.kaiku.lab.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class SampleSeriesTest {
  @Test
  void theMedianIsIndependentOfOrder() {
    assertThat(new SampleSeries(List.of(9.0, 1.0, 5.0)).median()).isEqualTo(5.0);
  }

  @Test
  void theMedianOfAnEvenCountIsTheMeanOfTheMiddleTwo() {
    assertThat(new SampleSeries(List.of(8.0, 1.0, 2.0, 4.0)).median()).isEqualTo(3.0);
  }

  @Test
  void theMedianOfNoSamplesThrows() {
    assertThatThrownBy(() -> new SampleSeries(List.of()).median())
        .isInstanceOf(IllegalStateException.class);
  }

  @Test
  void roundingKeepsTheOrder() {
    assertThat(new SampleSeries(List.of(9.876, 1.0)).rounded()).containsExactly(9.88, 1.0);
  }
}
