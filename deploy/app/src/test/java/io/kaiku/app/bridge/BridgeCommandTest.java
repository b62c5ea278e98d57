package io.kaiku.app.bridge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.cli.CommandException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** Tests the input that is read before a peer starts. */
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

    assertRefused("no such file", arguments);
    Files.writeString(file, "client.id=\\u12");
    assertRefused("Malformed", arguments);
    Files.write(file, new byte[(1 << 20) + 1]);
    assertRefused("it has more than 1048576 bytes", arguments);
  }

  @ParameterizedTest
  @CsvSource({"UTF-8, true", "UTF-16LE, true", "ISO-8859-1, false"})
  void aByteOrderMarkIsNotPartOfTheFirstProperty(
      Charset charset, boolean marked, @TempDir Path directory) throws IOException {
    String text = (marked ? "\ufeff" : "") + "security.protocol=SSL\r\nclient.id=Zürich\r\n";
    Path file = Files.writeString(directory.resolve("kafka.properties"), text, charset);

    assertThat(BridgeCommand.readProperties(file))
        .isEqualTo(Map.of("security.protocol", "SSL", "client.id", "Zürich"));
  }

  private static void assertRefused(String message, String... arguments) {
    BridgeCommand command = CommandLine.populateCommand(new BridgeCommand(), arguments);
    assertThatThrownBy(command::call)
        .isInstanceOf(CommandException.class)
        .hasMessageContaining(message);
  }
}
