package io.kaiku.natlab;

import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SiteHistoryChecker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** The faults of {@link ReplicatedCase}. A failed publish fails the trial. */
final class ReplicatedTrial {
  private static final int EVENT_BYTES = 128;
  private static final int RATE = 200;
  private static final double MAX_COPIES = 1.2;

  private final ReplicatedCluster cluster;
  private final List<String> sites;

  ReplicatedTrial(ReplicatedCluster cluster) {
    this.cluster = cluster;
    this.sites = cluster.network.sites;
  }

  /** Cuts two sites apart under load, and kills both leaders during the catch-up. */
  void cut(int events, int seconds) {
    begin();
    cluster.executeAll(sites, "rate DURABLE " + Math.ceilDiv(events, 2 * seconds));
    cluster.hold(Duration.ofSeconds(3));
    cluster.setCut("us", true);
    long before = cluster.total("acknowledged");
    Lab.step(
        "both sites have stored and handled " + events + " events without a link",
        () -> {
          cluster.hold(Duration.ofSeconds(seconds));
          cluster.await(
              "the events are stored", () -> cluster.total("acknowledged") >= before + events);
          drain(sites);
          cluster.await(
              "each site has handled its own events",
              () -> sites.stream().allMatch(site -> lacks(site, site) == 0));
        });
    Lab.require(lacks("eu", "us") + lacks("us", "eu") >= events, "the cut has let events pass");
    cluster.await(
        "both sites report the cut",
        () ->
            sites.stream()
                .noneMatch(site -> cluster.statusAt(site).path("siteProblems").asText().isEmpty()));
    Lab.require(
        cluster.on("eu").state().at("/status/siteLag").asLong() >= lacks("us", "eu"),
        "the status understates the lag: " + cluster.on("eu").state());

    List<String> leaders = sites.stream().map(cluster::leaderIn).toList();
    long crossed = handled("us", "eu");
    cluster.executeAll(sites, "rate DURABLE " + RATE);
    cluster.setCut("us", false);
    Lab.step(
        "the catch-up has begun",
        () -> cluster.await("events cross", () -> handled("us", "eu") > crossed));
    cluster.kill(leaders);
    long lacking = lacks("us", "eu");
    Lab.require(lacking > events / 10, "the leaders were killed only after the catch-up");
    System.out.println("  killed " + leaders + " while us lacked " + lacking + " events");
    leaders.forEach(cluster::startKeeper);
    Lab.step("the sites have caught up", () -> awaitCatchUp(events / 10));
    verify(sites);
  }

  /** Applies the timeout to each part of a backlog, so that a slow machine does not fail. */
  private void awaitCatchUp(long part) {
    LongSupplier backlog = () -> lacks("us", "eu") + lacks("eu", "us");
    while (backlog.getAsLong() > part) {
      long next = Math.max(part, backlog.getAsLong() - part);
      cluster.await("the backlog is down to " + next, () -> backlog.getAsLong() <= next);
    }
    converge(sites);
  }

  /** Destroys ap while us lacks events of it that eu has, and on which later ones of eu depend. */
  void destroy() {
    begin();
    cluster.executeAll(sites, "rate DURABLE " + RATE);
    cluster.await("us has events of ap", () -> handled("us", "ap") > RATE);
    cluster.setCut("us", true);
    cluster.await(
        "eu has more events of ap", () -> handled("eu", "ap") > handled("us", "ap") + 5 * RATE);
    cluster.destroy("ap");
    System.out.println(
        "  of the events of ap, eu has " + handled("eu", "ap") + " and us " + handled("us", "ap"));
    cluster.setCut("us", false);

    List<String> others = cluster.network.othersThan("ap");
    drain(others);
    Lab.step(
        "the others have converged",
        () ->
            cluster.await(
                "they have the same events",
                () -> haveAll(others) && handled("eu", "ap") == handled("us", "ap")));
    Lab.step(
        "ap is removed",
        () -> cluster.execute(cluster.keepersIn("eu").getFirst(), "keeper force-sites eu us"));
    converge(others);
    verify(others);
  }

  private void begin() {
    cluster.start();
    cluster.executeAll(sites, "consume-sites");
    checkCopies();
    cluster.executeAll(sites, "size " + EVENT_BYTES);
  }

