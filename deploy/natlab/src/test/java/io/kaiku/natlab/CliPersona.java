package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A persona in the lab that is operated with {@code kaiku persona}, from files in a directory. */
record CliPersona(Path directory, String name, int site) {
  private static final String PLAIN = "\"$@\"";

  /** Creates its key and its card, and returns its ID. */
  String create(String cardOptions) {
    String id =
        run(PLAIN, "create --json " + name + ".key")
            .await("its ID", PeerProcess.is("persona"))
            .path("persona")
            .asText();
    run(
            PLAIN + " > " + name + ".card",
            "card --persona " + name + ".key --card-name " + name + " " + cardOptions)
        .awaitSuccess();
    return id;
  }

  /** Starts to add the card of another persona to its address book. */
  PeerProcess addContact(CliPersona other) {
    return run(PLAIN, "add --book " + name + ".book " + other.name + ".card");
  }

  /** Starts {@code offer} or {@code call} with its key and its address book. */
  PeerProcess start(String script, String arguments) {
    return run(script, arguments + " --persona " + name + ".key --book " + name + ".book");
  }

  /** Runs a shell script in which {@code "$@"} is {@code kaiku persona} with the arguments. */
  private PeerProcess run(String script, String arguments) {
    List<String> command =
        new ArrayList<>(List.of("env", "-C", directory.toString(), "sh", "-ec", script, "sh"));
    command.addAll(Lab.javaCommand("host" + site, Lab.SMALL_JVM, io.kaiku.app.Main.class));
    return PeerProcess.start(name, command, ("persona " + arguments).split(" "));
  }
}
