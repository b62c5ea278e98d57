package io.kaiku.lab.bench.bus;

import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * A service of {@code kaiku bench start --border}. The publisher publishes until its stdin closes.
 * A subscriber is ready when it has its first event. It reports its times by the wall clock, which
 * the processes of one host share.
 */
public final class FirstEventWorker {
  private static final long INTERVAL_MS = 20;
  private static final int EVENT_BYTES = 128;

  private FirstEventWorker() {}

  /** Runs a worker. The arguments are the seed, the data centre, and the role. */
  public static void serve(WordReader arguments) throws Exception {
    String seed = arguments.text();
    String dataCentre = arguments.text();
    boolean isPublisher = arguments.text().equals("publisher");
    var client = new KaikuClient(seed, dataCentre, BusClient.topicNames(1), isPublisher);
    long startedMs = System.currentTimeMillis();
    var receivedMs = new CompletableFuture<Long>();
    if (isPublisher) {
      var unused =
          Executors.newSingleThreadScheduledExecutor()
              .scheduleWithFixedDelay(
                  () -> client.publish(0, new byte[EVENT_BYTES]),
                  0,
                  INTERVAL_MS,
                  TimeUnit.MILLISECONDS);
    } else {
      client.subscribe((payload, offset, size) -> receivedMs.complete(System.currentTimeMillis()));
      var unused = receivedMs.join();
    }
    WorkerLoop.serve(
        "",
        (command, words, response) ->
            response
                .put("startedMs", startedMs)
                .put("receivedMs", receivedMs.join())
                .put("onlyCircuits", client.hasOnlyCircuits()));
    client.close();
  }
}
