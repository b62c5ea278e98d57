package io.kaiku.durable.actor;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.error.UnusableFileException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StoreSettingsTest {
  @TempDir Path directory;

  private String passwordIn(String text, Charset charset) throws IOException {
    Path file = Files.writeString(directory.resolve("password"), text, charset);
    return new StoreSettings(Optional.empty(), "jdbc:postgresql:kaiku", "keeper", file.toString())
        .readPassword();
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void thePasswordIsTheFirstLineAfterAByteOrderMark(Charset charset) throws IOException {
    assertThat(passwordIn("\ufeff#pä ss \r\nsecond\r\n", charset)).isEqualTo("#pä ss ");
  }

  @Test
  void aPasswordInAnotherEncodingIsRejectedWithoutBeingQuoted() {
    assertThatThrownBy(() -> passwordIn("secretä\n", ISO_8859_1))
        .isInstanceOf(UnusableFileException.class)
        .hasMessageContaining("line 1 is not UTF-8")
        .hasMessageNotContaining("secret");
  }
}
