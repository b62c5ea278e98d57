package io.kaiku.app.bridge;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.cli.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the input that is refused before a peer starts. */
class BridgeCommandTest {
  @Test
  void aBridgeNeedsADirectionAndABroker() {
    assertRefused("specify --to-kafka, --from-kafka or both", "erp", "orders");
    assertRefused("specify a broker with --kafka", "erp", "orders", "--from-kafka");
  }

  @Test
  void anUnusableFileOfPropertiesIsRefused(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("kafka.properties");
    String[] arguments = {"erp", "orders", "--to-kafka", "--kafka-config", file.toString()};

    assertRefused("it does not exist", arguments);
    Files.writeString(file, "client.id=\\u12");
    assertRefused("Malformed", arguments);
    Files.write(file, new byte[(1 << 20) + 1]);
    assertRefused("it has more than 1 MiB", arguments);
  }

  private static void assertRefused(String message, String... arguments) {
    BridgeCommand command = CommandLine.populateCommand(new BridgeCommand(), arguments);
    assertThatThrownBy(command::call)
        .isInstanceOf(CommandException.class)
        .hasMessageContaining(message);
  }
}
