package io.kaiku.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.Kaiku;
import io.kaiku.app.command.RelayCommand;
import io.kaiku.streams.KaikuException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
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
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;

/** Tests that the old names of options and loggers keep working. */
@Isolated // the configuration file and the log levels are global
class DeprecatedNamesTest {
  @TempDir private Path directory;

  @AfterEach
  void resetGlobalState() {
    System.clearProperty("config.file");
    ConfigFactory.invalidateCaches();
    Logging.setLevels(List.of());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "node --folder d                          | --data-dir           | d",
        "node --folder=a=b                        | --data-dir           | a=b",
        "node --lan --json                        | --mdns               | true",
        "node --lan=false                         | --mdns               | false",
        "node --relay                             | --relay-service      | true",
        "node --dht-open a b                      | --dht-open-namespace | [a, b]",
        "relay --trust a --trusted-peer b --trust c | --trusted-peer     | [a, b, c]",
        "ping --via a:1 b:1 c:1                   | --static-relay       | [a:1, b:1]",
        "ping --seed a:1 b:1 --via c:1 d:1        | --static-relay       | [c:1, d:1]",
        "sub t --policy nosign                    | --signature-policy   | nosign",
        "peers --why p                            | --explain            | p",
        "dht get /a/b --folder d                  | --data-dir           | d"
      })
  void anOldFlagSetsTheCurrentOption(String line, String option, String expected) {
    var arguments = line.split(" ");
    var command = Kaiku.commandLine(arguments).parseArgs(arguments).asCommandLineList().getLast();

    assertThat(command.getCommandSpec().findOption(option).<Object>getValue())
        .hasToString(expected);
  }

  @Test
  void helpShowsOnlyTheCurrentNames() {
    var usage = Kaiku.commandLine(new String[0]).getSubcommands().get("relay").getUsageMessage();

    assertThat(usage).contains("--data-dir", "--mdns").doesNotContain("--folder", "--lan", "--via");
  }

  @Test
  void oldVariablesAndKeysOverrideCurrentOnesInTheSameSource() throws IOException {
    var file = directory.resolve("kaiku.conf");
    Files.writeString(file, "kaiku.options { data-dir = new, folder = old, via = [\"a:1\"] }");
    var config = new String[] {"--config", file.toString()};

    assertThat(value("--data-dir", Map.of(), config)).hasToString("old");
    assertThat(value("--static-relay", Map.of(), config)).hasToString("[a:1]");
    assertThat(value("--data-dir", Map.of("KAIKU_DATA_DIR", "a"), config)).hasToString("a");
    assertThat(value("--data-dir", Map.of("KAIKU_DATA_DIR", "a", "KAIKU_FOLDER", "b")))
        .hasToString("b");
    assertThat(value("--mdns", Map.of("KAIKU_LAN", "on"))).isEqualTo(true);
  }

  @ParameterizedTest
  @ValueSource(strings = {"--folder", "--data-dir"})
  void anErrorNamesAnOptionAsTheUserDid(String flag) {
    var arguments = new String[] {"node", flag, "d"};
    var line = Kaiku.commandLine(arguments);
    var parsed = line.parseArgs(arguments);
    var failure =
        new KaikuException.Misconfigured("kaiku.node.data-folder", "not a directory", "correct it");
    var printed = new ByteArrayOutputStream();
    var stderr = System.err;
    System.setErr(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      line.setExecutionStrategy(
              result -> {
                throw new CommandLine.ExecutionException(
                    parsed.asCommandLineList().getLast(), "", failure);
              })
          .execute(arguments);
    } finally {
      System.setErr(stderr);
    }

    assertThat(printed.toString(StandardCharsets.UTF_8)).contains("(" + flag + ")");
  }

  @Test
  void anOldFlagOverridesTheEnvironment() {
    assertThat(value("--data-dir", Map.of("KAIKU_DATA_DIR", "a"), "--folder", "b"))
        .hasToString("b");
    assertThat(value("--mdns", Map.of("KAIKU_LAN", "on"), "--lan")).isEqualTo(true);
  }

  @Test
  void aMisspellingOfEitherNameIsRejected() {
    assertThatThrownBy(() -> value("--data-dir", Map.of("KAIKU_DATADIR", "d")))
        .hasMessageContaining("KAIKU_DATADIR; did you mean KAIKU_DATA_DIR?");
    assertThatThrownBy(() -> value("--data-dir", Map.of("KAIKU_FOLDR", "d")))
        .hasMessageContaining("KAIKU_FOLDR; did you mean KAIKU_DATA_DIR?");
  }

  @ParameterizedTest
  @CsvSource({
    "io.kaiku.traversal,                   io.kaiku.nat.relay.actor.A,     true",
    "io.kaiku.traversal.mapping,           io.kaiku.nat.portmap.actor.A,   true",
    "io.kaiku.traversal.mapping,           io.kaiku.nat.relay.actor.A,     false",
    "io.kaiku.peers.mdns.actor.Multicast,  io.kaiku.discovery.mdns.actor.A, true",
    "io.kaiku.streams,                     io.kaiku.overlay.A,             true",
    "io.kaiku.streams.overlay,             io.kaiku.overlay.A,             true",
    "io.kaiku.streams.topic,               io.kaiku.overlay.A,             false",
    "io.kaiku.node.trust,                  io.kaiku.trust.A,               true",
    "io.kaiku.peerstore,                   io.kaiku.discovery.A,           false"
  })
  void anOldLoggerNameSetsTheLevelOfItsSuccessor(String oldName, String logger, boolean enabled) {
    Logging.setLevels(List.of(oldName + "=DEBUG"));
    assertThat(LoggerFactory.getLogger(logger).isDebugEnabled()).isEqualTo(enabled);

    Logging.setLevels(List.of());
    assertThat(LoggerFactory.getLogger(logger).isDebugEnabled()).isFalse();
  }

  @Test
  void theLevelOfTheOverlayOverridesThatOfItsFormerParent() {
    Logging.setLevels(List.of("io.kaiku.streams.overlay=OFF", "io.kaiku.streams=DEBUG"));

    assertThat(LoggerFactory.getLogger("io.kaiku.overlay.A").isWarnEnabled()).isFalse();
  }

  private static Object value(String option, Map<String, String> environment, String... arguments) {
    var line = new CommandLine(new RelayCommand());
    new OptionDefaults(environment, variable -> false).install(line);
    line.parseArgs(arguments);
    return line.getCommandSpec().findOption(option).getValue();
  }
}
