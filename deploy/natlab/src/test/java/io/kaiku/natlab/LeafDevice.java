package io.kaiku.natlab;

import io.kaiku.leaf.Leaf;
import io.kaiku.leaf.LeafEvent;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;

/**
 * The device of {@link LeafCase}. It runs on the leaf's own jars, so it uses no other class of the
 * lab.
 */
public final class LeafDevice {
  static final String READINGS = "readings";
  static final String COMMANDS = "commands";
  static final String NOTES = "notes";

  private final BufferedReader input =
      new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));

  /** Whether the next call of a handler waits, for input or to be killed. */
  private boolean holds;

  private LeafDevice() {}

  /**
   * Takes {@code DIRECTORY GATEWAY TIMEOUT_MS READS}, and serves the commands {@code publish TEXT},
   * {@code sync}, {@code hold} and {@code heap}.
   */
  public static void main(String[] arguments) throws IOException {
    var device = new LeafDevice();
    var builder =
        Leaf.builder(Path.of(arguments[0]))
            .gateways(arguments[1])
            .timeout(Duration.ofMillis(Long.parseLong(arguments[2])));
    if (Boolean.parseBoolean(arguments[3])) {
      builder.subscribe(COMMANDS, device::handle).postbox(NOTES, device::handle);
    }
    try (Leaf leaf = builder.open()) {
      System.out.println(
          "{\"event\":\"ready\",\"peerId\":\""
              + leaf.id()
              + "\",\"pid\":"
              + ProcessHandle.current().pid()
              + "}");
      device.serve(leaf);
    }
  }

  private void serve(Leaf leaf) throws IOException {
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ", 2);
      switch (words[0]) {
        case "publish" -> {
          leaf.publish(READINGS, words[1]);
          emit("published", words[1]);
        }
        case "sync" -> emit("synced", failureOf(leaf));
        case "hold" -> holds = true;
        case "heap" -> {
          System.gc();
          emit("heap", "" + ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
        }
        default -> throw new IllegalArgumentException(line);
      }
    }
  }

  private static String failureOf(Leaf leaf) {
    try {
      leaf.sync();
      return "";
    } catch (IOException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private void handle(LeafEvent event) throws IOException {
    if (holds) {
      holds = false;
      emit("holding", event.text());
      var unused = input.readLine();
    }
    emit("handled", event.text());
  }

  private static void emit(String event, String text) {
    System.out.println(
        "{\"event\":\"" + event + "\",\"text\":\"" + text.replaceAll("[\"\\\\]", "'") + "\"}");
  }
}
