package io.kaiku.app;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Jvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Input that passes through a real shell, locale and standard input. */
@Tag("system")
class TypedInputTest {
  private static final String PUBLISH =
      """
      export LC_ALL=C.UTF-8 KAIKU_DATA_CENTRE="$(printf 'Z\\303\\274rich')"
      echo 'my private notes' > notes
      exec "$1" -XX:TieredStopAtLevel=1 -cp "$2" io.kaiku.app.Main pub t --seed "$3" \
        @notes "$(printf 'Z\\303\\274rich')" "$(printf '{\\n}\\r')"
      """;

  @TempDir private Path directory;

  @Test
  void eventsArriveAsTyped() throws Exception {
    try (var sub =
        KaikuProcess.start(
            "sub", "t", "--json", "--count", "5", "--listen", KaikuProcess.LOOPBACK)) {
      var log = directory.resolve("log");
      var java = Jvm.executable();
      var classPath = System.getProperty("java.class.path");
      var pub =
          new ProcessBuilder("sh", "-c", PUBLISH, "sh", java, classPath, sub.address())
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(log.toFile())
              .start();
      try {
        assertThat(pub.waitFor(120, TimeUnit.SECONDS)).isTrue();
        assertThat(pub.exitValue()).as(Files.readString(log, UTF_8)).isZero();
      } finally {
        pub.destroyForcibly();
      }
      var piped =
          KaikuProcess.runWith("\uFEFF{\"id\":1}\r\n# c\r\n", "pub", "t", "--seed", sub.address());

      assertThat(piped.exitCode()).isZero();
      assertThat(sub.events().stream().filter(KaikuProcess.is("message")))
          .extracting(message -> message.path("data").asText())
          .containsExactlyInAnyOrder("@notes", "Zürich", "{\n}\r", "{\"id\":1}", "# c");
      assertThat(sub.events().stream().filter(KaikuProcess.is("message")))
          .extracting(message -> message.path("dataCentre").asText())
          .contains("Zürich");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"pub t \"$text\"", "pub \"$text\" a", "node"})
  void bytesThatTheLocaleCannotDecodeAreRejected(String arguments) throws Exception {
    String script =
        "text=$(printf 'Z\\374rich'); export LC_ALL=C.UTF-8; "
            + (arguments.equals("node") ? "export KAIKU_TOPIC=$text; " : "")
            + "exec \"$1\" -XX:TieredStopAtLevel=1 -cp \"$2\" io.kaiku.app.Main "
            + arguments;
    var log = directory.resolve("log");
    var command =
        new ProcessBuilder(
                "sh", "-c", script, "sh", Jvm.executable(), System.getProperty("java.class.path"))
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      assertThat(command.waitFor(120, TimeUnit.SECONDS)).isTrue();
      assertThat(command.exitValue()).isEqualTo(2);
      assertThat(log).content(UTF_8).contains("the locale cannot decode");
    } finally {
      command.destroyForcibly();
    }
  }
}
