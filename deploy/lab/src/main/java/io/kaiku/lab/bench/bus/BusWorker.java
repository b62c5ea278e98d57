package io.kaiku.lab.bench.bus;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A publisher or subscriber in a {@link WorkerLoop}. */
public final class BusWorker {
  private final BusClient client;
  private final SharedProgress progress;
  private final LoadGenerator.Shape shape;
  private @Nullable LoadGenerator generator;
  private @Nullable EventRecorder recorder;

  private BusWorker(WordReader arguments) throws Exception {
    String system = arguments.text();
    String address = arguments.text();
    var credentials = new TlsCredentials(Path.of(arguments.text()));
    progress = new SharedProgress(Path.of(arguments.text()), arguments.integer());
    shape =
        new LoadGenerator.Shape(
            arguments.integer(),
            EventContent.valueOf(arguments.text()),
            arguments.integer(),
            arguments.integer());
    List<String> topics = BusClient.topicNames(shape.topics());
    client =
        switch (system) {
          case "nats" -> new NatsClient(address, credentials, topics);
          case "pekko" -> new PekkoClient(address, credentials, topics);
          default ->
              new KaikuClient(
                  address, arguments.text(), topics, arguments.text().equals("publisher"));
        };
  }

  /**
   * Runs a worker. The arguments are the system, the address to join or an empty string, the
   * directory of the {@link TlsCredentials}, the file of the {@link SharedProgress}, the number of
   * subscribers, the size, the content, the topics and the streams of the events, the data centre
   * or an empty string, and the role.
   */
  public static void serve(WordReader arguments) throws Exception {
    var worker = new BusWorker(arguments);
    WorkerLoop.serve(worker.client.address(), worker::execute);
    worker.client.close();
  }

  private void execute(String command, WordReader words, JsonFields response) {
    switch (command) {
      case "subscribe" -> {
        recorder =
            new EventRecorder(
                progress, words.integer(), shape.bytes(), shape.streams(), words.integer());
        client.subscribe(recorder);
      }
      case "probe" -> {
        generator = new LoadGenerator(client, progress, shape, words.integer());
        if (!generator.probe()) {
          throw new CommandException(
              ExitCode.FAILED, "a subscriber has received no event in a minute");
        }
      }
      case "flood" -> publish(LoadGenerator::flood, response);
      case "flood-and-wait" -> publish(load -> load.floodAndWait(words.integer()), response);
      case "pace" -> publish(load -> load.pace(words.integer(), words.number()), response);
      case "report" ->
          Objects.requireNonNull(recorder, "report needs a preceding subscribe command")
              .report(words.number(), response);
      default -> throw WorkerLoop.unknown(command);
    }
  }

  /** Publishes, and waits until the subscribers have handled the last event or have stalled. */
  private void publish(Consumer<LoadGenerator> pattern, JsonFields response) {
    LoadGenerator load =
        Objects.requireNonNull(generator, "publishing needs a preceding probe command");
    pattern.accept(load);
    load.drain();
    response
        .put("events", load.published())
        .put("stalled", load.stalled())
        .put("onlyCircuits", client.hasOnlyCircuits())
        .put("nativeSignatures", NativeCrypto.signatures() != null);
  }
}
