package io.kaiku.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigValueFactory;
import java.math.BigDecimal;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NumberParserPropertyTest {
  private final Random random = new Random(1);

  @Test
  void aWholeNumberIsExactInEveryNotation() {
    for (int i = 0; i < 1_000; i++) {
      long value = random.nextLong() >> random.nextInt(64);
      int shift = random.nextInt(20);
      assertThat(
              List.of(
                  "" + value,
                  value + ".0",
                  BigDecimal.valueOf(value, shift).toPlainString() + "e" + shift))
          .map(NumberParser::wholeNumber)
          .containsOnly(value);
      assertThatThrownBy(() -> NumberParser.wholeNumber(value + ".01"))
          .hasMessageEndingWith("is not a whole number");
    }
  }

  @Test
  void anOrdinarySizeIsThatOfHocon() {
    List<String> units =
        List.of("", "B", " bytes", "k", "kB", " KiB", "m", "MB", "Gi", " terabytes");
    for (int i = 0; i < 1_000; i++) {
      String text =
          random.nextInt(1, 5_000)
              + (i % 3 == 0 ? "" : "." + random.nextInt(100))
              + units.get(i % units.size());
      assertThat(NumberParser.size(text))
          .as(text)
          .isEqualTo(ConfigValueFactory.fromAnyRef(text).atKey("size").getBytes("size"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0.5, less than one byte",
    "1e-999999999 GB, less than one byte",
    "-0.5, negative",
    "1e999999999 B, too large",
    "8EiB, too large",
    "NaN, not a size",
    "7d, not a size",
    "'', not a size"
  })
  void aSizeNeverBecomesAnother(String text, String cause) {
    assertThatThrownBy(() -> NumberParser.size(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(cause);
  }
}
