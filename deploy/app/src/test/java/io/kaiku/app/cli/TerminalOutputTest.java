package io.kaiku.app.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import org.junit.jupiter.api.Test;

class TerminalOutputTest {
  private static final String EVENT = "\033[2Jü\ta\rb\u009b\u202e\177\r\nc";

  @Test
  void controlCharactersAreEscapedOnATerminal() {
    assertThat(printed(false, true)).isEqualTo("\\u001b[2Jü\ta\\u000db\\u009b\\u202e\\u007f\r\nc");
  }

  @Test
  void aPipeGetsTheRawText() {
    assertThat(printed(false, false)).isEqualTo(EVENT);
  }

  @Test
  void escapedJsonHasTheSameValue() throws IOException {
    var line = printed(true, true);

    assertThat(line).doesNotContain("\033", "\u009b");
    assertThat(new JsonMapper().readTree(line).path("data").asText()).isEqualTo(EVENT);
  }

  private static String printed(boolean json, boolean terminal) {
    var bytes = new ByteArrayOutputStream();
    new Output(new PrintStream(bytes, false, UTF_8), json, terminal)
        .event(JsonFields.document().put("data", EVENT), () -> EVENT);
    return bytes.toString(UTF_8).stripTrailing();
  }
}
