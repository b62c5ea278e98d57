package io.kaiku.lab.bench.durable;

import com.typesafe.config.ConfigUtil;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.lab.bench.bus.TlsCredentials;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A publisher, subscriber or keeper process, which executes one command per line of stdin and
 * responds with one line of JSON. It exits when stdin closes. Like {@code BusWorker}, it runs as an
 * application that embeds the library.
 */
public final class DurableWorker {
  private final LogClient client;
  private @Nullable AcknowledgedLoad load;
  private @Nullable FutureTask<List<Long>> pacing;
  private volatile boolean stopsPacing;
  private @Nullable LongFunction<JsonFields> awaitRead;

  private DurableWorker(LogClient client) {
    this.client = client;
  }

  /**
   * Runs a worker. The arguments are the {@link DurableSystem}, whether it syncs, the servers'
   * addresses separated by commas, and the directory of the {@link TlsCredentials}. A keeper also
   * has its address and its directory.
   */
  public static void main(String[] arguments) {
    Logging.initialize();
    int exitCode = ExitCode.OK;
    try (var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      var worker = new DurableWorker(connect(List.of(arguments)));
      respond(JsonFields.event("ready"));
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        respond(worker.execute(List.of(line.split(" "))));
      }
    } catch (Exception e) {
      String message = e instanceof CommandException ? e.getMessage() : e.toString();
      respond(JsonFields.event("error").put("message", message));
      exitCode = ExitCode.FAILED;
    }
    System.exit(exitCode);
  }

  /** Returns the file of a keeper's key. */
  public static Path keyOf(Path keeperDirectory) {
    return keeperDirectory.resolve("key");
  }

  private static LogClient connect(List<String> arguments)
      throws IOException, GeneralSecurityException, InterruptedException {
    List<String> servers = List.of(arguments.get(2).split(","));
    var setup =
        new Setup(
            DurableSystem.valueOf(arguments.get(0)),
            Boolean.parseBoolean(arguments.get(1)),
            servers.size());
    var credentials = new TlsCredentials(Path.of(arguments.get(3)));
    return switch (setup.system()) {
      case KAIKU ->
          new KaikuLog(
              arguments.size() > 4
                  ? keeper(arguments.get(4), Path.of(arguments.get(5)))
                  : EventBus.builder()
                      .listen(CommandPeer.LOOPBACK)
                      .seeds(servers.toArray(String[]::new)),
              servers);
      case NATS -> new JetStreamLog(setup, servers, credentials);
      case KAFKA -> new KafkaLog(setup, servers, credentials);
    };
  }

  private static EventBusBuilder keeper(String address, Path directory) {
    return EventBus.builder()
        .listen(address)
        .keyFile(keyOf(directory))
        .keep(LogClient.TOPIC)
        .config(
            "kaiku.durable.directory = "
                + ConfigUtil.quoteString(directory.resolve("events").toString()));
  }

  private static void respond(JsonFields response) {
    System.out.println(response.json());
  }

  private JsonFields execute(List<String> words) throws Exception {
    List<Long> numbers = words.stream().skip(1).map(Long::valueOf).toList();
    switch (words.getFirst()) {
      case "create" -> {
        client.createTopic();
        load = new AcknowledgedLoad(client::publish, Math.toIntExact(numbers.getFirst()));
      }
      case "flood" -> {
        return flood(numbers.get(0), numbers.get(1));
      }
      case "pace" -> {
        stopsPacing = false;
        pacing =
            new FutureTask<>(
                () -> load().pace(Math.toIntExact(numbers.getFirst()), () -> stopsPacing));
        Thread.ofPlatform().daemon().start(pacing);
      }
      case "stop" -> {
        stopsPacing = true;
        List<Long> latencies = Objects.requireNonNull(pacing).get();
        return published().put("eachNanos", latencies);
      }
      case "subscribe" -> {
        var readBack = new ReadBack(numbers.getFirst());
        awaitRead = readBack::await;
        client.subscribe("reader" + ProcessHandle.current().pid(), readBack);
      }
      case "use-keys" -> ((KaikuLog) client).useKeys();
      case "subscribe-by-key" -> {
        var readBack = new KeyedReadBack(numbers.get(1));
        awaitRead = readBack::await;
        ((KaikuLog) client).subscribe("by-key", Math.toIntExact(numbers.get(0)), readBack);
      }
      case "read" -> {
        return Objects.requireNonNull(awaitRead).apply(numbers.getFirst());
      }
      case "stored" -> {
        return JsonFields.event("stored").put("events", client.storedByAll(load().published()));
      }
      case "bypasses" -> {
        return JsonFields.event("bypasses").put("count", ((KaikuLog) client).bypasses());
      }
      case "heap" -> {
        var memory = ManagementFactory.getMemoryMXBean();
        memory.gc();
        return JsonFields.event("heap").put("bytes", memory.getHeapMemoryUsage().getUsed());
      }
      default ->
          throw new IllegalArgumentException("unknown worker command '" + words.getFirst() + "'");
    }
    return JsonFields.event("done");
  }

  private JsonFields flood(long maxEvents, long maxSeconds) throws InterruptedException {
    long startNanos = System.nanoTime();
    long maxNanos = TimeUnit.SECONDS.toNanos(maxSeconds);
    load().flood(maxEvents, () -> System.nanoTime() - startNanos >= maxNanos);
    return published().put("nanos", System.nanoTime() - startNanos);
  }

  private JsonFields published() {
    return JsonFields.event("published").put("events", load().published());
  }

  private AcknowledgedLoad load() {
    return Objects.requireNonNull(load, "publishing needs a preceding create command");
  }
}
