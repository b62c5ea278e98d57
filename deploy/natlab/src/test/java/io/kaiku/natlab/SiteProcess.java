package io.kaiku.natlab;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.GroupReport;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The services and keepers of one site of {@link SitesCase}, each with a bus of its own. It also
 * runs on the newest release, where it must not get the commands {@code keepers}, {@code found},
 * {@code term} and {@code borders}, which use internal types.
 */
public final class SiteProcess implements Workload {
  static final int SERVICES = 2;
  static final int BULK_EVENTS = 150;
  static final int BULK_BYTES = 32 << 10;
  static final int TRANSFER_BYTES = 2 << 20;

  private static final int TRANSFER_CALLS = 32;

  /** A higher rate overloads two cores if there are four sites. */
  private static final long BULK_INTERVAL_MS = 40;

  private final Worker worker;
  private final String site;
  private final HistoryFile.Writer history;
  private final List<EventBus> buses = new ArrayList<>();
  private final List<AtomicLong> bulkCounts = new ArrayList<>();

  private @Nullable SiteTraffic traffic;
  private SiteTraffic.@Nullable Round round;
  private volatile boolean isFlooding;

  /** The buses of a site: first those of two services, and then those of any keepers. */
  record Setup(String site, List<BusSetup> buses) {}

  private SiteProcess(Worker worker, Setup setup) throws IOException {
    this.worker = worker;
    site = setup.site;
    history = new HistoryFile.Writer(worker.historyFile());
    for (BusSetup each : setup.buses) {
      EventBus bus = each.start();
      var count = new AtomicLong();
      var unused = bus.topic("bulk", Codec.bytes()).subscribe(event -> count.incrementAndGet());
      buses.add(bus);
      bulkCounts.add(count);
    }
    worker.put("peerId", buses.getFirst().id());
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, Setup.class, SiteProcess::new);
  }

  @Override
  public void execute(String command, List<String> arguments) throws MalformedException {
    switch (command) {
      case "keepers" -> worker.put("keepers", catalogue().groups().join().size());
      case "found" -> found(arguments);
      case "term" -> readTerm();
      case "borders" -> readBorders();
      case "receive" -> traffic = new SiteTraffic(site, buses.subList(0, SERVICES), history);
      case "start" -> start(arguments);
      case "end" -> Objects.requireNonNull(round).end();
      case "bulk" -> publishBulk();
      case "transfer" -> transfer(arguments.get(0));
      case "receive-flood" -> receiveFlood();
      case "flood" -> startFlood();
      case "end-flood" -> isFlooding = false;
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void updateState() {
    worker.put("bulk", bulkCounts.stream().mapToLong(AtomicLong::get).min().orElseThrow());
  }

  /**
   * Founds the group of the keepers in some sites, or else of those in the settings, and has it led
   * from this site.
   */
  private void found(List<String> sites) {
    Peer keeper = buses.getLast().peer();
    Consumer<String> progress = text -> worker.put("group", text);
    if (sites.isEmpty()) {
      catalogue()
          .found(keeper.id(), new GroupPlan(catalogue().listedKeepers(), site), progress)
          .join();
    } else {
      PeerId founder =
          new KeeperGroups(keeper)
              .found(sites, site).members().stream()
                  .map(GroupReport.Member::id)
                  .sorted()
                  .findFirst()
                  .orElseThrow();
      catalogue().changePlan(founder, plan -> plan, progress).join();
    }
  }

  private void readTerm() {
    Leadership leader = catalogue().status(buses.getLast().peer().id()).join().leader();
    worker.put("term", leader == null ? 0 : leader.term());
  }

  private CatalogueClient catalogue() {
    return buses.getLast().peer().runtime().durableModule().catalogue();
  }

  /** Reports the fewest border nodes and other sites that any bus reaches. */
  private void readBorders() {
    long links = Long.MAX_VALUE;
    int paths = Integer.MAX_VALUE;
    for (EventBus bus : buses) {
      BorderStatus status = bus.peer().runtime().borderStatus();
      links = Math.min(links, status.links().stream().filter(BorderStatus.Link::isUp).count());
      paths = Math.min(paths, status.paths().size());
    }
    worker.put("borders", links);
    worker.put("paths", paths);
  }

  /** Executes {@code start ROUND RATE [SITE PEER]…}. */
  private void start(List<String> arguments) throws MalformedException {
    Map<String, PeerId> others = new HashMap<>();
    for (int i = 2; i < arguments.size(); i += 2) {
      others.put(arguments.get(i), PeerId.parse(arguments.get(i + 1)));
    }
    round =
        Objects.requireNonNull(traffic)
        .new Round(Integer.parseInt(arguments.get(0)), Integer.parseInt(arguments.get(1)), others);
  }

  /** Publishes incompressible events. */
  private void publishBulk() {
    var topic = buses.getFirst().topic("bulk", Codec.bytes());
    var random = new SplittableRandom();
    try (var timer = Executors.newSingleThreadScheduledExecutor()) {
      for (int i = 0; i < BULK_EVENTS; i++) {
        Runnable publish = () -> watch(topic.publish(Bytes.wrap(noise(random, BULK_BYTES))));
        var unused = timer.schedule(publish, BULK_INTERVAL_MS * i, TimeUnit.MILLISECONDS);
      }
    }
  }

  /** Has another site echo large requests of both services. */
  private void transfer(String to) {
    byte[] noise = noise(new SplittableRandom(), TRANSFER_BYTES / TRANSFER_CALLS * 3 / 4);
    List<CompletableFuture<String>> responses = new ArrayList<>();
    for (int i = 0; i < TRANSFER_CALLS; i++) {
      responses.add(
          buses
              .get(i % SERVICES)
              .requests(SiteTraffic.ECHO + to, Codec.utf8(), Codec.utf8())
              .request(Base64.getEncoder().encodeToString(noise), SiteTraffic.CALL_TIMEOUT)
              .toCompletableFuture());
    }
    responses.forEach(CompletableFuture::join);
  }

  private void receiveFlood() {
    AtomicLong flooded = worker.counter("flooded");
    var unused =
        buses
            .getFirst()
            .topic("flood", Codec.bytes())
            .subscribe(
                event -> {
                  long number = event.value().beLong(0);
                  long expected = flooded.getAndIncrement();
                  if (number != expected) {
                    worker.fail(
                        new IllegalStateException(
                            "the flood has event " + number + " instead of " + expected));
                  }
                });
  }

  /** Publishes incompressible events as fast as it may, and reports their number at the end. */
  private void startFlood() {
    var topic = buses.getFirst().topic("flood", Codec.bytes());
    topic.ready(1, Duration.ofMinutes(1)).toCompletableFuture().join();
    isFlooding = true;
    Thread.ofPlatform()
        .start(
            () -> {
              // Larger than a batch, so that compression finds no repetition.
              Bytes noise = Bytes.wrap(noise(new SplittableRandom(), 1 << 20));
              long number = 0;
              for (; isFlooding; number++) {
                int at = (int) (number * FloodPublisher.EVENT_BYTES % (noise.size() / 2));
                byte[] payload = noise.slice(at, at + FloodPublisher.EVENT_BYTES).toArray();
                ByteBuffer.wrap(payload).putLong(number);
                watch(topic.publish(Bytes.wrap(payload)));
              }
              worker.put("floodTotal", number);
            });
  }

  private void watch(CompletionStage<?> publish) {
    var unused =
        publish.whenComplete(
            (result, failure) -> {
              if (failure != null) {
                worker.fail(failure);
              }
            });
  }

  private static byte[] noise(SplittableRandom random, int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return bytes;
  }
}
