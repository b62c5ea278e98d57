package io.kaiku.lab.bench.store;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A publisher, subscriber or keeper in a {@link WorkerLoop}. */
public final class DurableWorker {
  private final LogClient client;
  private final TopicSet topics;
  private @Nullable AcknowledgedLoad load;
  private @Nullable Future<List<Long>> pacing;
  private volatile boolean stopsPacing;
  private @Nullable TableLoad tableLoad;
  private @Nullable Future<List<JsonFields>> contention;
  private @Nullable BiConsumer<Long, JsonFields> awaitRead;

  private DurableWorker(WordReader arguments) throws Exception {
    List<String> servers = List.of(arguments.text().split(","));
    var setup = new Setup(arguments.text(), Boolean.parseBoolean(arguments.text()), servers.size());
    var credentials = new TlsCredentials(Path.of(arguments.text()));
    topics = new TopicSet(arguments.integer(), arguments.integer());
    client =
        switch (setup.system()) {
          case "nats" -> new JetStreamLog(setup, topics, servers, credentials);
          case "kafka" -> new KafkaLog(setup, topics, servers, credentials);
          default -> {
            EventBusBuilder builder = EventBus.builder().config(arguments.text());
            String keyFile = arguments.text();
            yield new KaikuLog(
                keyFile.isEmpty()
                    ? builder.listen(CommandPeer.LOOPBACK).seeds(servers.toArray(String[]::new))
                    : builder.keyFile(Path.of(keyFile)),
                topics,
                servers);
          }
        };
  }

  /**
   * Runs a worker. The arguments are the servers' addresses separated by commas, the system,
   * whether it syncs, the directory of the {@link TlsCredentials}, the two numbers of the {@link
   * TopicSet}, Kaiku's settings, and the key file of a keeper or an empty string.
   */
  public static void serve(WordReader arguments) throws Exception {
    WorkerLoop.serve("", new DurableWorker(arguments)::execute);
  }

  private void execute(String command, WordReader words, JsonFields response) throws Exception {
    switch (command) {
      case "found" -> kaiku().found(words.rest());
      case "declare" -> kaiku().declare();
      case "create" -> {
        client.createTopics();
        load = new AcknowledgedLoad(client::publish, topics.count(), words.integer());
      }
      case "open" -> {
        load().openTopics(words.number());
        response.put("events", load().published());
      }
      case "flood" -> {
        long maxEvents = words.number();
        long maxNanos = TimeUnit.SECONDS.toNanos(words.number());
        long startNanos = System.nanoTime();
        load().flood(maxEvents, () -> System.nanoTime() - startNanos >= maxNanos);
        response.put("nanos", System.nanoTime() - startNanos).put("events", load().published());
      }
      case "pace" -> {
        stopsPacing = false;
        pacing = inBackground(() -> load().pace(words.integer(), () -> stopsPacing));
      }
      case "stop" -> {
        stopsPacing = true;
        response
            .put("eachNanos", Objects.requireNonNull(pacing).get())
            .put("events", load().published());
      }
      case "subscribe" ->
          client.subscribe("reader" + ProcessHandle.current().pid(), readBack(words.number()));
      case "subscribe-share" ->
          kaiku().subscribeToShare(words.integer(), words.integer(), readBack(0));
      case "use-keys" -> kaiku().useKeys();
      case "subscribe-by-key" -> {
        var readBack = new KeyedReadBack(words.number());
        awaitRead = readBack::await;
        kaiku().subscribe("by-key", words.integer(), readBack);
      }
      case "read" -> Objects.requireNonNull(awaitRead).accept(words.number(), response);
      case "stored" -> response.put("events", client.storedByAll(load().published()));
      case "table" -> {
        tableLoad = tableLoad != null ? tableLoad : new TableLoad(client.tables());
        if (words.hasMore()) {
          tableLoad.execute(words.text(), words, response);
        }
      }
      case "contend" -> {
        TableContender contender = kaiku().contender();
        contention = inBackground(() -> contender.run(words.number()));
      }
      case "history" -> response.put("operations", Objects.requireNonNull(contention).get());
      case "counter" ->
          response
              .put("value", kaiku().contender().counter())
              .put("leader", kaiku().tables().leaderOf(TableContender.TABLE));
      case "bypasses" -> response.put("count", kaiku().bypasses());
      case "sent" -> response.put("bytes", kaiku().bytesSent());
      case "heap" -> response.put("bytes", WorkerLoop.liveHeapBytes(1));
      default -> throw WorkerLoop.unknown(command);
    }
  }

  private ReadBack readBack(long timedEvents) {
    var readBack = new ReadBack(topics.count(), timedEvents);
    awaitRead = readBack::await;
    return readBack;
  }

  private static <T> Future<T> inBackground(Callable<T> work) {
    var task = new FutureTask<>(work);
    Thread.ofPlatform().daemon().start(task);
    return task;
  }

  private KaikuLog kaiku() {
    return (KaikuLog) client;
  }

  private AcknowledgedLoad load() {
    return Objects.requireNonNull(load, "publishing needs a preceding create command");
  }
}
