package io.kaiku.lab.bench.worker;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.kernel.error.Causes;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The main loop of a benchmark's child process. It reports that it is ready, executes one command
 * for each line of stdin, and responds with one line of JSON.
 */
public final class WorkerLoop {
  private WorkerLoop() {}

  /** Executes the words of a line, and returns the response. */
  public interface Commands {
    JsonFields execute(List<String> words) throws Exception;
  }

  /** Starts a worker, and calls {@link #serve}. */
  public interface Program {
    void run() throws Exception;
  }

  /** Runs a program as this process, and reports its failure to the parent. */
  public static void runAndExit(Program program) {
    Logging.initialize();
    int exitCode = ExitCode.OK;
    try {
      program.run();
    } catch (Exception e) {
      String message = e instanceof CommandException ? Causes.describe(e) : e.toString();
      respond(JsonFields.event("error").put("message", message));
      exitCode = ExitCode.FAILED;
    }
    System.exit(exitCode);
  }

  /** Returns when stdin closes. */
  public static void serve(JsonFields ready, Commands commands) throws Exception {
    respond(ready);
    try (var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        respond(commands.execute(List.of(line.split(" "))));
      }
    }
  }

  private static void respond(JsonFields response) {
    System.out.println(response.json());
  }
}
