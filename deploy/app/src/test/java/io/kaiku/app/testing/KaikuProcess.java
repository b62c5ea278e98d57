package io.kaiku.app.testing;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Runs the {@code kaiku} command line as a child process and captures its output. */
public final class KaikuProcess implements AutoCloseable {
  public static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";

  /**
   * The path of {@code deploy/kaiku}, or empty to run this JVM's class path. The launcher must
   * build first, but its class cache then halves each start.
   */
  private static final String LAUNCHER = System.getProperty("test.launcher", "");

  private static final List<String> JVM_OPTIONS =
      List.of("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1");
  private static final long TIMEOUT_S = 120;
  private static final JsonMapper JSON = new JsonMapper();

  private final List<String> arguments;
  private final Process process;
  private final Lines out = new Lines();
  private final Lines err = new Lines();

  private KaikuProcess(List<String> arguments, Process process) {
    this.arguments = arguments;
    this.process = process;
  }

  /**
   * Starts a command and captures its output as lines. Arguments of the form {@code -Dname=value}
   * go to the JVM.
   */
  public static KaikuProcess start(String... arguments) {
    var started = launch(Redirect.PIPE, arguments);
    readInBackground(started.out, started.process.getInputStream());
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
    var options = new ArrayList<>(JVM_OPTIONS);
    options.addAll(Arrays.stream(arguments).filter(KaikuProcess::isSetting).toList());
    var builder = LAUNCHER.isEmpty() ? fromClassPath(options) : fromLauncher(options);
    builder.command().addAll(Arrays.stream(arguments).filter(word -> !isSetting(word)).toList());
    try {
      var started = new KaikuProcess(List.of(arguments), builder.redirectOutput(stdout).start());
      readInBackground(started.err, started.process.getErrorStream());
      return started;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static ProcessBuilder fromClassPath(List<String> options) {
    var command = new ArrayList<String>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(options);
    command.add("--enable-native-access=ALL-UNNAMED");
    if (Runtime.version().feature() >= 23) {
      command.add("--sun-misc-unsafe-memory-access=allow"); // as the launcher does
    }
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), "io.kaiku.app.Main"));
    return new ProcessBuilder(command);
  }

  private static ProcessBuilder fromLauncher(List<String> options) {
    var builder = new ProcessBuilder(LAUNCHER);
    builder.environment().put("KAIKU_JAVA_OPTS", String.join(" ", options));
    return builder;
  }

  /** Uses a platform thread, because a virtual one that blocks on a pipe holds its carrier. */
  private static void readInBackground(Lines lines, InputStream pipe) {
    Thread.ofPlatform().daemon().start(() -> lines.read(pipe));
  }

  private static boolean isSetting(String argument) {
    return argument.startsWith("-D");
  }

  public ProcessHandle handle() {
    return process.toHandle();
  }

  public InputStream bytes() {
    return process.getInputStream();
  }

  public OutputStream input() {
    return process.getOutputStream();
  }

  public void write(byte[] bytes) {
    try {
      input().write(bytes);
      input().flush();
    } catch (IOException e) {
      throw new UncheckedIOException(this + " does not read its stdin", e);
    }
  }

  public void closeStdin() {
    try {
      input().close();
    } catch (IOException e) {
      throw new UncheckedIOException(this + " does not read its stdin", e);
    }
  }

  /** Waits for the process to exit and returns its exit code. */
  public int exitCode() {
    try {
      assertThat(process.waitFor(TIMEOUT_S, TimeUnit.SECONDS)).as("exit of %s", this).isTrue();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
    return process.exitValue();
  }

  /** Waits for stdout to close and returns its lines. */
  public List<String> lines() {
    return out.all();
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
    return String.join("\n", err.all());
  }

  /** Waits for a line on stdout. */
  public String awaitLine(Predicate<String> condition) {
    return out.await(this, condition);
  }

  /** Waits for a line on stderr. */
  public String awaitStderrLine(Predicate<String> condition) {
    return err.await(this, condition);
  }

  /** Waits for an event. */
  public JsonNode await(Predicate<JsonNode> condition) {
    return json(out.await(this, line -> condition.test(json(line))));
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
    process.destroyForcibly();
  }

  @Override
  public String toString() {
    return "kaiku " + String.join(" ", arguments) + "\n" + err;
  }

  /** Collects the lines of one output stream. */
  private static final class Lines {
    private final List<String> lines = new ArrayList<>();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();

    void read(InputStream in) {
      try (var reader = new java.io.InputStreamReader(in, StandardCharsets.UTF_8);
          var buffered = new java.io.BufferedReader(reader)) {
        for (var line = buffered.readLine(); line != null; line = buffered.readLine()) {
          add(line);
        }
        ended.complete(null);
      } catch (IOException e) {
        ended.completeExceptionally(e);
      }
      wake();
    }

    private synchronized void add(String line) {
      lines.add(line);
      notifyAll();
    }

    private synchronized void wake() {
      notifyAll();
    }

    List<String> all() {
      ended.orTimeout(TIMEOUT_S, TimeUnit.SECONDS).join();
      synchronized (this) {
        return List.copyOf(lines);
      }
    }

    synchronized String await(KaikuProcess process, Predicate<String> condition) {
      long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_S);
      while (true) {
        var found = lines.stream().filter(condition).findFirst();
        if (found.isPresent()) {
          return found.get();
        }
        long leftMs = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
        if (ended.isDone() || leftMs <= 0) {
          throw new AssertionError("no matching line from " + process + " in " + lines);
        }
        try {
          wait(leftMs);
        } catch (InterruptedException e) {
          throw new AssertionError(e);
        }
      }
    }

    @Override
    public synchronized String toString() {
      return String.join("\n", lines);
    }
  }
}
