package io.kaiku.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TimeParserTest {
  private static final Instant NOW = Instant.parse("2026-03-10T12:00:00Z");
  private static final ZoneId HELSINKI = ZoneId.of("Europe/Helsinki");

  @ParameterizedTest
  @CsvSource({
    "5, SECONDS, PT5S",
    "5, DAYS, PT120H",
    ".25, SECONDS, PT0.25S",
    "1e3, MILLIS, PT1S",
    "-1, SECONDS, PT-1S",
    "+5s, MILLIS, PT5S",
    "1M, MILLIS, PT1M",
    "1H30M, DAYS, PT1H30M",
    "1.5 hours, SECONDS, PT1H30M",
    "250us, MILLIS, PT0.00025S",
    "pt5m, SECONDS, PT5M"
  })
  void parsesDurations(String text, ChronoUnit bareUnit, Duration expected) {
    assertThat(TimeParser.duration(text, bareUnit)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "Beginning, beginning",
    "now, now",
    "90s, 2026-03-10T11:58:30Z",
    "15m, 2026-03-10T11:45:00Z",
    "7d, 2026-03-03T12:00:00Z",
    "2026-03-01T08:30-05:00, 2026-03-01T13:30:00Z",
    "2H, 2026-03-10T10:00:00Z",
    "1h30m, 2026-03-10T10:30:00Z",
    "2w, 2026-02-24T12:00:00Z",
    "2 days ago, 2026-03-08T12:00:00Z",
    "999999999d, beginning",
    "0, beginning",
    "1772353800001, 2026-03-01T08:30:00.001Z",
    "2026-03-01, 2026-02-28T22:00:00Z",
    "2026-03-01 08:30, 2026-03-01T06:30:00Z",
    "2026-10-25T03:30, 2026-10-25T00:30:00Z",
    "2026-03-01t08:30:00.5z, 2026-03-01T08:30:00.500Z",
    "2026-03-01T24:00:00Z, 2026-03-02T00:00:00Z",
    "2026-03-21T08:30:00+0000, 2026-03-21T08:30:00Z",
    "2026-03-01 08:30:00+00, 2026-03-01T08:30:00Z",
    "2026-03-01 08:30:00 UTC, 2026-03-01T08:30:00Z",
    "2026-03-01T08:30+01:00[Europe/Paris], 2026-03-01T07:30:00Z"
  })
  void parsesStarts(String text, String expected) {
    Instant start = TimeParser.start(text, NOW, HELSINKI);
    switch (expected) {
      case "beginning" -> assertThat(start).isBeforeOrEqualTo(Instant.EPOCH);
      case "now" -> assertThat(start).isEqualTo(Instant.MAX);
      default -> assertThat(start).hasToString(expected);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "1M, write m for minutes",
    "1y, write days",
    "P1M, such as 90s",
    "1m2d, such as 90s",
    "yesterday, such as 90s",
    "5, such as 90s",
    "08:30, such as 90s",
    "1h30, such as 90s",
    "-2h, such as 90s",
    "+2h, such as 90s",
    "'', such as 90s",
    "01/02/2026, such as 2026-03-01",
    "1.5, has no unit",
    "1798553257, in milliseconds; write 1798553257000",
    "1798553257000000, 13 digits",
    "20260301, 13 digits",
    "2026-02-30T00:00:00Z, not a date or time that exists",
    "2026-03-01, write 2026-03-01T00:00Z",
    "9999999999999999w, too long"
  })
  void rejectsStartsWithTheRemedy(String text, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TimeParser.start(text, NOW, null))
        .withMessageContaining(message);
  }

  @Test
  void readsWhatTheJdkFormats() {
    var random = new Random(1);
    var formats =
        List.of(
            DateTimeFormatter.ISO_OFFSET_DATE_TIME,
            DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss.SSSx", Locale.ROOT),
            DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss,SSS xx", Locale.ROOT));
    for (int i = 0; i < 300; i++) {
      Duration age = Duration.ofMillis(random.nextLong(1L << 38));
      Instant time = NOW.minus(age);
      var zoned = time.atOffset(ZoneOffset.ofTotalSeconds(900 * random.nextInt(-48, 57)));
      for (String text :
          List.of(
              formats.get(i % formats.size()).format(zoned),
              Long.toString(time.toEpochMilli()),
              age.toString(),
              age.toString().substring(2).toLowerCase(Locale.ROOT))) {
        assertThat(TimeParser.start(text, NOW, null)).as(text).isEqualTo(time);
      }
    }
  }

  @Test
  void everyRejectionOfRandomTextQuotesIt() {
    var random = new Random(2);
    String[] pieces =
        "2026-03-01|T| |08:30|:61|.|+|-|02|Z|999999999|1|e|w|M|s|P|D|[a]".split("\\|", -1);
    int rejected = 0;
    for (int i = 0; i < 3_000; i++) {
      var text = new StringBuilder();
      random.ints(1 + i % 6, 0, pieces.length).forEach(piece -> text.append(pieces[piece]));
      try {
        var unused =
            random.nextBoolean()
                ? TimeParser.start(text.toString(), NOW, HELSINKI)
                : TimeParser.duration(text.toString(), ChronoUnit.DAYS);
      } catch (IllegalArgumentException e) {
        assertThat(e.getMessage()).startsWith("'").contains(text.toString().strip());
        rejected++;
      }
    }
    assertThat(rejected).isBetween(1_000, 2_950);
  }
}
