package io.kaiku.lab.bench.durable;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.IntToLongFunction;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A publisher, subscriber or keeper process in a {@link WorkerLoop}. Like {@code BusWorker}, it
 * runs as an application that embeds the library.
 */
public final class DurableWorker {
  private final LogClient client;
  private final TopicSet topics;
  private @Nullable AcknowledgedLoad load;
  private @Nullable FutureTask<List<Long>> pacing;
  private volatile boolean stopsPacing;
  private @Nullable TableLoad tableLoad;
  private @Nullable FutureTask<List<JsonFields>> contention;
  private @Nullable LongFunction<JsonFields> awaitRead;

  private DurableWorker(LogClient client, TopicSet topics) {
    this.topics = topics;
    this.client = client;
  }

  /**
   * Runs a worker. The arguments are the {@link DurableSystem}, whether it syncs, the servers'
   * addresses separated by commas, the directory of the {@link TlsCredentials}, and the two numbers
   * of the {@link TopicSet}. Kaiku also has its settings, and a keeper its key file.
   */
  public static void main(String[] arguments) {
    WorkerLoop.runAndExit(
        () -> {
          var topics = new TopicSet(Integer.parseInt(arguments[4]), Integer.parseInt(arguments[5]));
          var worker = new DurableWorker(connect(List.of(arguments), topics), topics);
          WorkerLoop.serve(JsonFields.event("ready"), worker::execute);
        });
  }

  private static LogClient connect(List<String> arguments, TopicSet topics)
      throws IOException, GeneralSecurityException, InterruptedException {
    List<String> servers = List.of(arguments.get(2).split(","));
    var setup =
        new Setup(
            DurableSystem.valueOf(arguments.get(0)),
            Boolean.parseBoolean(arguments.get(1)),
            servers.size());
    var credentials = new TlsCredentials(Path.of(arguments.get(3)));
    return switch (setup.system()) {
      case KAIKU -> {
        EventBusBuilder builder = EventBus.builder().config(arguments.get(6));
        yield new KaikuLog(
            arguments.size() > 7
                ? builder.keyFile(Path.of(arguments.get(7)))
                : builder.listen(CommandPeer.LOOPBACK).seeds(servers.toArray(String[]::new)),
            topics,
            servers);
      }
      case NATS -> new JetStreamLog(setup, topics, servers, credentials);
      case KAFKA -> new KafkaLog(setup, topics, servers, credentials);
    };
  }

  private JsonFields execute(List<String> words) throws Exception {
    List<String> arguments = words.subList(1, words.size());
    IntToLongFunction number = index -> Long.parseLong(arguments.get(index));
    switch (words.getFirst()) {
      case "found" -> ((KaikuLog) client).found(arguments);
      case "declare" -> ((KaikuLog) client).declare();
      case "create" -> {
        client.createTopics();
        load =
            new AcknowledgedLoad(
                client::publish, topics.count(), Math.toIntExact(number.applyAsLong(0)));
      }
      case "open" -> {
        load().openTopics(number.applyAsLong(0));
        return published();
      }
      case "flood" -> {
        return flood(number.applyAsLong(0), number.applyAsLong(1));
      }
      case "pace" -> {
        stopsPacing = false;
        pacing =
            new FutureTask<>(
                () -> load().pace(Math.toIntExact(number.applyAsLong(0)), () -> stopsPacing));
        Thread.ofPlatform().daemon().start(pacing);
      }
      case "stop" -> {
        stopsPacing = true;
        List<Long> latencies = Objects.requireNonNull(pacing).get();
        return published().put("eachNanos", latencies);
      }
      case "subscribe" -> {
        var readBack = new ReadBack(topics.count(), number.applyAsLong(0));
        awaitRead = readBack::await;
        client.subscribe("reader" + ProcessHandle.current().pid(), readBack);
      }
      case "subscribe-share" ->
          subscribe(Math.toIntExact(number.applyAsLong(0)), Math.toIntExact(number.applyAsLong(1)));
      case "use-keys" -> ((KaikuLog) client).useKeys();
      case "subscribe-by-key" -> {
        var readBack = new KeyedReadBack(number.applyAsLong(1));
        awaitRead = readBack::await;
        ((KaikuLog) client).subscribe("by-key", Math.toIntExact(number.applyAsLong(0)), readBack);
      }
      case "read" -> {
        return Objects.requireNonNull(awaitRead).apply(number.applyAsLong(0));
      }
      case "stored" -> {
        return JsonFields.event("stored").put("events", client.storedByAll(load().published()));
      }
      case "table" -> {
        tableLoad = tableLoad != null ? tableLoad : new TableLoad(client.tables());
        return arguments.isEmpty()
            ? JsonFields.event("done")
            : tableLoad.execute(arguments.getFirst(), index -> number.applyAsLong(index + 1));
      }
      case "contend" -> {
        TableContender contender = ((KaikuLog) client).contender();
        contention = new FutureTask<>(() -> contender.run(number.applyAsLong(0)));
        Thread.ofPlatform().daemon().start(contention);
      }
      case "history" -> {
        return JsonFields.event("history")
            .put("operations", Objects.requireNonNull(contention).get());
      }
      case "counter" -> {
        return JsonFields.event("counter")
            .put("value", ((KaikuLog) client).contender().counter())
            .put("leader", ((KaikuLog) client).tables().leaderOf(TableContender.TABLE));
      }
      case "bypasses" -> {
        return JsonFields.event("bypasses").put("count", ((KaikuLog) client).bypasses());
      }
      case "sent" -> {
        return JsonFields.event("sent").put("bytes", ((KaikuLog) client).bytesSent());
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

  private void subscribe(int share, int shares) {
    var readBack = new ReadBack(topics.count(), 0);
    awaitRead = readBack::await;
    ((KaikuLog) client).subscribeToShare(share, shares, readBack);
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
