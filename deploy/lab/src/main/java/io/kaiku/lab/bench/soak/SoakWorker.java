package io.kaiku.lab.bench.soak;

import io.kaiku.app.cli.Logging;
import io.kaiku.harness.HistoryFile;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import javax.management.JMException;
import javax.management.ObjectName;
import org.jspecify.annotations.Nullable;

/** The workload of a process of {@code kaiku bench soak}. Its name gives its {@link WorkerRole}. */
public final class SoakWorker implements Workload {
  /** The name of the durable topic. */
  public static final String DURABLE_TOPIC = Participant.DURABLE_TOPIC;

  /** The name of the topic that must be configured for plain events. */
  public static final String PLAIN_TOPIC = Participant.PLAIN_TOPIC;

  private final Worker worker;
  private final Setup setup;
  private final StallDetector stalls;
  private final PlantedDefects defects = new PlantedDefects();
  private final Visits visits;
  private final @Nullable Participant participant;
  private @Nullable MixedLoad load;

  /**
   * The parameters of a process.
   *
   * @param defective whether it has the {@link PlantedDefects}
   * @param rate the events and calls per second of a publisher
   * @param subscriptions the named subscriptions that it consumes
   * @param borders the addresses of the border nodes of each site; empty in a flat network
   */
  public record Setup(
      BusSetup bus,
      List<Traffic> subscriptions,
      Map<String, List<String>> borders,
      boolean defective,
      double rate,
      long randomSeed) {}

  private SoakWorker(Worker worker, Setup setup) throws IOException {
    this.worker = worker;
    this.setup = setup;
    Logging.initialize();
    var log = new HistoryFile.Writer(worker.historyFile());
    Consumer<HistoryEntry> exact = entry -> log.append(entry.toString());
    Consumer<HistoryEntry> history = setup.defective ? defects.repeatingOnce(exact) : exact;
    stalls =
        new StallDetector(
            worker, () -> history.accept(HistoryEntry.of(worker.name, HistoryEntry.Kind.STALLED)));
    visits = new Visits(setup.bus, setup.borders, history, setup.randomSeed);
    participant =
        WorkerRole.of(worker.name) == WorkerRole.VISITOR
            ? null
            : new Participant(worker.name, setup.bus.start(), history);
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, Setup.class, SoakWorker::new);
  }

  @Override
  public void execute(String command, List<String> arguments)
      throws IOException, InterruptedException, JMException {
    switch (command) {
      case "work" -> work();
      case "resume" -> Objects.requireNonNull(load).resume(Integer.parseInt(arguments.getFirst()));
      case "pause" -> {
        Objects.requireNonNull(load).pause();
        worker.put("open", participant().open());
      }
      case "visit" -> visits.visit(Integer.parseInt(arguments.getFirst()));
      case "keepers" -> worker.put("lagging", await(participant().laggingKeepers()));
      case "declare" ->
          worker.put(
              "declared",
              await(
                  participant()
                      .declare(
                          List.copyOf(setup.borders.keySet()),
                          Long.parseLong(arguments.getFirst()))));
      case "paths" -> worker.put("usesBorderNodes", participant().usesBorderNodes());
      case "sample" -> sample();
      case "histogram" -> writeHistogram(ownFile(arguments.getFirst() + ".histogram"));
      case "check" -> stalls.check();
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void stop() {
    if (load != null) {
      load.pause();
    }
    participant().close();
    stalls.check();
  }

  /** Takes up its role, and waits for the peers that the role needs. A publisher begins paused. */
  private void work() {
    switch (WorkerRole.of(worker.name)) {
      case SUBSCRIBER -> {
        await(participant().subscribe());
        for (Traffic subscription : setup.subscriptions) {
          await(participant().consume(subscription, !setup.borders.isEmpty()));
        }
      }
      case SERVICE -> await(participant().serve());
      case PUBLISHER -> {
        await(participant().readyToSend());
        load = new MixedLoad(worker, participant(), setup.rate, setup.randomSeed);
      }
      case KEEPER, BORDER, VISITOR -> {}
    }
  }

  private void sample() throws IOException {
    if (setup.defective) {
      defects.leak(ownFile("log"));
    }
    Path store = Objects.requireNonNullElse(setup.bus.data(), worker.directory).resolve("events");
    for (Resource resource : Resource.values()) {
      worker.put(resource.label(), resource.measure(store));
    }
  }

  private Path ownFile(String suffix) {
    return worker.directory.resolve(worker.name + "." + suffix);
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
    return Objects.requireNonNull(participant, "the host of the visitors has no bus of its own");
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }
}
