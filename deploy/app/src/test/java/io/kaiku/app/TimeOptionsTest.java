package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine.ParameterException;

class TimeOptionsTest {
  @ParameterizedTest
  @CsvSource({
    "request a --timeout 5s, PT5S",
    "request a --timeout 0.5, PT0.5S",
    "pub a --wait 10s, PT10S",
    "pub a --wait 10, PT10S",
    "peers --wait 1m30s, PT1M30S",
    "discover --wait 500ms, PT0.5S",
    "trace a --admin 1 --wait 1m, PT1M",
    "doctor --lifetime 5m, PT5M",
    "ping a --interval 2s, PT2S",
    "ping a --interval 2, PT0.002S",
    "demo --seconds 10m, 600",
    "records grant a --key k --slot 0 --valid-days 2, PT48H",
    "records grant a --key k --slot 0 --valid-days 12h, PT12H",
    "records grant a --key k --slot 0 --not-before 2031-01-01T02:00+0200, 2031-01-01T00:00:00Z",
    "replay a --from 1772353800000, 2026-03-01T08:30:00Z"
  })
  void anOptionTakesAUnitAndKeepsItsOwnForABareNumber(String line, String expected) {
    assertThat(lastOptionOf(line)).hasToString(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "subscription reset a b --from 1M, '1M'' is ambiguous'",
    "records grant a --key k --slot 0 --valid-days 1M, is ambiguous",
    "records grant a --key k --slot 0 --not-before 2h, is not a time",
    "telemetry task --period 6, has no unit",
    "demo --seconds 1500ms, whole number of seconds"
  })
  void anAmbiguousValueIsRejected(String line, String message) {
    assertThatThrownBy(() -> lastOptionOf(line))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining(message)
        .hasMessageNotContaining("Exception");
  }

  private static Object lastOptionOf(String line) {
    String[] words = line.split(" ", -1);
    var command = Kaiku.commandLine(words).parseArgs(words).asCommandLineList().getLast();
    return command.getCommandSpec().findOption(words[words.length - 2]).getValue();
  }
}
