package io.kaiku.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.command.NodeCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

@Isolated // the configuration file is a system property
class OptionDefaultsTest {
  @TempDir private Path directory;

  @AfterEach
  void resetConfiguration() {
    System.clearProperty("config.file");
    ConfigFactory.invalidateCaches();
  }

  @Test
  void theEnvironmentSuppliesMissingOptions() {
    var environment =
        Map.of(
            "KAIKU_DATA_CENTRE", "eu",
            "KAIKU_SEED", "eu-1:4001, us-1:4001\nap-1:4001",
            "KAIKU_NETWORK", "", // Compose passes an unset variable as an empty one
            "KAIKU_VERSION", "0.1.0",
            "KAIKU_SERVICE_HOST", "10.0.0.1");

    assertThat(value("--data-centre", environment)).isEqualTo("eu");
    assertThat(value("--data-centre", environment, "--data-centre", "us")).isEqualTo("us");
    assertThat(value("--seed", environment))
        .isEqualTo(List.of("eu-1:4001", "us-1:4001", "ap-1:4001"));
    assertThat(value("--seed", environment, "--seed", "ap-2:4001")).isEqualTo(List.of("ap-2:4001"));
    assertThat(value("--network", environment)).isNull();
  }

  @Test
  void theFileSuppliesOptionsMissingFromTheEnvironment() throws IOException {
    var file =
        file(
            """
            kaiku {
              options { topic = [a, b], data-centre = ap, echo = on }
              node.listen = []
              swarm.limits.peer.connections.total = 4
            }
            pekko.loglevel = INFO
            """);

    assertThat(value("--topic", Map.of("KAIKU_CONFIG", file))).isEqualTo(List.of("a", "b"));
    assertThat(value("--echo", Map.of(), "--config", file)).isEqualTo(true);
    assertThat(value("--data-centre", Map.of(), "--json", "--config", file)).isEqualTo("ap");
    assertThat(value("--data-centre", Map.of("KAIKU_DATA_CENTRE", "eu"), "--config", file))
        .isEqualTo("eu");
    assertThat(ConfigFactory.load().getStringList("kaiku.node.listen")).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "kaikuu.node.listen=[],         kaiku.node.listen",
    "listen=[],                     kaiku.options.listen",
    "node.announce=[],              kaiku.node.announce",
    "kaiku.noode.listen=[],         kaiku.node.listen",
    "kaiku.options.seeds=[],        kaiku.options.seed",
    "kaiku.streems.shutdown-timeout=1, kaiku.streams.shutdown-timeout",
  })
  void rejectsUnknownSettings(String line, String suggestion) throws IOException {
    var file = file(line);

    assertThatThrownBy(() -> value("--seed", Map.of(), "--config", file))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining("is not a setting; did you mean " + suggestion + "?");
  }

  @Test
  void rejectsAMisspeltVariable() {
    assertThatThrownBy(() -> value("--seed", Map.of("KAIKU_SEEDS", "eu-1:4001")))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining("KAIKU_SEEDS; did you mean KAIKU_SEED?");
  }

  @Test
  void acceptsASimilarVariableOfAnotherCommand() {
    assertThat(value("--name", Map.of("KAIKU_NAMES", "x"))).isNull();
  }

  private String file(String text) throws IOException {
    return Files.writeString(directory.resolve("kaiku.conf"), text).toString();
  }

  private static Object value(String option, Map<String, String> environment, String... arguments) {
    var line = new CommandLine(new NodeCommand());
    line.setDefaultValueProvider(new OptionDefaults(environment, "KAIKU_NAMES"::equals))
        .parseArgs(arguments);
    return line.getCommandSpec().findOption(option).getValue();
  }
}
