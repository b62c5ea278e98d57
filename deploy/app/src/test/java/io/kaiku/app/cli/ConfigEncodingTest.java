package io.kaiku.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

@Isolated // the configuration file is a system property
class ConfigEncodingTest {
  private static final String SETTING = "kaiku.node.name=Zürich";

  @TempDir private Path directory;

  @AfterEach
  void resetConfiguration() {
    System.clearProperty("config.file");
    ConfigFactory.invalidateCaches();
  }

  @ParameterizedTest
  @CsvSource({
    "node.properties, UTF-8, " + SETTING,
    "node.properties, UTF-8, '# eu-1\r\n" + SETTING + "\r\n'",
    "NODE.PROPERTIES, UTF-8, '! eu-1\r" + SETTING + "\r'",
    "node.properties, UTF-16LE, " + SETTING,
    "node.conf, UTF-8, " + SETTING,
    "node.json, UTF-8, {\"kaiku\":{\"node\":{\"name\":\"Zürich\"}}}"
  })
  void aByteOrderMarkIsSkipped(String name, Charset charset, String text) throws IOException {
    assertLoads(Files.writeString(directory.resolve(name), "\uFEFF" + text, charset));
  }

  @ParameterizedTest
  @ValueSource(strings = {"\"base.properties\"", "file(\"DIRECTORY/base.properties\")"})
  void anIncludedFileMayHaveAByteOrderMark(String target) throws IOException {
    Files.writeString(directory.resolve("base.properties"), "\uFEFF" + SETTING);
    String text =
        "include \"absent.properties\"\ninclude "
            + target.replace("DIRECTORY", directory.toString());

    assertLoads(Files.writeString(directory.resolve("node.conf"), text));
  }

  @Test
  void invalidBytesAreReportedWithTheFile() throws IOException {
    Path file =
        Files.writeString(directory.resolve("a.properties"), SETTING, StandardCharsets.ISO_8859_1);

    assertThatThrownBy(() -> assertLoads(file)).hasMessageContaining("a.properties is not UTF-8");
  }

  @Test
  void aCommentCannotSwallowLinesThatEndWithCrAlone() throws IOException {
    Path file = Files.writeString(directory.resolve("a.conf"), "# eu-1\r" + SETTING + "\r");

    assertThatThrownBy(() -> assertLoads(file)).hasMessageContaining("ends with CR alone");
  }

  @Test
  void theSettingsFromAPipeSurviveAReload() throws IOException {
    Process holder = new ProcessBuilder("tail", "-f", "/dev/null").start();
    try {
      try (var pipe = holder.outputWriter(StandardCharsets.UTF_8)) {
        pipe.write(SETTING);
      }
      assertLoads(Path.of("/proc/" + holder.pid() + "/fd/0"));
    } finally {
      holder.destroy();
    }
  }

  /** Asserts that the whole process sees the setting, also after a reload. */
  private static void assertLoads(Path file) {
    var command = new CommandLine(CommandSpec.create()).getCommandSpec();
    var unused = ConfigFile.options(file, command, Set.of());
    ConfigFactory.invalidateCaches();

    assertThat(ConfigFactory.load().getString("kaiku.node.name")).isEqualTo("Zürich");
  }

  @Test
  @Tag("system")
  void settingsFromAPipeApply() throws IOException, InterruptedException {
    Path pipe = directory.resolve("pipe");
    assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor()).isZero();
    Path source = Files.writeString(directory.resolve("source"), SETTING);
    Process writer = new ProcessBuilder("cp", source.toString(), pipe.toString()).start();

    assertTimeoutPreemptively(
        Duration.ofSeconds(30),
        () -> {
          assertThat(ConfigFile.resolve(pipe).getString("kaiku.node.name")).isEqualTo("Zürich");
          assertThat(ConfigFile.resolve(pipe).hasPath("kaiku.node.name")).isTrue();
        });
    assertThat(writer.waitFor()).isZero();
  }
}
