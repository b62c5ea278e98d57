package io.kaiku.lab.bench.worker;

import io.kaiku.app.cli.JsonFields;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;

/**
 * The main loop of a benchmark's child process. It reports that it is ready, executes one command
 * for each line of stdin, and responds with one line of JSON.
 */
public final class WorkerLoop {
  private WorkerLoop() {}

  /** Executes a command, and adds its results to the response. */
  public interface Commands {
    void execute(String command, WordReader words, JsonFields response) throws Exception;
  }

  /**
   * Returns when stdin closes.
   *
   * @param address where other workers reach this one, or an empty string
   */
  public static void serve(String address, Commands commands) throws Exception {
    respond(JsonFields.event("ready").put("address", address));
    try (var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        var words = new WordReader(line.split(" ", -1));
        String command = words.text();
        var response = JsonFields.event(command);
        commands.execute(command, words, response);
        respond(response);
      }
    }
  }

  /** Writes a line to the parent. */
  public static void respond(JsonFields response) {
    System.out.println(response.json());
  }

  public static IllegalArgumentException unknown(String command) {
    return new IllegalArgumentException("unknown worker command '" + command + "'");
  }

  /** Returns the used heap after some garbage collections. */
  public static long liveHeapBytes(int collections) {
    var memory = ManagementFactory.getMemoryMXBean();
    for (int i = 0; i < collections; i++) {
      memory.gc();
    }
    return memory.getHeapMemoryUsage().getUsed();
  }
}
