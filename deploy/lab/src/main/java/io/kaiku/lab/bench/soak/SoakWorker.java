package io.kaiku.lab.bench.soak;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.harness.HistoryFile;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import javax.management.JMException;
import javax.management.ObjectName;
import org.jspecify.annotations.Nullable;

/**
 * A process of {@code kaiku bench soak}, which executes one command per line of stdin and responds
 * with one line of JSON. It exits when stdin closes.
 */
public final class SoakWorker {
  /** The name of the durable topic. */
  public static final String DURABLE_TOPIC = Participant.DURABLE_TOPIC;

  /** The name of the topic that must be configured without order. */
  public static final String PLAIN_TOPIC = Participant.PLAIN_TOPIC;

  private final String name;
  private final Path directory;
  private final Path data;
  private final String settings;
  private final List<String> seeds;
  private final long seed;
  private final StallDetector stalls;
  private Consumer<HistoryEntry> history;
  private @Nullable Participant participant;
  private @Nullable MixedLoad load;
  private @Nullable Visits visits;
  private @Nullable PlantedDefects defects;

  private SoakWorker(List<String> arguments) throws IOException {
    name = arguments.get(0);
    directory = Path.of(arguments.get(1));
    data = Path.of(arguments.get(2));
    settings = arguments.get(3);
    seeds = List.of(arguments.get(4).split(","));
    seed = Long.parseLong(arguments.get(5));
    var file = new FileOutputStream(directory.resolve(name + ".log").toFile());
    System.setErr(new PrintStream(file, true, StandardCharsets.UTF_8));
    Logging.initialize();
    var log = new HistoryFile.Writer(directory.resolve(HistoryEntry.FILE));
    history = entry -> log.append(entry.toString());
    stalls =
        new StallDetector(
            () -> log.append(HistoryEntry.of(name, HistoryEntry.Kind.STALLED).toString()));
  }

  /**
   * Runs a worker. The arguments are its name, the directory of the run, its data directory, its
   * settings, the seeds of the network separated by commas, and the seed of its random choices.
   */
  public static void main(String[] arguments) {
    try (var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      // Before any further class is loaded, so that the workers start in parallel.
      System.out.println("{\"event\":\"ready\"}");
      var worker = new SoakWorker(List.of(arguments));
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        JsonFields response = worker.execute(line.split(" "));
        worker.stalls.check();
        System.out.println(response.json());
      }
    } catch (Exception e) {
      abort(e);
    }
    System.exit(ExitCode.OK);
  }

  /** Reports a failure, and exits. */
  static void abort(Exception failure) {
    failure.printStackTrace();
    System.out.println(JsonFields.event("error").put("message", failure.toString()).json());
    System.exit(ExitCode.FAILED);
  }

  private JsonFields execute(String[] words) throws IOException, InterruptedException, JMException {
    var response = JsonFields.event("done");
    switch (words[0]) {
      case "plant" -> {
        defects = new PlantedDefects();
        history = defects.repeatingOnce(history);
      }
      case "start" -> start(words[1], words[2]);
      case "subscribe" -> await(participant().subscribe());
      case "consume" -> await(participant().consume(Traffic.valueOf(words[1])));
      case "serve" -> await(participant().serve());
      case "load" -> {
        await(participant().readyToSend());
        load = new MixedLoad(participant(), Double.parseDouble(words[1]), seed);
      }
      case "resume" -> Objects.requireNonNull(load).resume(Integer.parseInt(words[1]));
      case "pause" -> {
        Objects.requireNonNull(load).pause();
        response.put("open", participant().open());
      }
      case "visit" -> Objects.requireNonNull(visits).visit(Integer.parseInt(words[1]));
      case "keepers" -> response.put("inSync", await(participant().areKeepersInSync()));
      case "sample" -> sample(response);
      case "histogram" -> writeHistogram(directory.resolve(name + "." + words[1] + ".histogram"));
      case "check" -> {} // Every response follows a check for stalls.
      case "close" -> {
        if (load != null) {
          load.pause();
        }
        participant().close();
      }
      default -> throw new IllegalArgumentException("unknown worker command '" + words[0] + "'");
    }
    return response;
  }

  private void start(String dataCentre, String address) {
    if (WorkerRole.of(name) == WorkerRole.VISITOR) {
      visits = new Visits(() -> builder(address), history, seed);
    } else {
      EventBus bus = builder(address).dataCentre(dataCentre).dataFolder(data).startBlocking();
      participant = new Participant(name, bus, history);
    }
  }

  private EventBusBuilder builder(String address) {
    return EventBus.builder().listen(address).seeds(seeds.toArray(String[]::new)).config(settings);
  }

  private void sample(JsonFields response) throws IOException {
    if (defects != null) {
      defects.leak(directory.resolve(name + ".log"));
    }
    for (Resource resource : Resource.values()) {
      response.put(resource.label(), resource.measure(data.resolve("events")));
    }
  }

  /** Writes the live objects by class. Two such files show what a growing heap consists of. */
  private static void writeHistogram(Path file) throws IOException, JMException {
    Object histogram =
        ManagementFactory.getPlatformMBeanServer()
            .invoke(
                new ObjectName("com.sun.management:type=DiagnosticCommand"),
                "gcClassHistogram",
                new Object[] {new String[0]},
                new String[] {String[].class.getName()});
    Files.writeString(file, histogram.toString());
  }

  private Participant participant() {
    return Objects.requireNonNull(participant, "the command needs a preceding start");
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }
}
