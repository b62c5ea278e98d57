package io.kaiku.natlab;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Load;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Participant.Route;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.lab.faults.Workload;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import kamon.Kamon;
import kamon.metric.Instrument;
import kamon.tag.TagSet;

/**
 * The process of a {@link LabCluster}: a {@link Participant} for each of its buses, and the
 * commands that give them work. Unless a command says otherwise, it concerns the first bus.
 *
 * <p>Some commands begin with the name of a part, such as {@code keeper found}. A part is created
 * at its first command, so the process also runs on the newest release, which lacks types that some
 * parts use.
 */
public final class Service implements Workload {
  /** The system property that starts Kamon, without which gauges are not sampled. */
  static final String SAMPLES_GAUGES = "lab.samples-gauges";

  private static final long SECOND_NANOS = 1_000_000_000;

  /** One in this many events has an ID. It is prime, so that these have all keys. */
  private static final int ID_INTERVAL = 61;

  final Worker worker;
  final List<Participant> participants = new ArrayList<>();

  private final HistoryFile.Writer file;
  private final Consumer<HistoryEntry> history;
  private final Map<String, Workload> parts = new ConcurrentHashMap<>();
  private final List<Load> loads = new ArrayList<>();

  /** The highest number of each sender that this process has handled. */
  private final Map<String, Integer> positions = new ConcurrentHashMap<>();

  /** The number of entries of each kind, which the state has under the kind's name. */
  private final Map<Kind, AtomicLong> counts = new EnumMap<>(Kind.class);

  /** The longest time between two acknowledgements. */
  private final AtomicLong pauseMs;

  private final AtomicLong acknowledgedNanos;

  /** How the history is written. */
  enum Recording {
    /** Each entry is written at once. */
    EXACT,
    /** What a bus handles is written with the next report. What it sends survives a SIGKILL. */
    BUFFERED,
    /**
     * The history is a {@link HistoryRing}, in which a participant has the number of its process.
     */
    RING
  }

  record Setup(Recording recording, int eventBytes, List<BusSetup> buses) {
    /** Returns the setup of a process with little traffic. */
    static Setup of(List<BusSetup> buses) {
      return new Setup(Recording.EXACT, 200, buses);
    }
  }

  private Service(Worker worker, Setup setup) throws IOException {
    this.worker = worker;
    file = new HistoryFile.Writer(worker.historyFile());
    history =
        switch (setup.recording) {
          case EXACT -> entry -> file.append(entry.toString());
          case BUFFERED ->
              entry -> {
                file.buffer(entry.toString());
                if (entry.kind() != Kind.HANDLED) {
                  file.flush();
                }
              };
          case RING -> new HistoryRing(worker.historyFile())::append;
        };
    for (Kind kind : Kind.values()) {
      counts.put(kind, worker.counter(kind.name().toLowerCase(Locale.ROOT)));
    }
    pauseMs = worker.counter("pauseMs");
    acknowledgedNanos = worker.counter("acknowledgedNanos");
    String name = setup.recording == Recording.RING ? "" + worker.number : worker.name;
    for (BusSetup bus : setup.buses) {
      participants.add(
          new Participant(participantOf(name, participants.size()), bus.start(), this::record));
      participants.getLast().setEventBytes(setup.eventBytes);
      worker.put("peerId", first().bus.id());
    }
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    if (Boolean.getBoolean(SAMPLES_GAUGES)) {
      Kamon.initWithoutAttaching(
          ConfigFactory.load().withValue("kamon.modules", ConfigFactory.empty().root()));
    }
    Worker.run(arguments, Setup.class, Service::new);
  }

  /** Returns the name of a process's bus in the history. */
  static String participantOf(String process, int bus) {
    return bus == 0 ? process : process + "+" + bus;
  }

  /** Returns the highest event of a participant that a process has handled. */
  static long positionOf(WorkerHandle process, String sender) {
    return process.state().path("positions").path(sender).asLong();
  }

