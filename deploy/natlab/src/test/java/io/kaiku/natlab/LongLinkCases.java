package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.natlab.HostLayout.Host;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Cases that flood the bus between data centres. They report rates and latencies, and fail if an
 * event is lost or out of order, a publish or call fails, or a process runs out of heap.
 */
abstract class LongLinkCases extends FaultCase {
  private static final String PUBLISHER = "publisher";
  private static final String SUBSCRIBER = "subscriber";
  private static final Host SENDER = new Host("publisher", "eu", "host1", "10.1.0.2");
  private static final Host RECEIVER = new Host("subscriber", "us", "host2", "10.2.0.2");
  private static final int ROUND_TRIP_MS = 80;
  private static final int BORDER_PORT = 4002;
  private static final String LARGE_HEAP = "-Xmx1g";

  @Option(
      names = "--seconds",
      description = "The length of each measurement (default: ${DEFAULT-VALUE}).")
  int seconds = 20;

  @Option(
      names = "--warm-up",
      paramLabel = "SECONDS",
      description = "The time before each measurement (default: ${DEFAULT-VALUE}).")
  int warmUpSeconds = 10;

  @Option(
      names = "--congestion-control",
      paramLabel = "NAME",
      description = "TCP's algorithm, such as cubic or bbr (default: ${DEFAULT-VALUE}).")
  String congestionControl = "cubic";

  LabCluster<String> cluster;

  @Override
  public final Integer call() throws IOException {
    requireOption(seconds > 0 && warmUpSeconds > 0, "--seconds and --warm-up must be positive");
    return runOnce(
        created -> {
          cluster = created;
          run();
        });
  }

  abstract void run();

  /** Compares one flooded topic with plain TCP. */
  @Command(
      name = "long-link",
      description = "Compares a flooded topic with plain TCP over 80 ms, with and without loss.")
  static final class Throughput extends LongLinkCases {
    private static final int PACKETS_PER_LOSS = 1_000;

    @Option(names = "--border", description = "Connect the sites through two border nodes.")
    private boolean hasBorders;

    private record Rates(double lossless, double lossy) {}

    @Override
    void run() {
      createSites(2);
      // A faster link would measure the lab's forwarding and Linux's limit on send buffers.
      limitRate("router1", 200, ROUND_TRIP_MS);
      Service.Setup noBus = Service.Setup.of(List.of());
      cluster.start("tcp-sender", SENDER.namespace(), Lab.SMALL_JVM, noBus);
      cluster.execute("tcp-sender", "flood send-tcp");
      cluster.start(
          "tcp-receiver",
          RECEIVER.namespace(),
          Lab.SMALL_JVM,
          noBus,
          "flood receive-tcp " + SENDER.address());
      Rates tcp = measure("tcp-receiver");
      // The sender would fail at the end of its connection, so it is ended first.
      cluster.kill(List.of("tcp-sender", "tcp-receiver"));
      if (hasBorders) {
        String near = startBorder(SENDER, List.of());
        String far = startBorder(RECEIVER, List.of("--seed=" + near));
        startPublisher(List.of(LARGE_HEAP), 1, 1, near);
        subscribe(
            SUBSCRIBER, RECEIVER.namespace(), LARGE_HEAP, far, 1, List.of(RECEIVER.dataCentre()));
      } else {
        startFlood(List.of(LARGE_HEAP), 1, 1);
      }
      Rates bus = measure(SUBSCRIBER);
      if (hasBorders) {
        Lab.step("a dedicated socket joins the border nodes", LongLinkCases::requireTwoSockets);
      }
      compare("no loss", bus.lossless(), tcp.lossless());
      compare("0.1 % loss", bus.lossy(), tcp.lossy());
      finish();
    }

    /** Takes a new connection through both phases, because TCP's rate depends on its history. */
    private Rates measure(String receiver) {
      megabits(receiver, warmUpSeconds);
      double lossless = megabits(receiver, seconds);
      try (var filter = PacketFilter.periodicLoss(RECEIVER, PACKETS_PER_LOSS)) {
        megabits(receiver, warmUpSeconds);
        double lossy = megabits(receiver, seconds);
        Lab.require(filter.matchedShare() > 0, "no packet was dropped");
        return new Rates(lossless, lossy);
      }
    }

    private static void compare(String link, double bus, double tcp) {
      System.out.printf(
          Locale.ROOT,
          "%-10s  bus %6.1f Mbit/s  plain TCP %6.1f Mbit/s  ratio %.2f%n",
          link,
          bus,
          tcp,
          bus / tcp);
    }
  }

