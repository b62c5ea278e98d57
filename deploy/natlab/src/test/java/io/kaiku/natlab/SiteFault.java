package io.kaiku.natlab;

import io.kaiku.natlab.HostLayout.Host;
import io.kaiku.natlab.SiteCluster.Nodes;
import io.kaiku.natlab.SiteCluster.Setup;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** The faults of {@link SitesCase}. Each happens during a round, which must pass its checks. */
enum SiteFault {
  /** The busiest border node of us gets SIGKILL. */
  BORDER_KILLED,
  /** The busiest border node of eu gets SIGKILL, and its host resets no connection. */
  BORDER_SILENT,
  /** Each border node in turn gets SIGTERM and is started again. */
  BORDERS_RESTARTED,
  /** The link between eu and us is cut and restored, while both reach ap. */
  LINK_CUT,
  /** A topic fills the link from eu to us. */
  LINK_FLOODED,
  /** Border nodes join an open network, in which one of three sites runs the newest release. */
  BORDERS_ADDED;

  private static final List<String> TWO_SITES = List.of("eu", "us");
  private static final List<String> THREE_SITES = List.of("eu", "ap", "us");
  private static final int LINK_MEGABITS = 100;
  private static final int ROUND_TRIP_MS = 80;
  private static final int FLOOD_SECONDS = 20;

  /** The least size of one service's half of a transfer, which may be compressed by a quarter. */
  private static final long TRANSFER_KIB_PER_SERVICE = SitePart.TRANSFER_BYTES / 1024 * 3 / 8;

  Setup setup() {
    return switch (this) {
      case BORDER_KILLED, BORDER_SILENT, BORDERS_RESTARTED ->
          new Setup(SiteLayout.OVERLAPPING, TWO_SITES, Nodes.BORDERS, false);
      case LINK_CUT -> new Setup(SiteLayout.CLOSED, THREE_SITES, Nodes.BORDERS, false);
      case LINK_FLOODED -> new Setup(SiteLayout.CLOSED, TWO_SITES, Nodes.BORDERS, true);
      case BORDERS_ADDED -> new Setup(SiteLayout.OPEN, THREE_SITES, Nodes.LATER_BORDERS, false);
    };
  }

  /** Runs the fault, and leaves all processes of the cluster running. */
  void run(SiteTrial trial) {
    trial.prepare();
    long term = trial.cluster.term();
    trial.begin();
    switch (this) {
      case BORDER_KILLED -> killBorder(trial, "us", false);
      case BORDER_SILENT -> killBorder(trial, "eu", true);
      case BORDERS_RESTARTED -> restartBorders(trial);
      case LINK_CUT -> cutLink(trial);
      case LINK_FLOODED -> floodLink(trial);
      case BORDERS_ADDED -> addBorders(trial);
    }
    long elections = trial.cluster.term() - term;
    System.out.println("  the term of the keeper group rose by " + elections);
    Lab.require(
        elections == 0 || (this != LINK_FLOODED && this != BORDERS_ADDED),
        "the keeper group held an election");
    if (this == BORDERS_ADDED) {
      // The existing connections are direct. New ones must work too, in both releases.
      trial.checkRestart("us");
      trial.checkRestart("ap");
    } else {
      trial.requireNoStrayPackets();
    }
  }

  private static void killBorder(SiteTrial trial, String site, boolean isSilent) {
    SiteNetwork network = trial.network;
    Map<Host, Long> before =
        network.nodesIn(site).stream()
            .collect(Collectors.toMap(node -> node, network::bytesSentBy));
    trial.continueFor(2);
    Host busiest =
        before.entrySet().stream()
            .max(
                Comparator.comparingLong(
                    each -> network.bytesSentBy(each.getKey()) - each.getValue()))
            .orElseThrow()
            .getKey();
    if (isSilent) {
      network.setSilent(busiest, true);
    }
    trial.cluster.processOf(busiest).kill();
    Lab.step("all modes work without " + busiest.name(), trial::awaitTraffic);
    trial.continueFor(2);
    if (isSilent) {
      network.setSilent(busiest, false);
    }
    Lab.step(busiest.name() + " is back", () -> start(trial, busiest));
    printPause(trial.end(), "the target is 5 s");
  }

  private static void restartBorders(SiteTrial trial) {
    for (Host node : trial.network.nodes) {
      Lab.step(
          node.name() + " is restarted",
          () -> {
            trial.cluster.processOf(node).close();
            start(trial, node);
          });
    }
    printPause(trial.end(), "no call failed");
  }

  private static void start(SiteTrial trial, Host node) {
    trial.cluster.startNode(node);
    trial.cluster.processOf(node).peerId();
    trial.cluster.awaitBorders();
  }

