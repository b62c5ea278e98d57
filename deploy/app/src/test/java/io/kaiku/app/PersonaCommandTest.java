package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the {@code kaiku persona} commands, from the key to a call. */
@Tag("long")
class PersonaCommandTest {
  @Test
  void twoPersonasExchangeCardsAndPipeDataThroughACall(@TempDir Path directory) throws IOException {
    String book = directory.resolve("contacts.txt").toString();
    String alice = createAndAdd(directory, "Alice", book);
    String bob = createAndAdd(directory, "Bob", book);

    try (var seed =
        KaikuProcess.start(
            "node",
            "--open",
            "--topic",
            "calls",
            "--signature-policy",
            "nosign",
            "--listen",
            KaikuProcess.LOOPBACK,
            "--json")) {
      List<String> network =
          List.of(
              "--book",
              book,
              "--channel",
              "calls",
              "--seed",
              seed.address(),
              "--listen",
              KaikuProcess.LOOPBACK);
      try (var callee =
          KaikuProcess.start(with(network, "persona", "offer", "files", "--persona", bob))) {
        callee.write("from Bob\n".getBytes(StandardCharsets.UTF_8));
        callee.closeStdin();
        callee.awaitStderrLine(line -> line.startsWith("waiting for a call"));
        var caller =
            KaikuProcess.runWith(
                "from Alice\n",
                with(network, "persona", "call", "Bob", "files", "--persona", alice));

        assertThat(caller.exitCode()).as(caller.stderr()).isZero();
        assertThat(caller.lines()).containsExactly("from Bob");
        assertThat(callee.exitCode()).as(callee.stderr()).isZero();
        assertThat(callee.lines()).containsExactly("from Alice");
        assertThat(callee.stderr()).contains("connected to Alice", "directly");
      }
      var unknown =
          KaikuProcess.run(with(network, "persona", "call", "Carol", "files", "--persona", alice));
      assertThat(unknown.exitCode()).isEqualTo(2);
      assertThat(unknown.stderr()).contains("no card of Carol");
    }
  }

  private static String createAndAdd(Path directory, String name, String book) throws IOException {
    String key = directory.resolve(name + ".key").toString();
    String id =
        KaikuProcess.run("persona", "create", key, "--json")
            .event("persona")
            .path("persona")
            .asText();
    Path card =
        Files.write(
            directory.resolve(name + ".card"),
            KaikuProcess.run(
                    "persona", "card", "--persona", key, "--card-name", name, "--channel", "calls")
                .lines());
    JsonNode added =
        KaikuProcess.run("persona", "add", "--book", book, card.toString(), "--json")
            .event("contact");
    assertThat(added.path("persona").asText()).isEqualTo(id);
    return key;
  }

  private static String[] with(List<String> options, String... command) {
    return Stream.concat(Stream.of(command), options.stream()).toArray(String[]::new);
  }
}
