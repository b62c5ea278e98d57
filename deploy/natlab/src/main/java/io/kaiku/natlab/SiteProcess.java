package io.kaiku.natlab;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.border.core.BorderStatus;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.access.PeerAccess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The services and keepers of one site of {@link SitesCase}, each with a bus of its own. It also
 * runs on release 1.1.0, where it must not get the commands {@code found}, {@code term} and {@code
 * borders}, which use internal types.
 *
 * <p>The arguments are the site, the history, the seeds, and the settings of each bus: first those
 * of two services, and then those of any keepers. It executes its commands one at a time, and
 * counts the completed ones in the field {@code commands} of its state.
 */
public final class SiteProcess {
  static final int SERVICES = 2;
  static final int BULK_EVENTS = 150;
  static final int BULK_BYTES = 32 << 10;
  static final int TRANSFER_BYTES = 2 << 20;

  private static final int TRANSFER_CALLS = 32;

  /** A higher rate overloads two cores if there are four sites. */
  private static final long BULK_INTERVAL_MS = 40;

  private final String site;
  private final HistoryFile.Writer history;
  private final List<EventBus> buses = new ArrayList<>();
  private final List<AtomicLong> bulkCounts = new ArrayList<>();
  private final Map<String, Object> state = new ConcurrentHashMap<>();
  private final AtomicLong commands = new AtomicLong();
  private final AtomicLong flooded = new AtomicLong();
  private @Nullable SiteTraffic traffic;
  private SiteTraffic.@Nullable Round round;
  private volatile boolean isFlooding;

  private SiteProcess(String site, Path history, String[] seeds, List<String> settings)
      throws IOException {
    this.site = site;
    this.history = new HistoryFile.Writer(history);
    for (String each : settings) {
      EventBus bus = EventBus.builder().dataCentre(site).seeds(seeds).config(each).startBlocking();
      var count = new AtomicLong();
      var unused = bus.topic("bulk", Codec.bytes()).subscribe(event -> count.incrementAndGet());
      buses.add(bus);
      bulkCounts.add(count);
    }
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) throws IOException {
    var process =
        new SiteProcess(
            arguments[0],
            Path.of(arguments[1]),
            arguments[2].split(","),
            List.of(arguments).subList(3, arguments.length));
    Lab.emit(
        "ready",
        Map.of("pid", ProcessHandle.current().pid(), "peerId", process.buses.getFirst().id()));
    Lab.emitStates(process::state);
    Lab.handleCommands(process::onCommand);
  }

  private void onCommand(String[] words) {
    try {
      switch (words[0]) {
        case "found" -> found();
        case "term" -> readTerm();
        case "borders" -> readBorders();
        case "receive" -> traffic = new SiteTraffic(site, buses.subList(0, SERVICES), history);
        case "start" -> start(words);
        case "end" -> Objects.requireNonNull(round).end();
        case "bulk" -> publishBulk();
        case "transfer" -> transfer(words[1]);
        case "receive-flood" -> receiveFlood();
        case "flood" -> startFlood();
        case "end-flood" -> isFlooding = false;
        default -> throw new IllegalArgumentException("unknown command");
      }
    } catch (RuntimeException | MalformedException e) {
      state.putIfAbsent("failure", words[0] + ": " + e);
    }
    commands.incrementAndGet();
  }

  /** Founds the keeper group, and has it led from this site. */
  private void found() {
    var plan = new GroupPlan(catalogue().listedKeepers(), site);
    catalogue().found(buses.getLast().peer().id(), plan, text -> state.put("group", text)).join();
  }

  private void readTerm() {
    Leadership leader = catalogue().status(buses.getLast().peer().id()).join().leader();
    state.put("term", leader == null ? 0 : leader.term());
  }

  private CatalogueClient catalogue() {
    return PeerAccess.durableOf(buses.getLast().peer()).module().catalogue();
  }

  /** Reports the fewest border nodes and other sites that any bus reaches. */
  private void readBorders() {
    long links = Long.MAX_VALUE;
    int paths = Integer.MAX_VALUE;
    for (EventBus bus : buses) {
      BorderStatus status = PeerAccess.runtimeOf(bus.peer()).protocols().nat().borderStatus();
      links = Math.min(links, status.links().stream().filter(BorderStatus.Link::isUp).count());
      paths = Math.min(paths, status.paths().size());
    }
    state.put("borders", links);
    state.put("paths", paths);
  }

  /** Executes {@code start ROUND RATE [SITE PEER]…}. */
  private void start(String[] words) throws MalformedException {
    Map<String, PeerId> others = new HashMap<>();
    for (int i = 3; i < words.length; i += 2) {
      others.put(words[i], PeerId.parse(words[i + 1]));
    }
    round =
        Objects.requireNonNull(traffic)
        .new Round(Integer.parseInt(words[1]), Integer.parseInt(words[2]), others);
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
    var unused =
        buses
            .getFirst()
            .topic("flood", Codec.bytes())
            .subscribe(
                event -> {
                  long number = event.value().beLong(0);
                  long expected = flooded.getAndIncrement();
                  if (number != expected) {
                    state.putIfAbsent(
                        "failure", "the flood has event " + number + " instead of " + expected);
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
              state.put("floodTotal", number);
            });
  }

  private void watch(CompletionStage<?> publish) {
    var unused =
        publish.whenComplete(
            (result, failure) -> {
              if (failure != null) {
                state.putIfAbsent("failure", "publish: " + failure);
              }
            });
  }

  private static byte[] noise(SplittableRandom random, int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return bytes;
  }

  private Map<String, ?> state() {
    // In this order, the state has the results of the commands that it counts.
    long completed = commands.get();
    Map<String, Object> fields = new HashMap<>(state);
    fields.put("commands", completed);
    fields.put("flooded", flooded.get());
    fields.put("bulk", bulkCounts.stream().mapToLong(AtomicLong::get).min().orElseThrow());
    return fields;
  }
}
