package io.kaiku.natlab;

import java.io.Closeable;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;

/** Runs rounds of traffic on a {@link SiteCluster}, and decides whether they pass. */
final class SiteTrial implements Closeable {
  private static final int WARM_UP_RATE = 5;
  private static final double MAX_COPIES = 1.2;
  private static final int GROUP_TIMEOUT_S = 3;
  private static final int QUIET_SECONDS = 3;
  private static final int QUIET_BYTES_PER_SECOND = 32_000;
  private static final String SPLIT_WARNING =
      "the network is split: this peer cannot connect to running peers in data centre ";

  final SiteCluster cluster;
  final SiteNetwork network;

  private final int otherSites;
  private final int rate;
  private final Runnable reader;
  private SiteHistory history;
  private long bulkEvents;

  /**
   * Creates a trial, in which each site sends this many messages a second in each mode, divided by
   * the number of other sites. More sites would otherwise overload the machine.
   */
  SiteTrial(SiteCluster cluster, int rate) {
    this.cluster = cluster;
    this.network = cluster.network;
    this.otherSites = network.sites.size() - 1;
    this.rate = rate;
    this.reader = cluster.reader(entry -> history.add(entry));
    this.history = new SiteHistory(0, List.of(), List.of());
  }

  /** Starts the cluster and its keeper group unless they run, and waits until all modes work. */
  void prepare() {
    if (history.round > 0) {
      return;
    }
    Lab.step("the processes have started", cluster::start);
    if (cluster.hasBorders()) {
      Lab.step("the services reach all sites", cluster::awaitBorders);
    }
    Lab.step("the keeper group is founded", cluster::foundGroup);
    network.sites.forEach(site -> cluster.execute(site, "site receive " + site));
    warmUp();
  }

  /** Starts a round, and waits until all modes work. */
  void begin() {
    begin(rate);
    awaitTraffic();
  }

  /** Waits until each mode has carried a new message from each site to each other site. */
  void awaitTraffic() {
    long nowNanos = System.nanoTime();
    awaitNone("all modes work", () -> history.idleSince(nowNanos));
  }

  /** Lets the round go on for some seconds. */
  void continueFor(int seconds) {
    cluster.follow(Duration.ofSeconds(seconds), () -> !read().failures().isEmpty());
    requireNoFailure();
  }

  /** Ends the round, and fails unless all its messages have arrived in order. */
  SiteHistory end() {
    awaitTraffic();
    cluster.executeAll(network.sites, "site end");
    awaitNone("all messages have arrived in order", () -> history.violations());
    System.out.println("  crossed (longest pause): " + history);
    return history;
  }

  /**
   * Runs a round without faults. A queue group that is split by site would repeat events, which a
   * whole one may do only if the machine has stalled for as long as a member may be silent.
   */
  void checkAllModes() {
    begin();
    continueFor(3);
    SiteHistory round = end();
    Lab.require(
        round.repeated() == 0 || round.longestPauseSeconds() >= GROUP_TIMEOUT_S,
        round.repeated() + " events were repeated without a fault");
  }

  /** Starts a cluster without border nodes, and waits until each site has logged the split. */
  void checkSplitIsReported() {
    Lab.step("the processes have started", cluster::start);
    Lab.step(
        "the services of each site report the split (the target is 60 s)",
        () ->
            cluster.awaitNone(
                "no site is silent",
                () -> network.sites.stream().filter(site -> !reportsSplit(site)).toList()));
  }

  private boolean reportsSplit(String site) {
    Path log = cluster.on(site).log;
    return Lab.contains(log, "kaiku node --border")
        && network.othersThan(site).stream()
            .allMatch(other -> Lab.contains(log, SPLIT_WARNING + other));
  }

