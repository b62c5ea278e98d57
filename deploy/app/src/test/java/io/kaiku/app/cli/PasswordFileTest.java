package io.kaiku.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class PasswordFileTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "'\uFEFF# key of eu-1\r\n\r\n horse # 1 \r\n', ' horse # 1 '",
    "'#x7Gq\nnotes\n',                             '#x7Gq'",
    "'# correct horse\n',                          '# correct horse'"
  })
  void thePasswordIsTheFirstLineAfterComments(String text, String password) throws IOException {
    var file = Files.writeString(directory.resolve("password"), text);

    assertThat(PasswordOptions.candidates(file)).startsWith(password);
  }

  @Test
  void aNewKeyIsEncryptedWithThePasswordAlone() throws IOException {
    var key = directory.resolve("key");

    var created = password("\uFEFF# key of eu-1\nhorse\n").keys(key).create(KeyType.ED25519);

    assertThat(Keys.encrypted(key, "horse".toCharArray()).load().peerId())
        .isEqualTo(created.peerId());
  }

  @Test
  void aKeyEncryptedWithTheVerbatimFirstLineStillOpens() throws IOException {
    var key = directory.resolve("key");
    var created = Keys.encrypted(key, "\uFEFF# key of eu-1".toCharArray()).create(KeyType.ED25519);

    assertThat(password("\uFEFF# key of eu-1\nhorse\n").load(key).peerId())
        .isEqualTo(created.peerId());
  }

  @Test
  void spacesAroundAWrongPasswordAreMentioned() throws IOException {
    var key = directory.resolve("key");
    var unused = Keys.encrypted(key, "horse".toCharArray()).create(KeyType.ED25519);
    var password = password("# eu-1\nhorse \n");

    assertThatThrownBy(() -> password.load(key))
        .hasMessageContaining("starts or ends with spaces")
        .hasMessageNotContaining("new identity")
        .hasMessageNotContaining("horse");
  }

  @Test
  void aFileWithOnlyAByteOrderMarkIsEmpty() throws IOException {
    var password = password("\uFEFF\r\n");

    assertThatThrownBy(() -> password.keys(directory.resolve("key")))
        .hasMessageContaining("is empty");
  }

  private PasswordOptions password(String text) throws IOException {
    var file = Files.writeString(directory.resolve("password"), text);
    return CommandLine.populateCommand(new PasswordOptions(), "--password-file", file.toString());
  }
}
