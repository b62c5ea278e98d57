package io.kaiku.app.testing;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.Main;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Transcript;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;

/** Runs the {@code kaiku} command line as a child process and captures its output. */
public final class KaikuProcess implements AutoCloseable {
  public static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";

  /**
   * The path of {@code deploy/kaiku}, or empty to run this JVM's class path. The launcher must
   * build first, but its class cache then halves each start.
   */
  private static final String LAUNCHER = System.getProperty("test.launcher", "");

  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final JsonMapper JSON = new JsonMapper();

  private final List<String> arguments;
  private final ChildProcess child;
  private final Transcript<String> out = new Transcript<>();
  private final Transcript<String> err = new Transcript<>();

  private KaikuProcess(List<String> arguments, ChildProcess child) {
    this.arguments = arguments;
    this.child = child;
    err.endWith(child.readErrors(err::add));
  }

  /**
   * Starts a command and captures its output as lines. Arguments of the form {@code -Dname=value}
   * go to the JVM, and those of the form {@code -Ename=value} into its environment.
   */
  public static KaikuProcess start(String... arguments) {
    var started = launch(Redirect.PIPE, arguments);
    started.out.endWith(started.child.readOutput(started.out::add));
    return started;
  }

  /** Starts a command whose output the caller reads from {@link #bytes}. */
  public static KaikuProcess startRaw(String... arguments) {
    return launch(Redirect.PIPE, arguments);
  }

  /** Starts a command whose stdout is a file. */
  public static KaikuProcess startInto(Path stdout, String... arguments) {
    return launch(Redirect.to(stdout.toFile()), arguments);
  }

  /** Runs a command with empty input and waits for it to exit. */
  public static KaikuProcess run(String... arguments) {
    return runWith("", arguments);
  }

  /** Runs a command with this input and waits for it to exit. */
  public static KaikuProcess runWith(String input, String... arguments) {
    var process = start(arguments);
    process.write(input.getBytes(StandardCharsets.UTF_8));
    process.closeStdin();
    process.exitCode();
    return process;
  }

  private static KaikuProcess launch(Redirect stdout, String... arguments) {
    var options = Jvm.shortLived("-Xmx256m");
    options.addAll(Arrays.stream(arguments).filter(KaikuProcess::isSetting).toList());
    var builder =
        LAUNCHER.isEmpty()
            ? new ProcessBuilder(Jvm.command(options, Main.class))
            : fromLauncher(options);
    builder
        .command()
        .addAll(
            Arrays.stream(arguments)
                .filter(word -> !isSetting(word) && !isVariable(word))
                .toList());
    Arrays.stream(arguments)
        .filter(KaikuProcess::isVariable)
        .map(word -> word.substring(2).split("=", 2))
        .forEach(parts -> builder.environment().put(parts[0], parts[1]));
    try {
      return new KaikuProcess(List.of(arguments), new ChildProcess(builder.redirectOutput(stdout)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static ProcessBuilder fromLauncher(List<String> options) {
    var builder = new ProcessBuilder(LAUNCHER);
    builder.environment().put("KAIKU_JAVA_OPTS", String.join(" ", options));
    return builder;
  }

  private static boolean isVariable(String argument) {
    return argument.matches("-E[A-Z_]+=.*");
  }

  private static boolean isSetting(String argument) {
    return argument.startsWith("-D");
  }

  public ProcessHandle handle() {
    return child.process().toHandle();
  }

  /** Sends a signal such as STOP or CONT. */
  public void signal(String name) throws IOException, InterruptedException {
    assertThat(new ProcessBuilder("kill", "-" + name, "" + handle().pid()).start().waitFor())
        .isZero();
  }

  public InputStream bytes() {
    return child.process().getInputStream();
  }

  public OutputStream input() {
    return child.process().getOutputStream();
  }

  public void write(byte[] bytes) {
    try {
      child.write(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(this + " does not read its stdin", e);
    }
  }

  public void closeStdin() {
    child.closeInput();
  }

  /** Waits for the process to exit and returns its exit code. */
  public int exitCode() {
    assertThat(child.awaitExit(TIMEOUT)).as("exit of %s", this).isTrue();
    return child.process().exitValue();
  }

  /** Waits for stdout to close and returns its lines. */
  public List<String> lines() {
    return all(out);
  }

  /** Waits for stdout to close and returns its lines as JSON. */
  public List<JsonNode> events() {
    return lines().stream().map(KaikuProcess::json).toList();
  }

  /** Waits for stdout to close and returns its only event of this kind. */
  public JsonNode event(String kind) {
    var found = events().stream().filter(is(kind)).toList();
    assertThat(found).as("%s of %s", kind, this).hasSize(1);
    return found.getFirst();
  }

  /** Waits for stderr to close and returns its content. */
  public String stderr() {
    return String.join("\n", all(err));
  }

  /** Waits for a line on stdout. */
  public String awaitLine(Predicate<String> condition) {
    return first(out, condition);
  }

  /** Waits for a line on stderr. */
  public String awaitStderrLine(Predicate<String> condition) {
    return first(err, condition);
  }

  /** Waits for an event. */
  public JsonNode await(Predicate<JsonNode> condition) {
    return json(first(out, line -> condition.test(json(line))));
  }

  /** Waits for an event of this kind. */
  public JsonNode await(String kind) {
    return await(is(kind));
  }

  /** Returns the peer's first listen address, including its PeerId. */
  public String address() {
    return await("ready").path("addresses").path(0).asText();
  }

  public static Predicate<JsonNode> is(String kind) {
    return event -> event.path("event").asText().equals(kind);
  }

  public static JsonNode json(String line) {
    try {
      return JSON.readTree(line);
    } catch (JsonProcessingException e) {
      throw new AssertionError("invalid JSON: " + line, e);
    }
  }

  @Override
  public void close() {
    child.kill();
  }

  @Override
  public String toString() {
    return "kaiku " + String.join(" ", arguments) + "\n" + String.join("\n", err.entries());
  }

  private List<String> all(Transcript<String> lines) {
    assertThat(lines.awaitEnd(TIMEOUT)).as("end of the output of %s", this).isTrue();
    return lines.entries();
  }

  private String first(Transcript<String> lines, Predicate<String> condition) {
    return lines
        .awaitFirst(condition, TIMEOUT)
        .orElseThrow(
            () -> new AssertionError("no matching line from " + this + " in " + lines.entries()));
  }
}
