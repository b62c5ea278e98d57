package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TokenFileTest {
  private static final String TOKEN = "sesame-sesame-sesame-1234";

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "UTF-8,      '# admin token of eu-1\n'",
    "UTF-8,      '#admin token of eu-1\r\n\r\n  '",
    "UTF-8,      '####################\n# admin token of eu-1\n'",
    "UTF-8,      '#the-previous-token-1234\n'",
    "UTF-8,      '\uFEFF'",
    "UTF-16LE,   '\uFEFF# admin token of eu-1\r\n'",
    "ISO-8859-1, '# admin token of Zürich\n'"
  })
  void commentsAndByteOrderMarksAreSkipped(Charset charset, String before) throws IOException {
    var token = new TokenFile(Files.writeString(directory.resolve("t"), before + TOKEN, charset));

    token.validate();
    assertThat(token.authorization()).isEqualTo("Bearer " + TOKEN);
    assertThat(token.matches("Bearer " + TOKEN)).isTrue();
    assertThat(token.matches("Bearer " + before.lines().findFirst().orElseThrow())).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        TOKEN + "\nanother-line-that-is-ignored",
        "correct horse battery staple\n",
        "sesame#sesame # sesame-1234\n"
      })
  void theFirstLineIsTheTokenUnlessItIsAComment(String text) throws IOException {
    var token = new TokenFile(Files.writeString(directory.resolve("t"), text));

    assertThat(token.matches("Bearer " + text.lines().findFirst().orElseThrow())).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "# admin token of eu-1", "####################", "#" + TOKEN})
  void aFileWithOnlyACommentHasNoToken(String comment) throws IOException {
    var token = new TokenFile(Files.writeString(directory.resolve("t"), comment + "\n"));

    assertThatThrownBy(token::validate).hasMessageContaining("has no token");
    assertThat(token.matches("Bearer " + comment)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "UTF-8,      '',                           ' # orders'",
    "UTF-8,      '#the-previous-token-1234\n', '\t#orders'",
    "ISO-8859-1, '',                           ' # Zürich'"
  })
  void aCommentAfterTheTokenIsSkipped(Charset charset, String before, String comment)
      throws IOException {
    var token =
        new TokenFile(Files.writeString(directory.resolve("t"), before + TOKEN + comment, charset));

    assertThat(token.matches("Bearer " + TOKEN)).isTrue();
    assertThat(token.matches("Bearer " + TOKEN + comment)).isTrue();
    assertThat(token.matches(token.authorization())).isTrue();
    assertThat(token.matches("Bearer " + TOKEN + "x" + comment)).isFalse();
    assertThat(token.matches("Bearer " + before)).isFalse();
  }

  @Test
  void aColouredCommentIsRejected() throws IOException {
    var file = Files.writeString(directory.resolve("t"), "\033[32m# admin token\033[0m\n" + TOKEN);

    assertThatThrownBy(new TokenFile(file)::validate)
        .hasMessageContaining("line 1 contains control");
  }

  @Test
  void anErrorNamesTheCauseAndTheOption() {
    assertThatThrownBy(new TokenFile(directory.resolve("missing"), "--other-file")::validate)
        .hasMessageEndingWith("(no such file); correct --other-file");
  }
}
