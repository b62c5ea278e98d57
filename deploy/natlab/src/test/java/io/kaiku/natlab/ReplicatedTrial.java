package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SiteHistoryChecker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/** The faults of {@link ReplicatedCase}. A failed publish fails its process, and so the trial. */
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
    sites.forEach(site -> cluster.execute(site, "rate " + Math.ceilDiv(events, 2 * seconds)));
    cluster.hold(Duration.ofSeconds(3));
    cluster.setCut("us", true);
    long before = cluster.total("acknowledged");
    Lab.step(
        "both sites have stored and handled " + events + " events without a link",
        () -> {
          cluster.hold(Duration.ofSeconds(seconds));
          cluster.await(
              "the events are stored", () -> cluster.total("acknowledged") >= before + events);
          sites.forEach(site -> cluster.execute(site, "drain"));
          cluster.await(
              "each site has handled its own events",
              () -> sites.stream().allMatch(site -> lacks(site, site) == 0));
        });
    Lab.require(lacks("eu", "us") + lacks("us", "eu") >= events, "the cut has let events pass");
    cluster.await(
        "both sites report the cut",
        () ->
            sites.stream()
                .noneMatch(
                    site -> cluster.execute(site, "status").path("problems").asText().isEmpty()));
    Lab.require(
        cluster.on("eu").get("lag") >= lacks("us", "eu"),
        "the status understates the lag: " + cluster.on("eu").state());

    List<String> leaders = sites.stream().map(cluster::leaderIn).toList();
    long handled = cluster.on("us").get("from-eu");
    sites.forEach(site -> cluster.execute(site, "rate " + RATE));
    cluster.setCut("us", false);
    Lab.step(
        "the catch-up has begun",
        () -> cluster.await("events cross", () -> cluster.on("us").get("from-eu") > handled));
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
    sites.forEach(site -> cluster.execute(site, "rate " + RATE));
    cluster.await("us has events of ap", () -> cluster.on("us").get("from-ap") > RATE);
    cluster.setCut("us", true);
    cluster.await(
        "eu has more events of ap",
        () -> cluster.on("eu").get("from-ap") > cluster.on("us").get("from-ap") + 5 * RATE);
    cluster.destroy("ap");
    System.out.println(
        "  of the events of ap, eu has "
            + cluster.on("eu").get("from-ap")
            + " and us "
            + cluster.on("us").get("from-ap"));
    cluster.setCut("us", false);

    List<String> others = cluster.network.othersThan("ap");
    others.forEach(site -> cluster.execute(site, "drain"));
    Lab.step(
        "the others have converged",
        () ->
            cluster.await(
                "they have the same events",
                () ->
                    haveAll(others)
                        && cluster.on("eu").get("from-ap") == cluster.on("us").get("from-ap")));
    Lab.step(
        "ap is removed",
        () -> cluster.execute(cluster.keepersIn("eu").getFirst(), "force-sites eu us"));
    converge(others);
    verify(others);
  }

  private void begin() {
    cluster.start();
    sites.forEach(site -> cluster.execute(site, "record"));
    checkCopies();
    sites.forEach(site -> cluster.execute(site, "load orders " + EVENT_BYTES + " RANDOM"));
  }

  /** Compares the bytes that enter each site with those of large, incompressible events. */
  private void checkCopies() {
    cluster.execute("eu", "load orders " + SiteProcess.BULK_BYTES + " RANDOM");
    cluster.execute("eu", "burst 2");
    converge(sites);
    List<String> others = cluster.network.othersThan("eu");
    List<Long> before = others.stream().map(cluster.network::bytesInto).toList();
    cluster.execute("eu", "burst " + SiteProcess.BULK_EVENTS);
    converge(sites);
    for (String site : others) {
      double copies =
          (cluster.network.bytesInto(site) - before.get(others.indexOf(site)))
              / (double) (SiteProcess.BULK_EVENTS * SiteProcess.BULK_BYTES);
      System.out.printf(Locale.ROOT, "  %.2f copies of an event have entered %s%n", copies, site);
      Lab.require(copies >= 1 && copies <= MAX_COPIES, "that is not 1 to " + MAX_COPIES);
    }
  }

  /** Returns how many acknowledged events of an origin a site has not handled. */
  private long lacks(String site, String origin) {
    return cluster.on(origin).get("acknowledged") - cluster.on(site).get("from-" + origin);
  }

  private boolean haveAll(List<String> running) {
    return running.stream()
        .allMatch(site -> running.stream().allMatch(origin -> lacks(site, origin) == 0));
  }

  /** Ends the load, and waits until all events are handled everywhere and the status says so. */
  private void converge(List<String> running) {
    running.forEach(site -> cluster.execute(site, "drain"));
    cluster.await("all sites have all events", () -> haveAll(running));
    cluster.await(
        "the status shows no lag and no problem",
        () ->
            running.stream()
                .map(site -> cluster.execute(site, "status"))
                .allMatch(
                    state ->
                        state.path("otherSites").asInt() == running.size() - 1
                            && state.path("lag").asLong() == 0
                            && state.path("problems").asText().isEmpty()));
  }

  /** Judges what each site stores, and the order in which it has handled that. */
  private void verify(List<String> running) {
    running.forEach(site -> cluster.execute(site, "read"));
    var checker = new SiteHistoryChecker();
    Map<String, List<Event>> logs = new TreeMap<>();
    new HistoryFile.Reader(cluster.historyFile())
        .readNew(
            line -> {
              List<String> words = List.of(line.split(" "));
              String verb = words.get(0);
              String site = words.get(1).intern();
              var event = new Event(words.get(2).intern(), Long.parseLong(words.get(3)));
              if (verb.equals("published")) {
                checker.published(event, site);
              } else if (!verb.equals("stored")) {
                checker.known(event, site);
              }
              if (running.contains(site) && (verb.equals("stored") || verb.equals("handled"))) {
                logs.computeIfAbsent(verb + " in " + site, same -> new ArrayList<>()).add(event);
              }
            });
    sites.stream().filter(site -> !running.contains(site)).forEach(checker::destroyed);
    SiteHistoryChecker.Verdict verdict = checker.verdictOf(List.copyOf(logs.values()));
    logs.forEach((name, log) -> System.out.println("  " + log.size() + " " + name));
    System.out.println("  " + verdict);
    Lab.require(logs.size() == 2 * running.size() && verdict.isFlawless(), "the history is wrong");
  }
}
