package io.kaiku.lab.bench.rpc;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.nio.file.Path;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** A server or client in a {@link WorkerLoop}. */
public final class RpcWorker {
  /** The number of servers that share entities. */
  public static final int REPLICAS = 3;

  private static final int GRACE_S = 30;

  private RpcWorker() {}

  /**
   * Runs a worker. The arguments are the system, {@code server} or {@code client}, the address of
   * the server, border node or broker, the directory of the {@link TlsCredentials}, the data centre
   * or an empty string, and the number of entities or 0. The only command is a client's {@code call
   * BYTES IN-FLIGHT SECONDS}.
   */
  public static void serve(WordReader arguments) throws Exception {
    String system = arguments.text();
    boolean isClient = arguments.text().equals("client");
    String address = arguments.text();
    var credentials = new TlsCredentials(Path.of(arguments.text()));
    String dataCentre = arguments.text();
    int entities = arguments.integer();
    EchoService service =
        switch (system) {
          case "nats" -> new NatsEcho(address, credentials);
          case "grpc" -> new GrpcEcho(credentials);
          case "pekko" -> new ShardingEcho(address, credentials, entities, isClient);
          case "unkeyed" -> new EntityEcho(address, credentials.directory(), 0);
          default ->
              entities > 0
                  ? new EntityEcho(address, credentials.directory(), entities)
                  : new KaikuEcho(address, dataCentre, isClient);
        };
    if (isClient) {
      Function<byte[], CompletionStage<byte[]>> echo = service.connect(address);
      WorkerLoop.serve(
          "",
          (command, words, response) -> {
            run(
                new CallLoad(echo, words.integer(), System::nanoTime),
                words.integer(),
                words.integer(),
                response);
            response.put("onlyCircuits", service.hasOnlyCircuits());
          });
    } else {
      WorkerLoop.serve(service.serve(), (command, words, response) -> {});
    }
  }

  private static void run(CallLoad load, int inFlight, int seconds, JsonFields response) {
    var running = load.run(inFlight, seconds);
    if (ObserverSwitch.isEnabled()) {
      response.put("observedPercent", ObserverSwitch.measure(load::calls, seconds));
    }
    CallLoad.Result result = running.orTimeout(seconds + GRACE_S, TimeUnit.SECONDS).join();
    response
        .put("calls", load.calls())
        .put("callsPerSecond", Math.round(result.callsPerSecond()))
        .put("p50Micros", result.p50Micros())
        .put("p99Micros", result.p99Micros());
  }
}
