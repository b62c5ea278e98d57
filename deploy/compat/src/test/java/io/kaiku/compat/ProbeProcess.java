package io.kaiku.compat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Transcript;
import io.kaiku.lab.faults.Pause;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** A JVM that runs a program on the class path of a build, and the lines that it has printed. */
final class ProbeProcess implements AutoCloseable {
  /** The limit of each step, which an overloaded machine can raise. */
  static final Duration TIMEOUT = Duration.ofSeconds(Long.getLong("compat.timeout-seconds", 150));

  private final String name;
  private final ChildProcess child;
  private final Transcript<String> lines = new Transcript<>();

  /** Starts a program of the package {@code probe}. */
  static ProbeProcess probe(Build build, Class<?> program, String... arguments) throws IOException {
    return probe(build, Map.of(), program, arguments);
  }

  /** Starts a program of the package {@code probe} with additional environment variables. */
  static ProbeProcess probe(
      Build build, Map<String, String> environment, Class<?> program, String... arguments)
      throws IOException {
    Path location = Jvm.locationOf(program);
    return start(
        build.classPath().contains(location) ? build : build.with(location),
        environment,
        program.getName(),
        List.of(arguments));
  }

  /** Starts a main class of a build. The launcher's AOT cache applies to the build of this JVM. */
  static ProbeProcess start(
      Build build, Map<String, String> environment, String main, List<String> arguments)
      throws IOException {
    List<String> command = new ArrayList<>();
    String cache = System.getProperty("kaiku.aot-cache", "");
    if (!cache.isEmpty() && build.equals(Build.current(build.source()))) {
      command.addAll(List.of("-XX:AOTCache=" + cache, "-Xlog:aot=off", "-Xlog:cds=off"));
    }
    command.addAll(List.of("-cp", build.classPathArgument(), main));
    command.addAll(arguments);
    return new ProbeProcess(main, environment, command);
  }

  /**
   * Checks a condition until it holds, and throws with a description of the fault after the
   * timeout.
   */
  static void awaitUntil(Callable<Boolean> condition, Supplier<String> fault) throws Exception {
    long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
    while (!condition.call()) {
      if (System.nanoTime() - deadlineNanos > 0) {
        throw new IllegalStateException(fault.get());
      }
      Pause.of(Duration.ofMillis(100));
    }
  }

  /** Starts {@code java} with arguments. The name appears in error messages. */
  ProbeProcess(String name, Map<String, String> environment, List<String> arguments)
      throws IOException {
    List<String> command = Jvm.command(Jvm.shortLived("-Xmx512m", "-Dstdout.encoding=UTF-8"));
    command.addAll(arguments);
    this.name = name;
    var builder = new ProcessBuilder(command).redirectErrorStream(true);
    // The release is open by default, and so are the programs and the data that stem from it.
    builder.environment().put("KAIKU_OPEN", "true");
    builder.environment().putAll(environment);
    child = new ChildProcess(builder);
    lines.endWith(child.readOutput(lines::add));
  }

  /** Returns the rest of each line so far that starts with a word. */
  List<String> printed(String word) {
    return lines.entries().stream()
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
  boolean await(String word, Predicate<List<String>> condition, Duration timeout)
      throws InterruptedException {
    boolean isMet = lines.await(all -> condition.test(printed(word)), timeout);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return isMet;
  }

  void send(String line) throws IOException {
    child.send(line);
  }

  /** Sends a line, and waits until the program has printed it after the word {@code done}. */
  void execute(String line) throws IOException, InterruptedException {
    int before = printed("done").size();
    send(line);
    if (!await("done", done -> done.size() > before, TIMEOUT)) {
      throw failure("did not finish '" + line + "'");
    }
  }

  /** Executes a line, and returns what the program has meanwhile printed after a word. */
  List<String> execute(String line, String word) throws IOException, InterruptedException {
    int before = printed(word).size();
    execute(line);
    return printed(word).stream().skip(before).toList();
  }

  /** Returns the last warnings and errors of the program's log. */
  List<String> warnings() {
    List<String> all =
        lines.entries().stream()
            .filter(line -> line.contains("WARN") || line.contains("ERROR"))
            .toList();
    return all.subList(Math.max(0, all.size() - 5), all.size());
  }

  /**
   * Closes the process's standard input, reads all its output, and fails unless the process exits
   * successfully.
   */
  void finish() {
    child.closeInput();
    if (!child.awaitExit(TIMEOUT) || !lines.awaitEnd(TIMEOUT) || child.process().exitValue() != 0) {
      throw failure("did not exit successfully");
    }
  }

  /** Waits until the process has exited with any code, and returns its output. */
  List<String> awaitOutput() {
    if (!child.awaitExit(TIMEOUT) || !lines.awaitEnd(TIMEOUT)) {
      throw failure("did not exit");
    }
    return lines.entries();
  }

  private IllegalStateException failure(String what) {
    return new IllegalStateException(name + " " + what + ":\n" + String.join("\n", lines.last(40)));
  }

  @Override
  public void close() {
    child.kill();
  }
}
