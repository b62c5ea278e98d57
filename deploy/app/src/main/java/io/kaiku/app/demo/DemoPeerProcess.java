package io.kaiku.app.demo;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.harness.ChildProcess;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * The parent's handle to the process of one demo peer. The process exits when its stdin closes, so
 * it never outlives the demo.
 */
final class DemoPeerProcess {
  private static final JsonMapper JSON = new JsonMapper();
  private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(10);

  /**
   * The base of the exit codes for signals: a process that is killed by a signal exits with this
   * value plus the signal number.
   */
  private static final int SIGNALLED = 128;

  private final String name;

  /** Completes with the peer's listen address. */
  final CompletableFuture<String> address = new CompletableFuture<>();

  /** Completes with the URL of the web console, if this peer serves it. */
  final CompletableFuture<String> consoleUrl = new CompletableFuture<>();

  /** Completes when the peer has joined the mesh. */
  final CompletableFuture<Void> meshed = new CompletableFuture<>();

  /** The most recently reported statistics. */
  volatile DemoStats stats = DemoStats.ZERO;

  private final ChildProcess child;
  private final BiConsumer<DemoPeerProcess, JsonNode> faultRequests;

  private DemoPeerProcess(
      String name, ChildProcess child, BiConsumer<DemoPeerProcess, JsonNode> faultRequests) {
    this.name = name;
    this.faultRequests = faultRequests;
    this.child = child;
  }

  /**
   * Starts the process.
   *
   * @param faultRequests receives the fault requests from its web console
   */
  static DemoPeerProcess start(
      String name, List<String> command, BiConsumer<DemoPeerProcess, JsonNode> faultRequests)
      throws IOException {
    var child = new ChildProcess(new ProcessBuilder(command).redirectError(Redirect.INHERIT));
    var member = new DemoPeerProcess(name, child, faultRequests);
    var unused =
        child
            .readOutput(member::onLine)
            .whenComplete(
                (done, failure) ->
                    member.fail(
                        failure == null
                            ? member.exitMessage()
                            : "cannot read the output of the peer "
                                + name
                                + ": "
                                + Causes.describe(failure)));
    return member;
  }

  boolean isAlive() {
    return child.process().isAlive();
  }

  /**
   * Returns whether the process was ended by a signal, such as a Ctrl-C that the demo also
   * receives.
   */
  boolean wasSignalled() {
    return !child.process().isAlive() && child.process().exitValue() > SIGNALLED;
  }

  /** Kills the process to simulate a crash. */
  void kill() {
    child.process().destroyForcibly();
  }

  /** Sends a command, which has no effect if the process has exited. */
  void send(String command) {
    try {
      child.send(command);
    } catch (IOException e) {
      child.process().destroy();
    }
  }

  /** Returns the error message for an unexpected exit. */
  String exitMessage() {
    return "the peer " + name + " exited unexpectedly";
  }

  /** Closes the process's stdin, which makes it shut down gracefully. */
  void closeStdin() {
    child.closeInput();
  }

  /** Waits for the process to exit, and kills it after a timeout. */
  void awaitExit() {
    child.awaitExitOrKill(EXIT_TIMEOUT);
  }

  private void onLine(String line) {
    try {
      onEvent(JSON.readTree(line));
    } catch (JsonProcessingException e) {
      fail("the peer " + name + " printed invalid JSON: " + e.getMessage());
    }
  }

  private void onEvent(JsonNode event) throws JsonProcessingException {
    switch (event.path("event").asText()) {
      case "ready" -> address.complete(event.path("addresses").path(0).asText());
      case "admin" -> consoleUrl.complete(event.path("url").asText());
      case "meshed" -> meshed.complete(null);
      case "order" -> faultRequests.accept(this, event);
      case "report" -> stats = JSON.treeToValue(event.path("report"), DemoStats.class);
      case "error" -> fail("the peer " + name + ": " + event.path("message").asText());
      default -> {
        // Other events need no action.
      }
    }
  }

  private void fail(String message) {
    var failure = new CommandException(ExitCode.FAILED, message);
    address.completeExceptionally(failure);
    consoleUrl.completeExceptionally(failure);
    meshed.completeExceptionally(failure);
  }
}
