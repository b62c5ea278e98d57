package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.app.command.NodeCommand;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Kubernetes sets variables for each Service in all pods of its namespace. */
class ServiceVariablesTest {
  @ParameterizedTest
  @ValueSource(strings = {"KAIKU", "KAIKU_ADMIN", "KAIKU_METRICS"})
  void theyAreNotMistakenForMisspeltOptions(String service) {
    var environment =
        Map.of(
            service + "_PORT", "tcp://127.0.0.1:9464",
            service + "_SERVICE_HOST", "127.0.0.1",
            service + "_SERVICE_PORT", "9464");
    var command = new CommandLine(new NodeCommand());
    new OptionDefaults(environment, variable -> false).install(command);

    assertThatCode(command::parseArgs).doesNotThrowAnyException();
  }
}
