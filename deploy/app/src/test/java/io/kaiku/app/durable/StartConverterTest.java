package io.kaiku.app.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.TypeConversionException;

class StartConverterTest {
  private static final Clock CLOCK =
      Clock.fixed(Instant.parse("2026-03-10T12:00:00Z"), ZoneOffset.ofHours(2));

  @ParameterizedTest
  @CsvSource({
    "Beginning, beginning",
    "now, now",
    "90s, 2026-03-10T11:58:30Z",
    "15m, 2026-03-10T11:45:00Z",
    "2H, 2026-03-10T10:00:00Z",
    "7d, 2026-03-03T12:00:00Z",
    "999999999d, beginning",
    "2026-03-01, 2026-02-28T22:00:00Z",
    "2026-03-01 08:30, 2026-03-01T06:30:00Z",
    "2026-03-01T08:30:00.5Z, 2026-03-01T08:30:00.500Z",
    "2026-03-01T08:30-05:00, 2026-03-01T13:30:00Z"
  })
  void parses(String text, String start) {
    assertThat(StartConverter.parse(text, CLOCK)).hasToString(start);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "yesterday", "5", "-2h", "2026-02-30", "08:30"})
  void rejects(String text) {
    assertThatThrownBy(() -> StartConverter.parse(text, CLOCK))
        .isInstanceOf(TypeConversionException.class)
        .hasMessageContaining("such as 90s");
  }
}
