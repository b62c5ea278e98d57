package io.kaiku.lab.bench.bus;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * A service of {@code kaiku bench start --border}. The publisher publishes until its stdin closes.
 * A subscriber is ready when it has its first event, and reports its times by the wall clock, which
 * the processes of one host share.
 */
public final class FirstEventWorker {
  private static final long INTERVAL_MS = 20;
  private static final int EVENT_BYTES = 128;

  private FirstEventWorker() {}

  /** Runs a worker. The arguments are the seed, the data centre, and the role. */
  public static void main(String[] arguments) {
    WorkerLoop.runAndExit(
        () -> {
          boolean isPublisher = arguments[2].equals("publisher");
          var client =
              new KaikuClient(arguments[0], arguments[1], BusClient.topicNames(1), isPublisher);
          WorkerLoop.serve(
              isPublisher ? publish(client) : awaitEvent(client),
              words -> JsonFields.event("paths").put("onlyCircuits", client.hasOnlyCircuits()));
          client.close();
        });
  }

  private static JsonFields publish(KaikuClient client) {
    var unused =
        Executors.newSingleThreadScheduledExecutor()
            .scheduleWithFixedDelay(
                () -> client.publish(0, new byte[EVENT_BYTES]),
                0,
                INTERVAL_MS,
                TimeUnit.MILLISECONDS);
    return JsonFields.event("ready");
  }

  private static JsonFields awaitEvent(KaikuClient client) {
    long startedMs = System.currentTimeMillis();
    var received = new CompletableFuture<Long>();
    client.subscribe((payload, offset, size) -> received.complete(System.currentTimeMillis()));
    long receivedMs = received.join();
    return JsonFields.event("ready").put("startedMs", startedMs).put("receivedMs", receivedMs);
  }
}