  /** Compares the bytes that enter each site with those of large, incompressible events. */
  private void checkCopies() {
    cluster.execute("eu", "size " + SitePart.BULK_BYTES);
    cluster.execute("eu", "burst 2");
    converge(sites);
    List<String> others = cluster.network.othersThan("eu");
    List<Long> before = others.stream().map(cluster.network::bytesInto).toList();
    cluster.execute("eu", "burst " + SitePart.BULK_EVENTS);
    converge(sites);
    for (String site : others) {
      double copies =
          (cluster.network.bytesInto(site) - before.get(others.indexOf(site)))
              / (double) (SitePart.BULK_EVENTS * SitePart.BULK_BYTES);
      System.out.printf(Locale.ROOT, "  %.2f copies of an event have entered %s%n", copies, site);
      Lab.require(copies >= 1 && copies <= MAX_COPIES, "that is not 1 to " + MAX_COPIES);
    }
  }

  /** Returns how many acknowledged events of an origin a site has not handled. */
  private long lacks(String site, String origin) {
    return cluster.on(origin).get("acknowledged") - handled(site, origin);
  }

  /** Returns how far a site has handled the events of an origin's buses. */
  private long handled(String site, String origin) {
    Lab.require(cluster.total("failed") == 0, "a publish has failed; see the logs of the services");
    return IntStream.range(0, SitePart.SERVICES)
        .mapToLong(bus -> Service.positionOf(cluster.on(site), Service.participantOf(origin, bus)))
        .sum();
  }

  private void drain(List<String> running) {
    cluster.executeAll(running, "pause");
    cluster.awaitField(running, "open", 0);
  }

  private boolean haveAll(List<String> running) {
    return running.stream()
        .allMatch(site -> running.stream().allMatch(origin -> lacks(site, origin) == 0));
  }

  /** Ends the load, and waits until all events are handled everywhere and the status says so. */
  private void converge(List<String> running) {
    drain(running);
    cluster.await("all sites have all events", () -> haveAll(running));
    cluster.await(
        "the status shows no lag and no problem",
        () ->
            running.stream()
                .map(cluster::statusAt)
                .allMatch(
                    state ->
                        state.path("otherSites").asInt() == running.size() - 1
                            && state.path("siteLag").asLong() == 0
                            && state.path("siteProblems").asText().isEmpty()));
  }

  /** Judges what each site stores, and the order in which it has handled that. */
  private void verify(List<String> running) {
    cluster.executeAll(running, "replay");
    cluster.awaitField(running, "replays", 1);
    var checker = new SiteHistoryChecker();
    Map<String, List<Event>> logs = new TreeMap<>();
    Map<String, Long> newest = new HashMap<>();
    cluster
        .reader(
            entry -> {
              String site = SiteHistory.siteOf(entry.participant()).intern();
              var event = new Event(entry.event().sender().intern(), entry.event().number());
              Function<String, List<Event>> log =
                  verb ->
                      running.contains(site)
                          ? logs.computeIfAbsent(verb + " in " + site, same -> new ArrayList<>())
                          : new ArrayList<>();
              switch (entry.kind()) {
                case SENT -> checker.published(event, site);
                case ACKNOWLEDGED -> checker.known(event, site);
                case HANDLED -> {
                  // A change of the leader can repeat events.
                  if (event.number() > newest.getOrDefault(site + " " + event.publisher(), -1L)) {
                    newest.put(site + " " + event.publisher(), event.number());
                    checker.known(event, site);
                    log.apply("handled").add(event);
                  }
                }
                case REPLAYED -> entry.replayed().forEach(log.apply("stored")::add);
                default -> {}
              }
            })
        .run();
    sites.stream().filter(site -> !running.contains(site)).forEach(checker::destroyed);
    SiteHistoryChecker.Verdict verdict = checker.verdictOf(List.copyOf(logs.values()));
    logs.forEach((name, log) -> System.out.println("  " + log.size() + " " + name));
    System.out.println("  " + verdict);
    Lab.require(logs.size() == 2 * running.size() && verdict.isFlawless(), "the history is wrong");
  }
}