  static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  @Override
  public void execute(String command, List<String> arguments) throws Exception {
    IntUnaryOperator number = index -> Integer.parseInt(arguments.get(index));
    switch (command) {
      case "subscribe" -> await(first().subscribe(Traffic.NUMBERED));
      case "await-subscribers" ->
          await(first().subscribers(number.applyAsInt(0), Traffic.NUMBERED));
      case "consume" -> {
        var unused =
            first()
                .consumer(Traffic.BILLING, arguments.getFirst())
                .start(first().handler(Traffic.BILLING));
      }
      case "consume-sites" -> consumeSites();
      case "omit-keys" -> first().omitKeys();
      case "size" -> participants.forEach(each -> each.setEventBytes(number.applyAsInt(0)));
      case "ids" ->
          first().setIds(Boolean.parseBoolean(arguments.getFirst()) ? Service::idOf : event -> 0);
      case "rate" -> setRate(Traffic.valueOf(arguments.getFirst()), number.applyAsInt(1));
      case "burst" -> {
        for (int i = 0; i < number.applyAsInt(0); i++) {
          var unused = participants.get(i % participants.size()).send(Traffic.DURABLE, 1);
        }
      }
      case "pause" -> pause();
      case "reset-pause" -> pauseMs.set(0);
      case "replay" -> replay();
      case "count" -> count(arguments.getFirst());
      case "tick" -> {
        EventTopic<Bytes> topic = first().bus.topic(arguments.getFirst(), Codec.bytes());
        worker.every(
            500,
            () -> {
              var unused = topic.publish(Bytes.EMPTY).exceptionally(failure -> null);
            });
      }
      case "watch-network" -> worker.every(100, this::readNetwork);
      case "watch-repairs" -> worker.every(100, this::readRepairs);
      default ->
          parts
              .computeIfAbsent(command, this::createPart)
              .execute(arguments.getFirst(), arguments.subList(1, arguments.size()));
    }
  }

  @Override
  public void updateState() {
    // In this order, the file includes the reported positions.
    worker.put("positions", Map.copyOf(positions));
    file.flush();
    worker.put("nanos", System.nanoTime());
    worker.put("clockMs", System.currentTimeMillis());
    worker.put("maxHeap", Runtime.getRuntime().maxMemory());
    worker.put("open", participants.stream().mapToInt(Participant::open).sum());
    worker.put(
        "lastFailure",
        participants.stream().map(Participant::lastFailure).collect(Collectors.joining()));
    parts.values().forEach(Workload::updateState);
  }

  /** Closes the buses directly, so that the events that fail meanwhile count as failed. */
  @Override
  public void stop() throws InterruptedException {
    pause();
    participants.forEach(each -> each.bus.close());
  }

  Participant first() {
    return participants.getFirst();
  }

  /** Runs a task at a rate on a thread of its own, until the next {@link #pause}. */
  void repeat(double perSecond, Runnable task) {
    loads.add(new Load(worker, perSecond, Duration.ofMillis(1), Long.MAX_VALUE, task));
  }

  /** Sends on a route at a rate. A publish may block, which does not delay other routes. */
  void send(Participant sender, Route route, int round, double perSecond) {
    repeat(
        perSecond,
        () -> {
          var unused = sender.send(route, round);
        });
  }

  /** Ends all that is repeated, and returns after the last item has been sent. */
  void pause() throws InterruptedException {
    Load.stopAll(loads);
  }

  /** Fails the test if an operation fails. */
  void watch(CompletionStage<?> operation) {
    var unused =
        operation.whenComplete(
            (result, failure) -> Optional.ofNullable(failure).ifPresent(worker::fail));
  }

  private Workload createPart(String name) {
    return switch (name) {
      case "keeper" -> new KeeperPart(this);
      case "site" -> new SitePart(this);
      case "owner" -> new OwnerPart(this);
      case "flood" -> new FloodPart(this);
      case "timed" -> new TimedPart(this);
      default -> throw new IllegalArgumentException("unknown command " + name);
    };
  }

  private void record(HistoryEntry entry) {
    history.accept(entry);
    if (entry.kind() == Kind.HANDLED) {
      positions.merge(entry.event().sender(), entry.event().number(), Math::max);
    } else if (entry.kind() == Kind.ACKNOWLEDGED || entry.kind() == Kind.DEDUPLICATED) {
      long previousNanos = acknowledgedNanos.getAndSet(entry.nanos());
      if (previousNanos != 0) {
        pauseMs.accumulateAndGet((entry.nanos() - previousNanos) / 1_000_000, Math::max);
      }
    }
    counts.get(entry.kind()).incrementAndGet();
    if (entry.kind() == Kind.DEDUPLICATED) {
      counts.get(Kind.ACKNOWLEDGED).incrementAndGet();
    }
  }

