package io.kaiku.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** A JVM that runs a program on the class path of a build, and the lines that it has printed. */
final class ChildProcess implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(150);

  private final String name;
  private final Process process;
  private final Thread reader;
  private final List<String> lines = new ArrayList<>();
  private boolean ended;

  /** Starts a program of the package {@code probe}. */
  static ChildProcess probe(Build build, Class<?> program, String... arguments)
      throws IOException, URISyntaxException {
    return probe(build, Map.of(), program, arguments);
  }

  /** Starts a program of the package {@code probe} with additional environment variables. */
  static ChildProcess probe(
      Build build, Map<String, String> environment, Class<?> program, String... arguments)
      throws IOException, URISyntaxException {
    Path location = Path.of(program.getProtectionDomain().getCodeSource().getLocation().toURI());
    List<String> command =
        new ArrayList<>(
            List.of("-cp", build.with(location).classPathArgument(), program.getName()));
    command.addAll(List.of(arguments));
    return new ChildProcess(program.getSimpleName(), environment, command);
  }

  /** Starts {@code java} with arguments. The name appears in error messages. */
  ChildProcess(String name, Map<String, String> environment, List<String> arguments)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"));
    command.addAll(List.of("--enable-native-access=ALL-UNNAMED", "-Dstdout.encoding=UTF-8"));
    command.addAll(arguments);
    this.name = name;
    var builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().putAll(environment);
    process = builder.start();
    reader = Thread.ofPlatform().daemon().start(this::read);
  }

  private void read() {
    try {
      process.inputReader(UTF_8).lines().forEach(this::add);
    } catch (UncheckedIOException e) {
      add("its output cannot be read: " + e);
    }
    synchronized (this) {
      ended = true;
      notifyAll();
    }
  }

  private synchronized void add(String line) {
    lines.add(line);
    notifyAll();
  }

  /** Returns the rest of each line so far that starts with a word. */
  synchronized List<String> printed(String word) {
    return lines.stream()
        .filter(line -> line.equals(word) || line.startsWith(word + " "))
        .map(line -> line.substring(word.length()).strip())
        .toList();
  }

  /**
   * Waits for the first output line that starts with the given word, and returns the rest of that
   * line.
   */
  String await(String word) throws InterruptedException {
    if (!await(word, found -> !found.isEmpty(), TIMEOUT)) {
      throw failure("did not print '" + word + "'");
    }
    return printed(word).getFirst();
  }

  /** Waits until the lines that start with a word meet a condition, and returns whether they do. */
  synchronized boolean await(String word, Predicate<List<String>> condition, Duration timeout)
      throws InterruptedException {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (!condition.test(printed(word))) {
      long left = deadline - System.nanoTime();
      if (ended || left <= 0) {
        return false;
      }
      TimeUnit.NANOSECONDS.timedWait(this, left);
    }
    return true;
  }

  void send(String line) throws IOException {
    process.getOutputStream().write((line + "\n").getBytes(UTF_8));
    process.getOutputStream().flush();
  }

  /**
   * Closes the process's standard input, reads all its output, and fails unless the process exits
   * successfully.
   */
  void finish() throws IOException, InterruptedException {
    process.getOutputStream().close();
    if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
        || !reader.join(TIMEOUT)
        || process.exitValue() != 0) {
      throw failure("did not exit successfully");
    }
  }

  private synchronized IllegalStateException failure(String what) {
    List<String> last = lines.subList(Math.max(0, lines.size() - 40), lines.size());
    return new IllegalStateException(name + " " + what + ":\n" + String.join("\n", last));
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
