package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PageMeterTest {
  @ParameterizedTest
  @CsvSource({"1, 1000, 0", "80, 12, 0", "80, 50, 4", "80, 200, 8", "250, 50, 1", "600, 1000, 0"})
  void pagesGrowOnlyOnAPathThatIsLongAndFast(long roundTripMs, long mibPerSecond, int extraMiB) {
    var meter = new PageMeter();
    int extraBytes = 0;
    for (int page = 0; page < 5; page++) {
      meter.add(PageMeter.FULL_BYTES + extraBytes, 1);
      extraBytes =
          meter.next(roundTripMs + meter.size() * 1_000 / (mibPerSecond << 20), roundTripMs);
    }

    assertThat(extraBytes).isEqualTo(extraMiB << 20);
    assertThat(meter.next(roundTripMs, roundTripMs)).as("after an empty page").isZero();
  }
}
