package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Transcript;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** A running {@link ConsumerProgram}. Closing it sends SIGKILL. */
final class ConsumerProcess implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final ChildProcess child;
  private final Transcript<String> lines = new Transcript<>();

  ConsumerProcess(int heapMiB, String... arguments) throws IOException {
    List<String> options =
        Jvm.shortLived(
            "-Xmx" + heapMiB + "m",
            "-XX:+ExitOnOutOfMemoryError",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-BytecodeVerificationRemote");
    child =
        new ChildProcess(
            new ProcessBuilder(Jvm.command(options, ConsumerProgram.class, arguments))
                .redirectError(ProcessBuilder.Redirect.INHERIT));
    lines.endWith(child.readOutput(lines::add));
  }

  void awaitReady() {
    assertThat(lines.awaitFirst("ready"::equals, TIMEOUT)).isPresent();
  }

  void consume(EventLog<?> topic, String subscription, ConsumerProgram.Handler handler)
      throws IOException {
    child.send(topic.name() + " " + subscription + " " + handler);
  }

  void repair() throws IOException {
    child.send("repair");
  }

  List<String> called(String subscription) {
    return printed("called", subscription);
  }

  List<String> handled(String subscription) {
    return printed("handled", subscription);
  }

  List<String> printed(String word, String subscription) {
    String prefix = word + " " + subscription + " ";
    return lines.entries().stream()
        .filter(line -> line.startsWith(prefix))
        .map(line -> line.substring(prefix.length()))
        .toList();
  }

  boolean hasEnded() {
    return lines.hasEnded();
  }

  /** Lets the program close its bus, and reads the rest of its output. */
  void stop() {
    child.closeInput();
    assertThat(lines.awaitEnd(TIMEOUT) && child.awaitExit(TIMEOUT)).as("has exited").isTrue();
    assertThat(child.process().exitValue()).as("the exit code after %s", lines.last(5)).isZero();
  }

  @Override
  public void close() {
    child.kill();
  }
}