  private static void cutLink(SiteTrial trial) {
    awaitPath(trial, true);
    trial.network.setCut("eu", "us", true);
    Lab.step("all modes work without the link", trial::awaitTraffic);
    awaitPath(trial, false);
    trial.network.setCut("eu", "us", false);
    awaitPath(trial, true);
    printPause(trial.end(), "the target is 10 s");
  }

  /** Repeats a transfer between eu and us until the byte counters show it on only one path. */
  private static void awaitPath(SiteTrial trial, boolean isDirect) {
    String description = "requests and responses " + (isDirect ? "go directly" : "go through ap");
    Lab.step(
        description, () -> trial.cluster.awaitNone(description, () -> detours(trial, isDirect)));
  }

  private static List<String> detours(SiteTrial trial, boolean isDirect) {
    long[] bytes = linkBytes(trial.network);
    trial.cluster.execute("eu", "site transfer us");
    long[] after = linkBytes(trial.network);
    boolean isOnPath = true;
    for (int i = 0; i < bytes.length; i++) {
      bytes[i] = (after[i] - bytes[i]) >> 10;
      boolean isDirectLink = i < 2;
      if (isDirectLink == isDirect) {
        isOnPath &= bytes[i] >= 2 * TRANSFER_KIB_PER_SERVICE;
      } else {
        isOnPath &= bytes[i] < TRANSFER_KIB_PER_SERVICE;
      }
    }
    String text =
        String.format(
            Locale.ROOT,
            "KiB into us and eu: %d and %d directly, %d and %d from ap",
            bytes[0],
            bytes[1],
            bytes[2],
            bytes[3]);
    if (!isOnPath) {
      return List.of(text);
    }
    System.out.println("  " + text);
    return List.of();
  }

  private static long[] linkBytes(SiteNetwork network) {
    return new long[] {
      network.bytes("eu", "us"),
      network.bytes("us", "eu"),
      network.bytes("ap", "us"),
      network.bytes("ap", "eu")
    };
  }

  /**
   * The flood and the calls share one circuit, and the keepers have others. Two cores may be too
   * few to fill the link, so it is then stretched to a quarter of the rate and four times the round
   * trip. It holds the same bytes, and its queues are as many round trips long.
   */
  private static void floodLink(SiteTrial trial) {
    SiteCluster cluster = trial.cluster;
    cluster.execute("us", "flood receive 1 1");
    cluster.execute("eu", "flood start 1 1");
    List<Flood> floods = List.of(measureFlood(trial, 1), measureFlood(trial, 4));
    cluster.execute("eu", "flood end");
    cluster.await(
        "the flood has arrived",
        () ->
            cluster.on("eu").get("total") > 0
                && cluster.on("us").get("received") == cluster.on("eu").get("total"));
    SiteHistory history = trial.end();
    trial.network.shapeLink("eu", LINK_MEGABITS, ROUND_TRIP_MS);
    for (Flood flood : floods) {
      long[] ms = history.callLatencies(flood.startNanos, flood.endNanos);
      System.out.printf(
          Locale.ROOT,
          "  %.1f of %d Mbit/s; %d calls: p50 %d ms, p99 %d ms (the target is %d ms)%n",
          8_000.0 * (double) flood.bytes / (double) (flood.endNanos - flood.startNanos),
          LINK_MEGABITS / flood.stretch,
          ms.length,
          ms[ms.length / 2],
          ms[ms.length * 99 / 100],
          2 * ROUND_TRIP_MS * flood.stretch);
    }
  }

  private record Flood(int stretch, long startNanos, long endNanos, long bytes) {}

  private static Flood measureFlood(SiteTrial trial, int stretch) {
    trial.network.shapeLink("eu", LINK_MEGABITS / stretch, ROUND_TRIP_MS * stretch);
    trial.continueFor(FLOOD_SECONDS);
    long startNanos = System.nanoTime();
    long before = trial.network.bytes("eu", "us");
    trial.continueFor(FLOOD_SECONDS);
    long bytes = trial.network.bytes("eu", "us") - before;
    return new Flood(stretch, startNanos, System.nanoTime(), bytes);
  }

  private static void addBorders(SiteTrial trial) {
    for (String site : trial.network.sites) {
      List<Host> nodes = trial.network.nodesIn(site);
      nodes.forEach(trial.cluster::startNode);
      nodes.forEach(node -> trial.cluster.processOf(node).peerId());
      Lab.step("all modes work with border nodes in " + site, trial::awaitTraffic);
    }
    Lab.step("the current services use the border nodes", trial.cluster::awaitBorders);
    trial.continueFor(10);
    SiteHistory history = trial.end();
    printPause(history, "nothing failed");
    Lab.require(history.repeated() == 0, "events were repeated");
  }

  private static void printPause(SiteHistory history, String remark) {
    System.out.printf(
        Locale.ROOT,
        "  the longest pause was %.1f s (%s); %d events were repeated%n",
        history.longestPauseSeconds(),
        remark,
        history.repeated());
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
