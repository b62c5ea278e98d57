package io.kaiku.kernel.error;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SpellingTest {
  @ParameterizedTest
  @CsvSource({"lisen, listen", "listenn, listen", "Listen, listen", "seeds, seed", "seed, seed"})
  void suggestsANameWithinTwoEdits(String given, String expected) {
    assertThat(Spelling.closestMatch(given, List.of("seed", "listen", "network")))
        .hasValue(expected);
  }

  @ParameterizedTest
  @CsvSource({"lse", "net", "listener-1"})
  void suggestsNothingForDistantNames(String given) {
    assertThat(Spelling.closestMatch(given, List.of("seed", "listen", "network"))).isEmpty();
  }
}
