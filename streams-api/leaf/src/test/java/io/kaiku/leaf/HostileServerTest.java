package io.kaiku.leaf;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A hostile or stalled uplink server costs bounded time and memory, and no event. */
class HostileServerTest {
  private static final long PATIENT_MS = 120_000;

  @TempDir private Path directory;

  /** Runs one sync for each line of its input, and prints the outcome. */
  static final class Device {
    private Device() {}

    public static void main(String[] arguments) throws IOException {
      var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String[] words = line.split(" ", 3);
        System.out.println(
            sync(Path.of(words[2]), words[1], Boolean.parseBoolean(words[0]), PATIENT_MS));
      }
    }

    static String sync(Path home, String server, boolean reads, long timeoutMs) throws IOException {
      var bytes = new AtomicLong();
      LeafBuilder builder =
          Leaf.builder(home).gateways(server).timeout(Duration.ofMillis(timeoutMs));
      if (reads) {
        builder.subscribe(
            Hostility.TOPIC,
            event -> {
              if (bytes.addAndGet(event.payload().length) > 20 << 20) {
                throw new IOException(Hostility.ENOUGH);
              }
            });
      }
      try (Leaf leaf = builder.open()) {
        if (!reads) {
          leaf.publish("readings", "21.5");
        }
        try {
          leaf.sync();
          return "synced";
        } catch (IOException e) {
          return "pending=" + leaf.pending() + " " + e.getMessage();
        }
      }
    }
  }

  @Test
  void aViolationEndsTheSyncWithItsCause() throws IOException {
    for (Hostility hostility : Hostility.refused()) {
      try (var server = new HostileServer(hostility.script())) {
        check(
            hostility,
            Device.sync(home(hostility), server.address(), hostility.reads(), PATIENT_MS));
      }
    }
  }

  @Test
  void aStalledServerIsGivenUp() throws IOException {
    for (Hostility hostility : Hostility.stalling()) {
      try (var server = new HostileServer(hostility.script())) {
        // Which limit is reached first depends on the load of the machine.
        assertThat(Device.sync(home(hostility), server.address(), hostility.reads(), 300))
            .startsWith(hostility.reads() ? "pending=0" : "pending=1")
            .containsAnyOf(Hostility.TIMEOUT, " in time");
      }
    }
  }

  @Test
  void anInterruptEndsTheSyncAndKeepsTheEvent() throws IOException {
    Thread caller = Thread.currentThread();
    try (var server = new HostileServer(victim -> caller.interrupt());
        Leaf leaf =
            Leaf.builder(directory)
                .gateways(server.address())
                .timeout(Duration.ofHours(1))
                .open()) {
      leaf.publish("readings", "21.5");
      assertThatThrownBy(leaf::sync).isInstanceOf(InterruptedIOException.class);
      assertThat(Thread.interrupted()).isTrue();
      assertThat(leaf.pending()).isEqualTo(1);
    }
  }

  @Test
  @Tag("long")
  void aProcessWithSixteenMebibytesOfHeapSurvivesEveryCase() throws Exception {
    String classPath =
        Stream.concat(LeafJarsTest.classPath().stream(), Stream.of(Path.of("target/test-classes")))
            .map(Path::toString)
            .collect(Collectors.joining(File.pathSeparator));
    Process device =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx16m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:+ExitOnOutOfMemoryError",
                "-cp",
                classPath,
                Device.class.getName())
            .redirectError(directory.resolve("stderr").toFile())
            .start();
    try (var commands = device.outputWriter(StandardCharsets.UTF_8);
        var results = device.inputReader(StandardCharsets.UTF_8)) {
      for (Hostility hostility :
          Stream.of(Hostility.refused(), Hostility.flooding()).flatMap(List::stream).toList()) {
        try (var server = new HostileServer(hostility.script())) {
          commands.write(hostility.reads() + " " + server.address() + " " + home(hostility) + "\n");
          commands.flush();
          String result = results.readLine();
          System.out.println(hostility + ": " + result);
          check(hostility, result);
        }
      }
    } finally {
      device.destroyForcibly();
    }
  }

  private static void check(Hostility hostility, String result) {
    assertThat(result)
        .as(hostility.name())
        .startsWith(hostility.reads() ? "pending=0" : "pending=1")
        .contains(hostility.reason());
  }

  private Path home(Hostility hostility) {
    return directory.resolve(hostility.name().replace(' ', '-'));
  }
}
