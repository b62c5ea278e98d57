package io.kaiku.lab.bench.soak;

import io.kaiku.app.cli.Logging;
import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.error.Causes;
import io.kaiku.lab.bench.worker.CircuitCheck;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.Load;
import io.kaiku.lab.faults.Owners;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Participant.Route;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.TopicDefinition;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.management.JMException;
import javax.management.ObjectName;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The workload of a process of {@code kaiku bench soak}. Its name gives its {@link WorkerRole}. */
public final class SoakWorker implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(SoakWorker.class);

  /** The handlers that a consumer or a member of the queue group runs at a time. */
  private static final int CONCURRENCY = 4;

  /** Six of ten items are numbered events. */
  private static final List<Route> MIX =
      Stream.concat(
              Collections.nCopies(6, Traffic.NUMBERED).stream(),
              Stream.of(Traffic.DURABLE, Traffic.DURABLE, Traffic.PLAIN, Traffic.CALL))
          .map(traffic -> new Route(traffic, ""))
          .toList();

  /** With sites, there is an entity call and a timer for so many items of the mix. */
  private static final int ITEMS_PER_OWNED = 10;

  private static final Duration BURST_PERIOD = Duration.ofMillis(250);

  /**
   * A round can take any time on a busy machine. Its traffic ends before the keepers would discard
   * events for a subscriber that is being restarted.
   */
  private static final int MAX_ROUND_SECONDS = 240;

  private final Worker worker;
  private final Setup setup;
  private final StallDetector stalls;
  private final PlantedDefects defects = new PlantedDefects();
  private final Visits visits;
  private final @Nullable Participant participant;
  private final SplittableRandom random;
  private final List<Load> loads = new ArrayList<>();
  private volatile @Nullable Owners owners;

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
    random = new SplittableRandom(setup.randomSeed);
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
      case "resume" -> resume(Integer.parseInt(arguments.getFirst()));
      case "pause" -> {
        Load.stopAll(loads);
        worker.put("open", participant().open());
      }
      case "visit" -> visits.visit(Integer.parseInt(arguments.getFirst()));
      case "keepers" -> worker.put("lagging", await(laggingKeepers()));
      case "declare" -> worker.put("declared", declare(Long.parseLong(arguments.getFirst())));
      case "paths" ->
          worker.put(
              "usesBorderNodes", CircuitCheck.carryAllRemoteTraffic(participant().bus.peer()));
      case "rows" -> worker.put("rows", await(readRows()));
      case "sample" -> sample();
      case "histogram" -> writeHistogram(ownFile(arguments.getFirst() + ".histogram"));
      case "check" -> stalls.check();
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void updateState() {
    Optional.ofNullable(owners).ifPresent(present -> present.report(worker));
  }

  @Override
  public void stop() throws InterruptedException {
    Load.stopAll(loads);
    participant().close();
    stalls.check();
  }

  /** Consumes a named subscription, and completes when that exists. */
  static CompletionStage<?> consume(
      Participant participant, Traffic subscription, boolean isReplicated) {
    var consumer =
        participant.consumer(subscription, subscription.label()).concurrency(CONCURRENCY);
    return (isReplicated ? consumer.origins(Origins.allSites()) : consumer)
        .start(participant.handler(subscription))
        .ready();
  }

  /** Responds to calls, and joins the queue group. Completes when it has a neighbour. */
  static CompletionStage<?> serve(Participant participant) {
    participant.respondAs("");
    participant.joinGroup(Traffic.GROUP, CONCURRENCY);
    return participant.subscribers(1, Traffic.NUMBERED);
  }

  /** Completes when subscribers and services are known. */
  static CompletionStage<?> readyToSend(Participant participant) {
    return participant
        .subscribers(1, Traffic.NUMBERED, Traffic.PLAIN)
        .thenCompose(known -> participant.responders());
  }

  /** Takes up its role, and waits for the peers that the role needs. A publisher begins paused. */
  private void work() {
    boolean hasSites = !setup.borders.isEmpty();
    switch (WorkerRole.of(worker.name)) {
      case SUBSCRIBER -> {
        await(participant().subscribe(Traffic.NUMBERED, Traffic.PLAIN));
        setup.subscriptions.forEach(
            subscription -> await(consume(participant(), subscription, hasSites)));
      }
      case SERVICE -> {
        await(serve(participant()));
        if (hasSites) {
          var unused = owners().own();
        }
      }
      case PUBLISHER -> await(readyToSend(participant()));
      case KEEPER, BORDER, VISITOR -> {}
    }
  }

  private void resume(int round) {
    send(MIX, setup.rate, round);
    if (!setup.borders.isEmpty()) {
      var unused = owners(); // It adds the senders of these routes.
      send(Owners.ENTITIES, setup.rate / ITEMS_PER_OWNED, round);
      send(List.of(new Route(Traffic.TIMER, "")), setup.rate / ITEMS_PER_OWNED, round);
    }
  }

  /** Starts a load that picks a seeded route for each item. */
  private void send(List<Route> routes, double perSecond, int round) {
    SplittableRandom choices = random.split();
    Runnable send =
        () -> {
          var unused = participant().send(routes.get(choices.nextInt(routes.size())), round);
        };
    loads.add(
        new Load(worker, perSecond, BURST_PERIOD, (long) (perSecond * MAX_ROUND_SECONDS), send));
  }

  /** Creates the topic and the tables in all sites, and returns whether the keepers were ready. */
  private boolean declare(long maxBytes) {
    List<TopicDefinition> topics = new ArrayList<>();
    topics.add(
        TopicDefinition.of(Participant.DURABLE_TOPIC)
            .withMaxBytes(maxBytes)
            .withMaxAge(Duration.ofHours(1))
            .withDiscardOldest(true));
    Owners.TABLES.forEach(name -> topics.add(TopicDefinition.table(name).withHomeSite("eu")));
    String[] sites = setup.borders.keySet().toArray(String[]::new);
    try {
      topics.forEach(topic -> await(participant().bus.catalogue().declare(topic.withSites(sites))));
      return true;
    } catch (CompletionException e) {
      LOG.info("the topics are not declared yet: {}", Causes.describe(e));
      return false;
    }
  }

  /** Describes the keepers and the other sites that do not respond or lack events. */
  private CompletionStage<String> laggingKeepers() {
    return participant()
        .durable()
        .status()
        .thenApply(
            status ->
                Stream.concat(
                        status.keepers().stream()
                            .filter(
                                keeper ->
                                    !keeper.problem().isEmpty()
                                        || !keeper.upToDate()
                                        || keeper.behind() + keeper.unavailable() > 0),
                        status.otherSites().stream().filter(site -> site.lag() > 0))
                    .map(String::valueOf)
                    .collect(Collectors.joining(", ")))
        .exceptionally(Causes::describe);
  }

  /** Reads the counts of the entities from its own site's copy of the table, if that responds. */
  private CompletionStage<Map<String, String>> readRows() {
    return owners()
        .state
        .list("", "", Owners.ENTITIES.size())
        .thenApply(rows -> rows.stream().collect(Collectors.toMap(Row::key, Row::value)))
        .exceptionally(
            failure -> {
              LOG.info("the table cannot be read: {}", Causes.describe(failure));
              return Map.of();
            });
  }

  private Owners owners() {
    Owners present = Objects.requireNonNullElseGet(owners, () -> new Owners(participant()));
    owners = present;
    return present;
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
