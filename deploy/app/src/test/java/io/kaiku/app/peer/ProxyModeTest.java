package io.kaiku.app.peer;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.Kaiku;
import org.junit.jupiter.api.Test;
import picocli.CommandLine.ParameterException;

class ProxyModeTest {
  @Test
  void aProxyThatTheSubcommandWouldNotSeeIsAUsageError() {
    String[] arguments = {"perf", "--proxy", "socks5://127.0.0.1:1", "serve"};
    var parsed = Kaiku.commandLine(arguments).parseArgs(arguments);

    assertThatThrownBy(() -> ProxyMode.prepare(parsed))
        .isInstanceOf(ParameterException.class)
        .hasMessage("--proxy must follow the subcommand serve");
  }
}
