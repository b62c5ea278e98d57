package io.kaiku.lab.bench.bus;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A publisher or subscriber process in a {@link WorkerLoop}.
 *
 * <p>It has its own {@code main} method, so that it runs like an application that embeds the
 * library, without the settings of the command line.
 */
public final class BusWorker {
  private final BusClient client;
  private final SharedProgress progress;
  private final LoadGenerator.Shape shape;
  private @Nullable LoadGenerator generator;
  private @Nullable EventRecorder recorder;

  private BusWorker(BusClient client, SharedProgress progress, LoadGenerator.Shape shape) {
    this.shape = shape;
    this.client = client;
    this.progress = progress;
  }

  /**
   * Runs a worker. The arguments are the {@link BusSystem}, the address to join or an empty string,
   * the directory of the {@link TlsCredentials}, the file of the {@link SharedProgress}, the number
   * of subscribers, the size, the content, the topics and the streams of the events, the data
   * centre or an empty string, and the role.
   */
  public static void main(String[] arguments) {
    WorkerLoop.runAndExit(() -> serve(arguments));
  }

  private static void serve(String[] arguments) throws Exception {
    var progress = new SharedProgress(Path.of(arguments[3]), Integer.parseInt(arguments[4]));
    var credentials = new TlsCredentials(Path.of(arguments[2]));
    var shape =
        new LoadGenerator.Shape(
            Integer.parseInt(arguments[5]),
            EventContent.valueOf(arguments[6]),
            Integer.parseInt(arguments[7]),
            Integer.parseInt(arguments[8]));
    List<String> topics = BusClient.topicNames(shape.topics());
    BusClient client =
        connect(
            BusSystem.valueOf(arguments[0]),
            arguments[1],
            arguments[9],
            arguments[10].equals("publisher"),
            credentials,
            topics);
    WorkerLoop.serve(
        JsonFields.event("ready").put("address", client.address()),
        new BusWorker(client, progress, shape)::execute);
    client.close();
  }

  private static BusClient connect(
      BusSystem system,
      String address,
      String dataCentre,
      boolean isPublisher,
      TlsCredentials credentials,
      List<String> topics)
      throws IOException, GeneralSecurityException, InterruptedException {
    return switch (system) {
      case KAIKU -> new KaikuClient(address, dataCentre, topics, isPublisher);
      case NATS -> new NatsClient(address, credentials, topics);
      case ZENOH -> throw new IllegalArgumentException("Zenoh has a worker of its own");
      case PEKKO -> new PekkoClient(address, credentials, topics);
    };
  }

  private JsonFields execute(List<String> words) {
    List<Long> numbers = words.stream().skip(1).map(Long::valueOf).toList();
    return switch (words.getFirst()) {
      case "subscribe" -> subscribe(numbers.get(0).intValue(), numbers.get(1).intValue());
      case "probe" -> probe(numbers.getFirst().intValue());
      case "flood" -> {
        generator().flood();
        yield drain();
      }
      case "flood-and-wait" -> {
        generator().floodAndWait(numbers.getFirst().intValue());
        yield drain();
      }
      case "pace" -> {
        generator().pace(numbers.get(0).intValue(), numbers.get(1));
        yield drain();
      }
      case "report" ->
          Objects.requireNonNull(recorder, "report needs a preceding subscribe command")
              .report(numbers.getFirst());
      default ->
          throw new IllegalArgumentException("unknown worker command '" + words.getFirst() + "'");
    };
  }

  private JsonFields subscribe(int index, int timedEvents) {
    recorder = new EventRecorder(progress, index, shape.bytes(), shape.streams(), timedEvents);
    client.subscribe(recorder);
    return JsonFields.event("subscribed");
  }

  private JsonFields probe(int window) {
    generator = new LoadGenerator(client, progress, shape, window);
    if (!generator.probe()) {
      throw new CommandException(ExitCode.FAILED, "a subscriber has received no event in a minute");
    }
    return JsonFields.event("probed");
  }

  private JsonFields drain() {
    generator().drain();
    return JsonFields.event("published")
        .put("events", generator().published())
        .put("stalled", generator().stalled())
        .put("onlyCircuits", client.hasOnlyCircuits())
        .put("nativeSignatures", NativeCrypto.signatures() != null);
  }

  private LoadGenerator generator() {
    return Objects.requireNonNull(generator, "publishing needs a preceding probe command");
  }
}