  /** Measures how much a flooded topic delays other traffic. */
  @Command(
      name = "shared-link",
      description = "Measures events and calls while another topic fills 100 Mbit/s over 80 ms.")
  static final class Sharing extends LongLinkCases {
    @Override
    void run() {
      createSites(2);
      limitRate("router1", 100, ROUND_TRIP_MS);
      startFlood(List.of(LARGE_HEAP), 1, 1);
      megabits(SUBSCRIBER, 1);
      int probes = (warmUpSeconds + seconds) * FloodPart.PROBES_PER_SECOND;
      cluster.execute(PUBLISHER, "flood probe " + probes);
      megabits(SUBSCRIBER, warmUpSeconds);
      System.out.printf(
          Locale.ROOT, "the flood delivers %.1f Mbit/s%n", megabits(SUBSCRIBER, seconds));
      printLatencies("events, one way", SUBSCRIBER, probes);
      printLatencies("calls, both ways", PUBLISHER, probes);
      finish();
    }

    private void printLatencies(String kind, String process, int probes) {
      cluster.awaitField(List.of(process), "probes", probes);
      JsonNode nanos =
          cluster
              .execute(process, "flood latencies " + warmUpSeconds * FloodPart.PROBES_PER_SECOND)
              .path("latencies");
      System.out.println(
          Stream.of("p50", "p90", "p99", "max")
              .map(rank -> rank + " " + nanos.required(rank).asLong() / 1_000_000 + " ms")
              .collect(Collectors.joining("  ", kind + ": ", "")));
    }
  }

  /** Freezes ten neighbours of a publisher with a small heap, once their windows have grown. */
  @Command(
      name = "stalled-links",
      description = "A publisher with a 256 MiB heap serves one subscriber while ten others stall.")
  static final class StalledNeighbours extends LongLinkCases {
    private static final int NEIGHBOURS = 10;
    private static final int TOPICS = 4;

    /** More than a single link can borrow, out of the 32 MiB for all windows of this heap. */
    private static final long GROWN_BYTES = 17 << 20;

    @Override
    void run() {
      createSites(3);
      // A longer path and larger packets let a small machine fill eleven large windows.
      Lab.sh(
          """
          "$LAB" delay 200
          ip link set wire mtu 9000
          for n in 1 2 3; do
            ip link set site$n mtu 9000
            for device in wan host$n lan; do ip -n router$n link set $device mtu 9000; done
            ip -n host$n link set eth0 mtu 9000
          done
          """);
      String seed =
          startFlood(
              List.of("-Xmx256m", "-D" + Service.SAMPLES_GAUGES + "=true"), TOPICS, NEIGHBOURS + 1);
      WorkerHandle publisher = cluster.on(PUBLISHER);
      publisher.send("flood watch-memory");
      List<String> labels = IntStream.range(0, NEIGHBOURS).mapToObj(i -> "dc" + i).toList();
      subscribe("neighbours", "host3", "-Xmx3g", seed, TOPICS, labels);
      megabits(SUBSCRIBER, warmUpSeconds);
      cluster.await("the windows have grown", () -> publisher.get("heldBytes") >= GROWN_BYTES);
      long heldBytes = publisher.get("heldBytes");
      cluster.signal("STOP", List.of("neighbours"));
      double sum = 0;
      for (int second = 0; second < seconds; second++) {
        publisher.send("flood collect");
        sum += megabits(SUBSCRIBER, 1);
      }
      finish();
      System.out.printf(
          Locale.ROOT,
          "the links held %d MiB when they stalled; then the live heap was at most %d of 256 MiB,"
              + " and the healthy subscriber received %.1f Mbit/s%n",
          heldBytes >> 20,
          publisher.get("maxLiveBytes") >> 20,
          sum / seconds);
    }
  }

  /** Floods new connections, which TCP's slow start limits for several seconds. */
  @Command(
      name = "slow-start",
      description = "A flood has no gap on a new link of 400 ms, alone or beside a near one.")
  static final class SlowStart extends LongLinkCases {
    @Override
    void run() {
      createSites(2);
      Lab.sh("\"$LAB\" delay 200");
      String seed = startFlood(List.of("-Xmx256m"), 1, 1);
      Lab.step("the only subscriber has no gap", () -> megabits(SUBSCRIBER, seconds));
      for (Host host : List.of(SENDER, RECEIVER)) {
        List<String> sites = List.of(host.dataCentre());
        String added = "added-" + host.dataCentre();
        subscribe(added, host.namespace(), LARGE_HEAP, seed, 1, sites);
        Lab.step("a further one in " + sites + " has no gap", () -> megabits(added, seconds));
      }
      finish();
    }
  }

