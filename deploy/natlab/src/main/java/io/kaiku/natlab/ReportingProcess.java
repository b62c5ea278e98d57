package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.kaiku.interop.PeerProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A child process that prints one {@code ready} event with its {@code pid}, and a {@code state}
 * event several times a second.
 */
class ReportingProcess {
  /** A name that differs for each start. */
  final String name;

  final Path log;

  private final PeerProcess process;
  private JsonNode state = MissingNode.getInstance();
  private JsonNode ready = MissingNode.getInstance();
  private int seen;
  private boolean killed;

  /** Starts a command, whose log goes to a directory. */
  ReportingProcess(String name, Path directory, List<String> command) {
    this.name = name;
    this.log = directory.resolve(name + ".log");
    this.process = PeerProcess.start(name, logging(log, command));
  }

  /** Returns a command that runs another, and writes its standard error to a file. */
  static List<String> logging(Path log, List<String> command) {
    List<String> logged =
        new ArrayList<>(List.of("sh", "-c", "exec \"$@\" 2> \"$0\"", log.toString()));
    logged.addAll(command);
    return logged;
  }

  /** Reads what the process has printed, after waiting up to a timeout for its next line. */
  final void update(Duration timeout) {
    for (JsonNode event : process.eventsFrom(seen, timeout)) {
      seen++;
      state = PeerProcess.is("state").test(event) ? event : state;
      ready = PeerProcess.is("ready").test(event) ? event : ready;
    }
    if (isReady() && !killed && ProcessHandle.of(pid()).isEmpty()) {
      throw process.failed("was expected to keep running");
    }
  }

  /** Returns the latest state. */
  final JsonNode state() {
    return state;
  }

  /** Returns a number from the latest state. */
  final long get(String field) {
    return state.path(field).asLong();
  }

  final JsonNode ready() {
    return ready;
  }

  final boolean isReady() {
    return !ready.isMissingNode();
  }

  final long pid() {
    return ready.required("pid").asLong();
  }

  final void command(String line) {
    process.command(line);
  }

  final void signal(String signal) {
    Lab.sh("kill -" + signal + " " + pid());
  }

  /** Sends the command {@code stop}, and waits until the process has exited successfully. */
  final void stop() {
    killed = true;
    process.command("stop");
    process.awaitSuccess();
  }

  final void kill() {
    killed = true;
    process.kill();
  }

  /** Returns whether it has been killed or stopped. */
  final boolean isKilled() {
    return killed;
  }
}