  /** Sets the events a second of all buses together. */
  private void setRate(Traffic traffic, int perSecond) throws InterruptedException {
    pause();
    if (perSecond > 0) {
      participants.forEach(
          each -> send(each, new Route(traffic, ""), 1, (double) perSecond / participants.size()));
    }
  }

  /**
   * Returns an ID or 0. An ID names 50 ms on the clock that all processes share, either now or 10
   * or 20 s ago. It is thus repeated by all publishers, at once and across faults and restarts.
   */
  private static long idOf(LabEvent event) {
    long ageNanos = (event.number() / ID_INTERVAL % 3) * 10L * SECOND_NANOS;
    return event.number() % ID_INTERVAL == 0
        ? (System.nanoTime() - ageNanos) / (SECOND_NANOS / 20)
        : 0;
  }

  /** Starts four subscriptions to the events of all sites, of which only the first is recorded. */
  private void consumeSites() {
    MessageHandler<Bytes> recording = first().handler(Traffic.BILLING);
    consumeSites(
        first(),
        "index",
        message -> {
          String sender = LabEvent.withContent(message.value()).sender();
          if (!sender.startsWith(message.site())) {
            worker.fail(
                new IllegalStateException(
                    "an event of " + sender + " names the site " + message.site()));
          }
          recording.on(message);
        });
    for (int i = 1; i < 4; i++) {
      consumeSites(participants.get(i % participants.size()), "cache-" + i, message -> {});
    }
  }

  /** Starts a subscription to the new events of all sites, and waits until it exists. */
  static void consumeSites(Participant consumer, String name, MessageHandler<Bytes> handler) {
    await(
        consumer
            .durable()
            .consumer(name)
            .origins(Origins.allSites())
            .from(Start.now())
            .start(handler)
            .ready());
  }

  /** Starts a replay. The state counts its events and, in {@code replays}, its end. */
  private void replay() {
    var unused =
        first()
            .replayAll(worker.counter("replayedEvents"))
            .whenComplete(
                (done, failure) -> {
                  // A keeper that is cut off delivers all that it holds, but cannot confirm the
                  // end.
                  if (failure == null || failure.toString().contains("its end is unconfirmed")) {
                    worker.counter("replays").incrementAndGet();
                  } else {
                    System.err.println("the replay has failed: " + failure);
                  }
                });
  }

  /** Has each bus count the unrecorded events of a topic, and reports the lowest count. */
  private void count(String topic) {
    List<AtomicLong> received = new ArrayList<>();
    for (Participant each : participants) {
      var own = new AtomicLong();
      var unused = each.bus.topic(topic, Codec.bytes()).subscribe(event -> own.incrementAndGet());
      received.add(own);
    }
    worker.every(
        100,
        () -> worker.put(topic, received.stream().mapToLong(AtomicLong::get).min().orElseThrow()));
  }

  private void readNetwork() {
    Peer peer = first().bus.peer();
    // The request times out if the process is frozen meanwhile.
    List<String> connected =
        await(peer.peers().exceptionally(failure -> List.of())).stream()
            .filter(RemotePeer::connected)
            .map(remote -> remote.id().toString())
            .toList();
    worker.put("connected", connected.size());
    worker.put("neighbours", connected.toString());
    worker.put("subscribers", first().topic(Traffic.NUMBERED).raw().peers().peers().toString());
    worker.put("relays", peer.reach().relays().size());
    worker.put("relayed", peer.reach().relayed().size());
    worker.put("addresses", peer.addresses().toString());
    worker.put("reached", peer.reach().addresses().values().stream().filter(yes -> yes).count());
    worker.put("mapping", peer.reach().mapped().map(mapped -> mapped.how()).orElse(""));
  }

  /** Reads the metric of repaired events. No reporter runs, so it is never reset. */
  private void readRepairs() {
    TagSet tags =
        TagSet.of("peer", Metrics.peerTag(first().bus.peer().id()))
            .withTag("topic", Participant.NUMBERED_TOPIC)
            .withTag("event", "repaired");
    var counter = Kamon.counter(MetricNames.ORDERING_EVENTS).withTags(tags);
    worker.put("repaired", ((Instrument.Snapshotting<?>) counter).snapshot(false));
  }
}