  /**
   * Limits the copies of a site's live events that enter each other site. They are measured in
   * bytes, including all headers and all other traffic of that time. A hub is left out, because the
   * copies for the branches enter it too.
   */
  void checkCopies(String from) {
    Lab.step(
        "the links are quiet", () -> cluster.awaitNone("the links are quiet", this::busySites));
    Map<String, Long> before = bytesIntoBranches();
    before.remove(from);
    bulkEvents += SitePart.BULK_EVENTS;
    cluster.execute(from, "site bulk");
    cluster.await(
        "all subscribers have the events of " + from,
        () -> network.sites.stream().allMatch(site -> cluster.on(site).get("bulk") == bulkEvents));
    // Further copies could arrive after the first.
    continueFor(1);
    for (Map.Entry<String, Long> site : before.entrySet()) {
      double copies =
          (double) (network.bytesInto(site.getKey()) - site.getValue())
              / (SitePart.BULK_EVENTS * SitePart.BULK_BYTES);
      System.out.printf(
          Locale.ROOT, "  %.2f copies of an event of %s enter %s%n", copies, from, site.getKey());
      Lab.require(copies >= 1, "the counters have missed packets");
      Lab.require(copies <= MAX_COPIES, "more than " + MAX_COPIES + " copies enter a site");
    }
  }

  /**
   * Returns the sites into which much traffic still flows. Peers report to the watchers of a round
   * for another 30 s, which keeps two cores so busy that late events are fetched a second time.
   */
  private List<String> busySites() {
    Map<String, Long> before = bytesIntoBranches();
    continueFor(QUIET_SECONDS);
    List<String> busy = new ArrayList<>();
    bytesIntoBranches()
        .forEach(
            (site, bytes) -> {
              long perSecond = (bytes - before.getOrDefault(site, 0L)) / QUIET_SECONDS;
              if (perSecond > QUIET_BYTES_PER_SECOND) {
                busy.add(site + " receives " + perSecond + " bytes a second");
              }
            });
    return busy;
  }

  private Map<String, Long> bytesIntoBranches() {
    Map<String, Long> bytes = new LinkedHashMap<>();
    network
        .othersThan(SiteLayout.HUB_SITE)
        .forEach(site -> bytes.put(site, network.bytesInto(site)));
    return bytes;
  }

  /** Kills and restarts the services of a site, which the other sites meanwhile try to dial. */
  void checkRestart(String site) {
    begin();
    cluster.on(site).kill();
    // A circuit ends after 10 s at the latest, and only then is the peer dialed again.
    cluster.hold(Duration.ofSeconds(12));
    cluster.executeAll(network.othersThan(site), "site end");
    Lab.step("the killed services of " + site + " run", () -> cluster.startServices(List.of(site)));
    cluster.execute(site, "site receive " + site);
    warmUp();
    begin();
    end();
  }

  void requireNoStrayPackets() {
    List<String> stray = network.strayPackets();
    Lab.require(stray.isEmpty(), "packets went to private addresses of other sites: " + stray);
    System.out.println("  no packet went to a private address of another site");
  }

  @Override
  public void close() {
    cluster.close();
  }

  /** Runs rounds until one has no failure and has used all routes. Its losses do not count. */
  private void warmUp() {
    Lab.step(
        "all modes work between all sites",
        () ->
            cluster.awaitNone(
                "a round has no failure",
                () -> {
                  long startNanos = System.nanoTime();
                  begin(WARM_UP_RATE);
                  cluster.awaitNone(
                      "all modes work",
                      () ->
                          read().failures().isEmpty() ? history.idleSince(startNanos) : List.of());
                  cluster.executeAll(network.sites, "site end");
                  return read().failures().stream().distinct().toList();
                }));
  }

  private void begin(int messagesPerSecond) {
    history =
        new SiteHistory(
            history.round + 1,
            network.sites,
            network.sites.stream().map(site -> cluster.on(site).name).toList());
    for (String site : network.sites) {
      var command =
          new StringBuilder(
              "site start " + history.round + " " + Math.ceilDiv(messagesPerSecond, otherSites));
      for (String other : network.othersThan(site)) {
        command.append(" " + other + " " + cluster.on(other).text("peerId"));
      }
      cluster.execute(site, command.toString());
    }
  }

  private void awaitNone(String description, Supplier<List<String>> problems) {
    cluster.awaitNone(
        description,
        () -> {
          requireNoFailure();
          return problems.get();
        });
  }

  private void requireNoFailure() {
    List<String> failures = read().failures();
    Lab.require(failures.isEmpty(), "failed: " + failures.stream().distinct().limit(5).toList());
  }

  private SiteHistory read() {
    reader.run();
    return history;
  }
}
