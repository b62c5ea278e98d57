package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MultiplexLimitTest {
  @ParameterizedTest
  @CsvSource({
    "32768, 100, 8, 32",
    "100, 32768, 8, 32",
    "32768, 32768, 500, 1000",
    "100, 100, 8, 1000"
  })
  void largerCallsFollowTheDeliveryRate(
      int requestBytes, int responseBytes, int callsPerRoundTrip, int expectedOpen) {
    var limit = new MultiplexLimit(80, responseBytes, 0);
    int open = 0;
    for (int round = 1; round <= 20; round++) {
      for (int i = Math.min(open, callsPerRoundTrip); i > 0; i--) {
        limit.onResponse(responseBytes, round * 80L);
        open--;
      }
      while (open < 1_000 && limit.admits(requestBytes, open)) {
        open++;
      }
    }
    assertThat(open).isEqualTo(expectedOpen);
  }
}
