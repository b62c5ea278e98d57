package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.kernel.error.Causes;
import io.kaiku.lab.bench.bus.BusWorker;
import io.kaiku.lab.bench.bus.FirstEventWorker;
import io.kaiku.lab.bench.cluster.ClusterWorker;
import io.kaiku.lab.bench.rpc.RpcWorker;
import io.kaiku.lab.bench.store.DurableWorker;
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;

/**
 * The main class of the workers. It runs like an application that embeds the library, without the
 * settings of the command line. The first argument is the kind of the worker.
 */
public final class BenchWorker {
  private BenchWorker() {}

  /** Serves until stdin closes, and reports a failure to the parent. */
  public static void main(String[] arguments) {
    Logging.initialize();
    int exitCode = ExitCode.OK;
    try {
      var words = new WordReader(arguments);
      String kind = words.text();
      switch (kind) {
        case "bus" -> BusWorker.serve(words);
        case "first-event" -> FirstEventWorker.serve(words);
        case "rpc" -> RpcWorker.serve(words);
        case "store" -> DurableWorker.serve(words);
        case "cluster" -> ClusterWorker.serve(words);
        default -> throw WorkerLoop.unknown(kind);
      }
    } catch (Exception e) {
      String message = e instanceof CommandException ? Causes.describe(e) : e.toString();
      WorkerLoop.respond(JsonFields.event("error").put("message", message));
      exitCode = ExitCode.FAILED;
    }
    System.exit(exitCode);
  }
}
