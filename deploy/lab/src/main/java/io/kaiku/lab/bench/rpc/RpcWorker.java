package io.kaiku.lab.bench.rpc;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * A server or client process. A client reads one run per line of stdin, as bytes, calls in flight
 * and seconds, and responds with one line of JSON. Both exit when stdin closes.
 */
public final class RpcWorker {
  /** The number of servers that share entities. */
  public static final int REPLICAS = 3;

  private static final int GRACE_S = 30;

  private RpcWorker() {}

  /**
   * Runs a worker. The arguments are the system, {@code server} or {@code client}, the address of
   * the server, border node or broker, the directory of the {@link TlsCredentials}, the data centre
   * or an empty string, and the number of entities or 0.
   */
  public static void main(String[] arguments) {
    WorkerLoop.runAndExit(() -> serve(arguments));
  }

  private static void serve(String[] arguments) throws Exception {
    EchoService service =
        serviceOf(
            arguments[0],
            arguments[2],
            arguments[4],
            arguments[1].equals("client"),
            Integer.parseInt(arguments[5]),
            new TlsCredentials(Path.of(arguments[3])));
    JsonFields ready = JsonFields.event("ready");
    if (arguments[1].equals("server")) {
      WorkerLoop.serve(ready.put("address", service.serve()), words -> ready);
    } else {
      Function<byte[], CompletionStage<byte[]>> echo = service.connect(arguments[2]);
      WorkerLoop.serve(
          ready, words -> run(echo, words).put("onlyCircuits", service.hasOnlyCircuits()));
    }
  }

  private static EchoService serviceOf(
      String system,
      String address,
      String dataCentre,
      boolean isClient,
      int entities,
      TlsCredentials credentials)
      throws IOException, GeneralSecurityException, InterruptedException {
    return switch (system) {
      case "nats" -> new NatsEcho(address, credentials);
      case "grpc" -> new GrpcEcho(credentials);
      case "pekko" -> new ShardingEcho(address, credentials, entities, isClient);
      case "unkeyed" -> new EntityEcho(address, credentials.directory(), 0);
      default ->
          entities > 0
              ? new EntityEcho(address, credentials.directory(), entities)
              : new KaikuEcho(address, dataCentre, isClient);
    };
  }

  private static JsonFields run(
      Function<byte[], CompletionStage<byte[]>> echo, List<String> words) {
    int seconds = Integer.parseInt(words.get(2));
    var load = new CallLoad(echo, Integer.parseInt(words.get(0)), System::nanoTime);
    var running = load.run(Integer.parseInt(words.get(1)), seconds);
    var figures = JsonFields.event("measured");
    if (ObserverSwitch.isEnabled()) {
      figures.put("observedPercent", ObserverSwitch.measure(load::calls, seconds));
    }
    CallLoad.Result result = running.orTimeout(seconds + GRACE_S, TimeUnit.SECONDS).join();
    return figures
        .put("calls", load.calls())
        .put("callsPerSecond", Math.round(result.callsPerSecond()))
        .put("p50Micros", result.p50Micros())
        .put("p99Micros", result.p99Micros());
  }
}
