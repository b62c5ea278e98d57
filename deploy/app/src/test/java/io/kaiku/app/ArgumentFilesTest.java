package io.kaiku.app;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class ArgumentFilesTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "pub t @F,                         my private notes",
    "pub t hello @F,                   my private notes",
    "pub --json t --seed a:1 @F,       my private notes",
    "pub --seed a:1 b:1 t @F --json,   my private notes",
    "pub t @F,                         ''",
    "pub t @F,                         '# a heading'",
    "pub t @F,                         - buy milk",
    "pub t @F,                         --json and more",
    "pub t @F,                         --unknown",
    "pub t @F,                         --",
    "pub t @F,                         'bin\0ary'",
    "pub t -- @F,                      --json",
    "pub t @@F,                        --json",
    "trace t @F,                       my private notes",
    "request prices @F,                secret",
    "request prices @@F,               secret",
    "reply prices @F,                  secret",
    "records write --grant g @F,       secret",
    "dht put /open/key @F,             secret"
  })
  void aPayloadStaysAsTyped(String command, String content) throws IOException {
    var typed = withFile(command, content);

    assertThat(Kaiku.expand(typed)).containsExactly(typed);
  }

  @ParameterizedTest
  @CsvSource({
    "@F,                 pub t hello,        pub t hello",
    "pub @F,             t hello,            pub t hello",
    "pub @F t hello,     --seed a:1,         pub --seed a:1 t hello",
    "pub t hello @F,     --seed a:1 --json,  pub t hello --seed a:1 --json",
    "pub t @F,           --seed a:1,         pub t --seed a:1",
    "pub t x --seed @F,  a:1 b:1,            pub t x --seed a:1 b:1",
    "dht put k v @F,     --seed a:1,         dht put k v --seed a:1",
    "sub @F,             orders news,        sub orders news",
    "node @F,            '--echo # --json',  node --echo",
    "node @F,            --echo @F,          node --echo",
    "node --name @@eu,   '',                 node --name @eu",
    "node --name @,      '',                 node --name @",
    "node --name @eu,    '',                 node --name @eu"
  })
  void otherArgumentsAreExpanded(String command, String content, String expanded)
      throws IOException {
    assertThat(Kaiku.expand(withFile(command, content))).containsExactly(expanded.split(" "));
  }

  @Test
  void theParserDoesNotExpandAgain() throws IOException {
    var typed = withFile("pub t @F", "my private notes");

    var parsed = Kaiku.commandLine(typed).parseArgs(typed).subcommand();

    assertThat(parsed.matchedPositional(1).<List<Bytes>>getValue())
        .containsExactly(Bytes.utf8(typed[2]));
  }

  @Test
  void randomFilesAreSplitAsPicocliSplitsThem() throws IOException {
    var alphabet = "ab \t\n\"'#\\n=";
    for (int seed = 0; seed < 100; seed++) {
      var content = new StringBuilder();
      new SplittableRandom(seed)
          .ints(20, 0, alphabet.length())
          .forEach(i -> content.append(alphabet.charAt(i)));
      var typed = withFile("sub @F", content + "\n");
      var reference = new CommandLine(CommandLine.Model.CommandSpec.create());

      assertThat(Kaiku.expand(typed))
          .as("seed %d", seed)
          .containsExactlyElementsOf(
              reference.setUnmatchedArgumentsAllowed(true).parseArgs(typed).expandedArgs());
    }
  }

  @Test
  void filesAreDecodedLikeAllTextFiles() throws IOException {
    var file = directory.resolve("args");

    Files.writeString(file, "\uFEFF--name Zürich\r\n", UTF_16LE);
    assertThat(Kaiku.expand("node", "@" + file)).containsExactly("node", "--name", "Zürich");

    Files.writeString(file, "# Zürich\n--name Zürich\n", ISO_8859_1);
    assertThatThrownBy(() -> Kaiku.expand("node", "@" + file))
        .hasMessageContaining("line 2 is not UTF-8");
  }

  /** Writes a file, and splits a command in which {@code @F} names it. */
  private String[] withFile(String command, String content) throws IOException {
    var file = directory.resolve("file");
    Files.writeString(file, content.replace("@F", "'@" + file + "'"));
    return Stream.of(command.split(" "))
        .map(word -> word.replace("@F", "@" + file))
        .toArray(String[]::new);
  }
}
