package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.natlab.HostLayout.Host;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Cases that flood the bus between data centres. They report rates and latencies, and fail if an
 * event is lost or out of order, a publish or call fails, or a process runs out of heap.
 */
abstract class LongLinkCases implements Runnable {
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
    public void run() {
      createSites(2);
      // A faster link would measure the lab's forwarding and Linux's limit on send buffers.
      limitRate("router1", 200, ROUND_TRIP_MS);
      Rates tcp;
      try (PeerProcess sender = Lab.java(SENDER.namespace(), TcpFloodProcess.class)) {
        sender.await("ready", PeerProcess.is("ready"));
        try (var receiver =
            Lab.java(RECEIVER.namespace(), TcpFloodProcess.class, SENDER.address())) {
          tcp = measure(receiver);
        }
      }
      Flood flood = hasBorders ? Flood.throughBorders() : Flood.start(LARGE_HEAP, 1, 1);
      Rates bus = measure(flood.subscriber());
      if (hasBorders) {
        Lab.step("a dedicated socket joins the border nodes", LongLinkCases::requireTwoSockets);
      }
      compare("no loss", bus.lossless(), tcp.lossless());
      compare("0.1 % loss", bus.lossy(), tcp.lossy());
      flood.finish();
    }

    /** Takes a new connection through both phases, because TCP's rate depends on its history. */
    private Rates measure(PeerProcess receiver) {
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
    public void run() {
      createSites(2);
      limitRate("router1", 100, ROUND_TRIP_MS);
      Flood flood = Flood.start(LARGE_HEAP, 1, 1);
      megabits(flood.subscriber(), 1);
      int probes = (warmUpSeconds + seconds) * FloodPublisher.PROBES_PER_SECOND;
      flood.publisher().command("probe " + probes);
      megabits(flood.subscriber(), warmUpSeconds);
      System.out.printf(
          Locale.ROOT, "the flood delivers %.1f Mbit/s%n", megabits(flood.subscriber(), seconds));
      printLatencies("events, one way", flood.subscriber(), probes);
      printLatencies("calls, both ways", flood.publisher(), probes);
      flood.finish();
    }

    private void printLatencies(String kind, PeerProcess process, int probes) {
      Predicate<JsonNode> latency = PeerProcess.is("latency");
      await(process, "all probes have arrived", state -> process.events(latency).size() == probes);
      long[] ms =
          process.events(latency).stream()
              .skip((long) warmUpSeconds * FloodPublisher.PROBES_PER_SECOND)
              .mapToLong(event -> event.required("ms").asLong())
              .sorted()
              .toArray();
      System.out.printf(
          Locale.ROOT,
          "%-16s  p50 %d ms  p90 %d ms  p99 %d ms  max %d ms%n",
          kind,
          ms[ms.length / 2],
          ms[ms.length * 9 / 10],
          ms[ms.length * 99 / 100],
          ms[ms.length - 1]);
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
    public void run() {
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
      Flood flood = Flood.start("-Xmx256m", TOPICS, NEIGHBOURS + 1);
      List<String> labels = IntStream.range(0, NEIGHBOURS).mapToObj(i -> "dc" + i).toList();
      PeerProcess neighbours = subscribe("host3", "-Xmx3g", flood.publisher(), TOPICS, labels);
      long pid = neighbours.await("ready", PeerProcess.is("ready")).required("pid").asLong();
      megabits(flood.subscriber(), warmUpSeconds);
      JsonNode grown =
          await(
              flood.publisher(),
              "the windows have grown",
              state -> state.required("heldBytes").asLong() >= GROWN_BYTES);

      Lab.sh("kill -STOP " + pid);
      double sum = 0;
      for (int second = 0; second < seconds; second++) {
        flood.publisher().command("collect");
        sum += megabits(flood.subscriber(), 1);
      }
      JsonNode last = flood.finish();
      System.out.printf(
          Locale.ROOT,
          "the links held %d MiB when they stalled; then the live heap was at most %d of 256 MiB,"
              + " and the healthy subscriber received %.1f Mbit/s%n",
          grown.required("heldBytes").asLong() >> 20,
          last.required("maxLiveBytes").asLong() >> 20,
          sum / seconds);
    }
  }

  /** Floods new connections, which TCP's slow start limits for several seconds. */
  @Command(
      name = "slow-start",
      description = "A flood has no gap on a new link of 400 ms, alone or beside a near one.")
  static final class SlowStart extends LongLinkCases {
    @Override
    public void run() {
      createSites(2);
      Lab.sh("\"$LAB\" delay 200");
      Flood flood = Flood.start("-Xmx256m", 1, 1);
      Lab.step("the only subscriber has no gap", () -> megabits(flood.subscriber(), seconds));
      for (Host host : List.of(SENDER, RECEIVER)) {
        List<String> sites = List.of(host.dataCentre());
        PeerProcess added = subscribe(host.namespace(), LARGE_HEAP, flood.publisher(), 1, sites);
        Lab.step("a further one in " + sites + " has no gap", () -> megabits(added, seconds));
      }
      flood.finish();
    }
  }

  /** A publisher, and the subscriber that must receive all of its events. */
  private record Flood(PeerProcess publisher, PeerProcess subscriber) {
    static Flood start(String heap, int topics, int subscribers) {
      PeerProcess publisher =
          java(
              SENDER.namespace(),
              heap,
              FloodPublisher.class,
              List.of("" + topics, "" + subscribers));
      List<String> labels = List.of(RECEIVER.dataCentre());
      return new Flood(
          publisher, subscribe(RECEIVER.namespace(), LARGE_HEAP, publisher, topics, labels));
    }

    /** Starts a border node on the host of each service, and the services behind them. */
    static Flood throughBorders() {
      String near = startBorder(SENDER, List.of());
      String far = startBorder(RECEIVER, List.of("--seed=" + near));
      return new Flood(
          java(SENDER.namespace(), LARGE_HEAP, FloodPublisher.class, List.of("1", "1", near)),
          java(
              RECEIVER.namespace(),
              LARGE_HEAP,
              FloodSubscriber.class,
              List.of(far, "1", RECEIVER.dataCentre())));
    }

    private static String startBorder(Host host, List<String> seeds) {
      String address = "/ip4/" + host.address() + "/tcp/" + BORDER_PORT;
      List<String> arguments = new ArrayList<>(List.of("node", "--border", "--json"));
      arguments.addAll(
          List.of(
              "--data-centre=" + host.dataCentre(),
              "--listen=" + address,
              "--announce=" + address));
      arguments.addAll(seeds);
      return address
          + "/p2p/"
          + java(host.namespace(), LARGE_HEAP, io.kaiku.app.Main.class, arguments).peerId();
    }

    /** Ends the flood, waits for all of its events, and returns the publisher's last state. */
    JsonNode finish() {
      publisher.command("finish");
      long total =
          await(publisher, "finished", state -> state.path("total").asLong() > 0)
              .required("total")
              .asLong();
      Lab.step(
          "all " + total + " events have arrived in order",
          () -> await(subscriber, total + " events", state -> received(state) == total));
      return await(publisher, "running", state -> true);
    }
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
    Lab.require(seconds > 0 && warmUpSeconds > 0, "--seconds and --warm-up must be positive");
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

  private static PeerProcess subscribe(
      String namespace, String heap, PeerProcess publisher, int topics, List<String> dataCentres) {
    String seed = "/ip4/" + SENDER.address() + "/tcp/4001/p2p/" + publisher.peerId();
    List<String> arguments = new ArrayList<>(List.of(seed, "" + topics));
    arguments.addAll(dataCentres);
    return java(namespace, heap, FloodSubscriber.class, arguments);
  }

  private static PeerProcess java(
      String namespace, String heap, Class<?> main, List<String> arguments) {
    return PeerProcess.start(
        main.getSimpleName(),
        Lab.javaCommand(namespace, List.of(heap, "-XX:+ExitOnOutOfMemoryError"), main),
        arguments.toArray(String[]::new));
  }

  /** Waits for the first event and then for some seconds, and returns their payload in Mbit/s. */
  private static double megabits(PeerProcess receiver, int seconds) {
    JsonNode first = await(receiver, "receiving", state -> received(state) > 0);
    JsonNode last = first;
    for (int second = 1; second <= seconds; second++) {
      long endNanos = nanos(first) + TimeUnit.SECONDS.toNanos(second);
      last = await(receiver, "running", state -> nanos(state) - endNanos >= 0);
    }
    double bits = 8.0 * FloodPublisher.EVENT_BYTES * (double) (received(last) - received(first));
    return 1_000 * bits / (double) (nanos(last) - nanos(first));
  }

  /** Waits for a state, and fails as soon as the process reports a failure. */
  private static JsonNode await(
      PeerProcess process, String description, Predicate<JsonNode> matcher) {
    Predicate<JsonNode> failed = state -> !state.path("failure").asText().isEmpty();
    JsonNode state = Lab.awaitState(process, description, failed.or(matcher));
    if (failed.test(state)) {
      throw process.failed("has failed");
    }
    return state;
  }

  private static long received(JsonNode state) {
    return state.required("received").asLong();
  }

  private static long nanos(JsonNode state) {
    return state.required("nanos").asLong();
  }
}
