package io.kaiku.app.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.command.NodeCommand;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.assertj.core.util.Throwables;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** Tests the syntax of options in the environment and in a configuration file. */
@Isolated // the configuration file is a system property
class OptionSourcesTest {
  @TempDir private Path directory;

  @AfterEach
  void resetConfiguration() {
    System.clearProperty("config.file");
    ConfigFactory.invalidateCaches();
  }

  @ParameterizedTest
  @CsvSource({"1, true", "Yes, true", "ON, true", "True, true", "0, false", "off, false"})
  void booleansHaveTheUsualSpellings(String text, boolean expected) throws IOException {
    assertThat(value("--echo", Map.of("KAIKU_ECHO", text))).isEqualTo(expected);
    assertThat(fromFile("--echo", "kaiku.options.echo = " + text, UTF_8)).isEqualTo(expected);
  }

  @Test
  void aFlagDoesNotInvertItsVariable() {
    assertThat(value("--echo", Map.of("KAIKU_ECHO", "true"), "--echo")).isEqualTo(true);
    assertThat(value("--echo", Map.of("KAIKU_ECHO", "false"), "--echo")).isEqualTo(true);
    assertThat(value("--echo", Map.of("KAIKU_ECHO", "true"), "--echo=false")).isEqualTo(false);
  }

  @Test
  void aStringIsSplitLikeAVariable() throws IOException {
    assertThat(fromFile("--topic", "kaiku.options.topic = \"orders,news\"", UTF_8))
        .isEqualTo(value("--topic", Map.of("KAIKU_TOPIC", ",orders,news")))
        .isEqualTo(List.of("orders", "news"));
    assertThat(fromFile("--topic", "kaiku.options.topic = [\"a,b\"]", UTF_8))
        .isEqualTo(List.of("a,b"));
  }

  @Test
  void aSubstitutionCanOverrideAnEarlierValue() throws IOException {
    String file = "kaiku.options.name = eu\nkaiku.options.name = ${user.name}-1";

    assertThat(fromFile("--name", file, UTF_8)).isEqualTo(System.getProperty("user.name") + "-1");
  }

  @Test
  void aByteOrderMarkOrAnInvalidCommentIsAccepted() throws IOException {
    assertThat(fromFile("--name", "\uFEFFkaiku.options.name = Zürich", UTF_8)).isEqualTo("Zürich");
    assertThat(fromFile("--name", "# Zürich\nkaiku.options.name = eu", ISO_8859_1)).isEqualTo("eu");
  }

  @ParameterizedTest
  @CsvSource({
    "ISO-8859-1, '# ü\nkaiku.options.data-centre = \"Zürich\"', line 2 of .* is not UTF-8",
    "ISO-8859-1, 'kaiku.options.topic = [\na\nZürich\n]',       line 3 of .* is not UTF-8",
    "ISO-8859-1, 'kaiku.options.name = ${user.name}ü',          line 1 of .* is not UTF-8",
    "UTF-16LE,   '\uFEFFkaiku.options.name = eu',               UTF-16; save the file as UTF-8",
    "UTF-16LE,   'kaiku.options.name = eu',                     save the file as UTF-8",
    "UTF-8,      'kaiku.options.name = ${NO_SUCH_NAME}',        substitution.*NO_SUCH_NAME",
    "UTF-8,      'kaiku.options.name = [a, b]',                 name must be a single value",
    "UTF-8,      'kaiku.options.topic = [[a]]',                 topic must be a list of strings"
  })
  void anUnusableFileIsRejectedWithItsCause(Charset charset, String text, String message) {
    assertThatThrownBy(() -> fromFile("--name", text, charset))
        .isInstanceOf(ParameterException.class)
        .hasMessageMatching(".*" + message + ".*");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-----BEGIN PRIVATE KEY-----\nSECRETSECRET\n-----END PRIVATE KEY-----\n",
        "-----BEGIN PRIVATE KEY-----\nSECRET+SECRET==\n-----END PRIVATE KEY-----\n",
        "SECRET\n",
        "SECRET..SECRET = 1\n"
      })
  void aSyntaxErrorDoesNotRevealTheContentOfTheFile(String content) throws IOException {
    Files.writeString(directory.resolve("key.conf"), content);

    for (var text : List.of(content, "include \"key.conf\"")) {
      assertThatThrownBy(() -> fromFile("--name", text, UTF_8))
          .hasMessageMatching(".*invalid HOCON syntax at .*\\.conf: \\d.*")
          .satisfies(error -> assertThat(Throwables.getStackTrace(error)).doesNotContain("SECRET"));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "kaiku.options.topic = SECRET [a]",
        "kaiku.options { name = SECRET, topic = ${kaiku.options.name} [a] }"
      })
  void aTypeErrorDoesNotRevealTheValues(String text) {
    assertThatThrownBy(() -> fromFile("--name", text, UTF_8))
        .hasMessageMatching(".*wrong type at .*\\.conf: 1.*")
        .satisfies(error -> assertThat(Throwables.getStackTrace(error)).doesNotContain("SECRET"));
  }

  @Test
  void anIncludedFileMustBeUtf8() throws IOException {
    Files.writeString(directory.resolve("site.conf"), "kaiku.options.name = Zürich", ISO_8859_1);

    assertThatThrownBy(() -> fromFile("--name", "include \"site.conf\"", UTF_8))
        .hasMessageContaining("site.conf is not UTF-8");
  }

  private Object fromFile(String option, String text, Charset charset) throws IOException {
    var file = Files.writeString(directory.resolve("kaiku.conf"), text, charset);
    return value(option, Map.of(), "--config", file.toString());
  }

  private static Object value(String option, Map<String, String> environment, String... arguments) {
    var line = new CommandLine(new NodeCommand());
    new OptionDefaults(environment, variable -> false).install(line);
    line.parseArgs(arguments);
    return line.getCommandSpec().findOption(option).getValue();
  }
}
