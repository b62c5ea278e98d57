package io.kaiku.app.durable;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class NextCommandTest {
  @Test
  void anArgumentMeansNothingToAShellOrATerminal() {
    assertThat(NextCommand.quote("--seed=/ip4/127.0.0.1/tcp/1"))
        .isEqualTo("--seed=/ip4/127.0.0.1/tcp/1");
    assertThat(NextCommand.quote("it's $HOME\n")).isEqualTo("'it'\\''s $HOME\\u000a'");
  }
}