  /** Starts the publisher and the subscriber that must receive all events. Returns their seed. */
  final String startFlood(List<String> options, int topics, int subscribers) {
    startPublisher(options, topics, subscribers);
    String seed =
        "/ip4/" + SENDER.address() + "/tcp/4001/p2p/" + cluster.on(PUBLISHER).text("peerId");
    subscribe(
        SUBSCRIBER, RECEIVER.namespace(), LARGE_HEAP, seed, topics, List.of(RECEIVER.dataCentre()));
    return seed;
  }

  final void startPublisher(List<String> options, int topics, int subscribers, String... seeds) {
    var bus = new BusSetup(SENDER.dataCentre(), "0.0.0.0:4001", List.of(seeds), null, "");
    cluster.start(
        PUBLISHER, SENDER.namespace(), exitingWithoutHeap(options), Service.Setup.of(List.of(bus)));
    cluster.execute(PUBLISHER, "flood start " + topics + " " + subscribers);
  }

  /** Starts a process with a subscribing bus for each of some data centres. */
  final void subscribe(
      String name,
      String namespace,
      String heap,
      String seed,
      int topics,
      List<String> dataCentres) {
    List<BusSetup> buses =
        dataCentres.stream()
            .map(place -> new BusSetup(place, "", List.of(seed), null, ""))
            .toList();
    cluster.start(
        name,
        namespace,
        exitingWithoutHeap(List.of(heap)),
        Service.Setup.of(buses),
        "flood serve-probes",
        "flood receive " + topics + " " + buses.size());
  }

  private static String startBorder(Host host, List<String> seeds) {
    String address = "/ip4/" + host.address() + "/tcp/" + BORDER_PORT;
    List<String> command =
        Lab.javaCommand(
            host.namespace(), exitingWithoutHeap(List.of(LARGE_HEAP)), io.kaiku.app.Main.class);
    command.addAll(List.of("node", "--border", "--json", "--data-centre=" + host.dataCentre()));
    command.addAll(List.of("--listen=" + address, "--announce=" + address));
    command.addAll(seeds);
    return address + "/p2p/" + PeerProcess.start("border", command).peerId();
  }

  private static List<String> exitingWithoutHeap(List<String> options) {
    return Stream.concat(options.stream(), Stream.of("-XX:+ExitOnOutOfMemoryError")).toList();
  }

  /** Ends the flood, and waits for all of its events. */
  final void finish() {
    cluster.execute(PUBLISHER, "flood end");
    cluster.await("the flood has ended", () -> cluster.on(PUBLISHER).get("total") > 0);
    long total = cluster.on(PUBLISHER).get("total");
    Lab.step(
        "all " + total + " events have arrived in order",
        () -> cluster.awaitField(List.of(SUBSCRIBER), "received", total));
  }

  /**
   * Fails unless the sites are connected by the link of their border nodes and a further socket.
   */
  private static void requireTwoSockets() {
    String sockets =
        "ip netns exec "
            + SENDER.namespace()
            + " ss -Htn state established dst "
            + RECEIVER.address();
    Lab.sh("[ $(" + sockets + " | grep -c :" + BORDER_PORT + ") -ge 2 ]");
  }

  final void createSites(int count) {

    for (int site = 1; site <= count; site++) {
      String route = "default via 10." + site + ".0.1 congctl " + congestionControl;
      Lab.sh("ip -n " + Lab.site(site, "private") + " route change " + route);
    }
    System.out.println("TCP's congestion control is " + congestionControl);
  }

  /** Gives a router a bottleneck, whose tail-drop buffer holds one round trip. */
  static void limitRate(String router, int megabits, int roundTripMs) {
    int bufferBytes = megabits * 125 * roundTripMs;
    String shaper = "tbf rate " + megabits + "mbit burst 64k limit " + bufferBytes;
    Lab.sh("tc -n " + router + " qdisc replace dev wan root " + shaper);
    System.out.println(
        "the link has " + megabits + " Mbit/s and buffers " + bufferBytes + " bytes");
  }

  /** Waits for the first event and then for some seconds, and returns their payload in Mbit/s. */
  final double megabits(String receiver, int duration) {
    cluster.await(receiver + " receives events", () -> cluster.on(receiver).get("received") > 0);
    JsonNode first = cluster.on(receiver).state();
    cluster.hold(Duration.ofSeconds(duration));
    JsonNode last = cluster.on(receiver).state();
    ToDoubleFunction<String> rise =
        field -> last.required(field).asLong() - first.required(field).asLong();
    return 8_000.0
        * FloodPart.EVENT_BYTES
        * rise.applyAsDouble("received")
        / rise.applyAsDouble("nanos");
  }
}
