package io.kaiku.app.demo;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;

/** One peer as a process of its own; it ends when its input ends, so it never outlives the demo. */
final class DemoPeerProcess {
  private static final JsonMapper JSON = new JsonMapper();
  private static final long END_S = 10;

  /** A process that a signal has ended says the number of the signal above this. */
  private static final int SIGNALLED = 128;

  private final String name;

  /** Where it listens. */
  final CompletableFuture<String> address = new CompletableFuture<>();

  /** Where it serves the page, if it was told to. */
  final CompletableFuture<String> page = new CompletableFuture<>();

  /** Completes when it has all others in its topic. */
  final CompletableFuture<Void> meshed = new CompletableFuture<>();

  /** The newest report. */
  volatile DemoStats report = DemoStats.NOTHING;

  private final Process process;
  private final BufferedWriter input;

  private final BiConsumer<DemoPeerProcess, JsonNode> orders;

  private DemoPeerProcess(
      String name, Process process, BiConsumer<DemoPeerProcess, JsonNode> orders) {
    this.name = name;
    this.orders = orders;
    this.process = process;
    this.input = process.outputWriter(StandardCharsets.UTF_8);
  }

  /**
   * Starts it.
   *
   * @param orders hears what people want to break who use the page that it serves
   */
  static DemoPeerProcess start(
      String name, List<String> command, BiConsumer<DemoPeerProcess, JsonNode> orders)
      throws IOException {
    var process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    var member = new DemoPeerProcess(name, process, orders);
    // A platform thread: a blocked pipe read holds its carrier and can starve all virtual threads.
    Thread.ofPlatform().daemon().name("demo-" + name).start(member::read);
    return member;
  }

  boolean isAlive() {
    return process.isAlive();
  }

  /** Whether a signal ended it, such as the Ctrl-C that the demo gets, too. */
  boolean isInterrupted() {
    return !process.isAlive() && process.exitValue() > SIGNALLED;
  }

  /** Ends it as a crash does. */
  void kill() {
    process.destroyForcibly();
  }

  /** Tells it what to do; nothing comes of it if the process is gone. */
  void tell(String order) {
    try {
      input.write(order);
      input.newLine();
      input.flush();
    } catch (IOException e) {
      process.destroy();
    }
  }

  /** What to say when it ends too early. */
  String gone() {
    return "the peer " + name + " ended before the demo did";
  }

  /** Ends its input, which makes it leave in order. */
  void endInput() {
    try {
      input.close();
    } catch (IOException e) {
      process.destroy();
    }
  }

  /** Waits for its end, or makes an end of it. */
  void awaitEnd() {
    try {
      if (!process.waitFor(END_S, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }

  private void read() {
    try (var lines = process.inputReader(StandardCharsets.UTF_8)) {
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        heard(JSON.readTree(line));
      }
      ended(gone());
    } catch (JsonProcessingException e) {
      ended("the peer " + name + " said what is no JSON: " + e.getMessage());
    } catch (IOException e) {
      ended("the peer " + name + " cannot be heard: " + e.getMessage());
    }
  }

  private void heard(JsonNode event) throws JsonProcessingException {
    switch (event.path("event").asText()) {
      case "ready" -> address.complete(event.path("addresses").path(0).asText());
      case "admin" -> page.complete(event.path("url").asText());
      case "meshed" -> meshed.complete(null);
      case "order" -> orders.accept(this, event);
      case "report" -> report = JSON.treeToValue(event.path("report"), DemoStats.class);
      case "error" -> ended("the peer " + name + ": " + event.path("message").asText());
      default -> {
        // a later version may say more
      }
    }
  }

  private void ended(String why) {
    var failure = new CommandException(ExitCode.FAILED, why);
    address.completeExceptionally(failure);
    page.completeExceptionally(failure);
    meshed.completeExceptionally(failure);
  }
}
