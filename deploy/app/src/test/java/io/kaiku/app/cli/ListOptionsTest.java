package io.kaiku.app.cli;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.Kaiku;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ListOptionsTest {
  @ParameterizedTest
  @CsvSource({
    "--keep orders --data d, --data",
    "--keep=orders --data=d, --data=d",
    "--topic a b -x, -x"
  })
  void anUnknownOptionIsNoValueOfAList(String arguments, String option) {
    assertThatThrownBy(() -> check(arguments)).hasMessage("Unknown option: '" + option + "'");
  }

  @Test
  void otherValuesMayBeginWithAHyphen() {
    assertThatCode(() -> check("--keep=--odd --topic -1 -eu --name --odder"))
        .doesNotThrowAnyException();
  }

  private static void check(String options) {
    String[] arguments = ("node " + options).split(" ");
    ListOptions.rejectUnknownOptions(Kaiku.commandLine(arguments).parseArgs(arguments));
  }
}
