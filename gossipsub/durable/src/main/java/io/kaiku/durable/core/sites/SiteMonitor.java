package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Follows what the other sites have of each replicated topic. From that, the leader reports how far
 * they are behind, and lets a new or restored site take events.
 */
public final class SiteMonitor {
  /** How often a changed confirmation is written to the log, and a warning is considered. */
  private static final long RECORD_MS = 10_000;

  /** The importers of the leader, which {@link SiteExchange} runs. */
  final Map<String, Importer> importers = new TreeMap<>();

  /** The connected peers, and when each has last answered a pull of any topic. */
  final Map<PeerId, Long> suppliedMs = new HashMap<>();

  public final Rivals rivals;

  private final SiteHost context;
  private final Map<String, Map<String, Remote>> remotes = new HashMap<>();
  private long recordDueMs = Long.MIN_VALUE;

  /** What this keeper has heard from another site since it began to lead. */
  private static final class Remote {
    /** What it had when it was first and last heard. */
    @Nullable OriginVector first;

    @Nullable OriginVector latest;

    /** What it has last stated to be durable. */
    @Nullable OriginVector confirmed;

    /** The last result of the search for its oldest missing event, and what it then had. */
    long oldestMs;

    @Nullable OriginVector searched;
    long searchedMs;
    boolean hadProblem;
    boolean hadDisowned;
  }

  SiteMonitor(SiteHost context) {
    this.context = context;
    this.rivals = new Rivals(context);
  }

  /** Returns the tables of a replicated topic that the store has too, or null. */
  public @Nullable TopicTables tablesOf(String topic) {
    TopicTables tables = context.tablesOf(topic);
    Manifest stored = tables != null && tables.isReplicated() ? context.manifestOf(topic) : null;
    return tables != null && stored != null && stored.topicId() == tables.entry().id()
        ? tables
        : null;
  }

  void retain(Set<String> topics) {
    remotes.keySet().retainAll(topics);
  }

  /** A new leader must not prefer the pulls of its earlier term to what the log has since. */
  void forget(String topic) {
    remotes.remove(topic);
  }

  private Remote remoteOf(String topic, String site) {
    return remotes
        .computeIfAbsent(topic, same -> new HashMap<>())
        .computeIfAbsent(site, same -> new Remote());
  }

  void onPull(String topic, Pull pull) {
    onHeld(topic, pull.site(), pull.held());
    remoteOf(topic, pull.site()).confirmed = pull.held();
  }

  /**
   * Takes note of what a site has, including all that it may still import from earlier sessions.
   */
  void onHeld(String topic, String site, OriginVector held) {
    Remote remote = remoteOf(topic, site);
    remote.first = remote.first == null ? held : remote.first;
    remote.latest = held;
  }

  /**
   * Returns what another site has of the events that are not its own. For a table, it includes its
   * own, which must all be here before a tombstone is forgotten.
   */
  private OriginVector confirmedBy(String site, TopicTables tables) {
    OriginVector latest = remoteOf(tables.entry().name(), site).confirmed;
    return latest == null
        ? tables.origins().confirmedBy(site)
        : latest.copyOf(origin -> tables.rows() != null || !origin.equals(site));
  }

  void tick(SiteHost.Log log) {
    boolean records = context.nowMs() >= recordDueMs;
    recordDueMs = records ? context.nowMs() + RECORD_MS : recordDueMs;
    if (records) {
      rivals.review();
    }
    for (Map.Entry<String, Importer> importer : importers.entrySet()) {
      if (!records && importer.getValue().isParked() && !importer.getValue().feeds.isEmpty()) {
        continue;
      }
      String topic = importer.getKey();
      TopicTables tables = Objects.requireNonNull(tablesOf(topic));
      TopicEntry entry = tables.entry();
      if (importer.getValue().needsReload()) {
        reload(tables, log);
      } else if (entry.site().state() != TopicSite.State.ACTIVE && unrecovered(tables).isEmpty()) {
        // The first event needs a higher stamp than those that the other sites have of this one.
        entry.site().others().forEach(site -> confirm(site, tables, log));
        log.proposeOnce(
            List.of(topic, entry.version()),
            new LogCommand.Put(
                entry.version(), entry.with(entry.site().with(TopicSite.State.ACTIVE))));
      }
      if (records) {
        remotes.getOrDefault(topic, new HashMap<>()).keySet().retainAll(entry.site().all());
        entry.site().others().forEach(site -> record(site, tables, log));
        leaveIfDisowned(entry, log);
      }
    }
  }

  /** Stops the writes of a table, and empties it once the other sites have all that it has. */
  private void reload(TopicTables tables, SiteHost.Log log) {
    TopicEntry entry = tables.entry();
    List<?> key = List.of(entry.name(), entry.version());
    if (entry.site().state() == TopicSite.State.ACTIVE) {
      log.proposeOnce(
          key,
          new LogCommand.Put(
              entry.version(), entry.with(entry.site().with(TopicSite.State.RESTORED))));
    } else if (undrained(tables).isEmpty()) {
      context.warn(
          entry.name(),
          "this site loads the table again, because the other sites have cleaned changes that it"
              + " lacks; its subscriptions of the table are deleted");
      log.proposeOnce(key, new LogCommand.Recreate(entry.version(), entry.name()));
    }
  }

  /**
   * Stops a site that was removed in its absence from taking events which nobody imports. The
   * refusals must last for an interval, because a site that is added again briefly gets them too.
   */
  private void leaveIfDisowned(TopicEntry entry, SiteHost.Log log) {
    Collection<SiteFeed> feeds = Objects.requireNonNull(importers.get(entry.name())).feeds.values();
    boolean isLasting = false;
    for (SiteFeed feed : feeds) {
      Remote remote = remoteOf(entry.name(), feed.site);
      isLasting |= remote.hadDisowned && feed.isDisowned();
      remote.hadDisowned = feed.isDisowned();
    }
    if (isLasting && feeds.stream().noneMatch(SiteFeed::isLive)) {
      context.warn(
          entry.name(),
          "the other sites have removed this one, so it takes no more events; add it again to hand"
              + " over those that only it has");
      log.proposeOnce(
          List.of(entry.name(), entry.version()),
          new LogCommand.Put(
              entry.version(), entry.with(entry.site().with(entry.site().others()))));
    }
  }

  /** Returns what a new or restored site waits for, or an empty string. */
  public String explainWait(String topic) {
    return reportsOf(topic).stream()
        .filter(Wire.SiteReport::getHoldsUp)
        .map(report -> "the site " + report.getSite() + ": " + report.getProblem())
        .collect(Collectors.joining("; "));
  }

  /** Returns the sites that a new or restored site waits for. */
  private List<String> unrecovered(TopicTables tables) {
    TopicSite home = tables.entry().site();
    return home.others().stream()
        .filter(site -> !hasRecoveredFrom(remoteOf(tables.entry().name(), site), home, tables))
        .toList();
  }

  /**
   * A site that had an earlier life needs its own events, so that new ones follow them and none is
   * stored twice. It also needs those that its consumers may have seen and reacted to. A table
   * needs all rows before it is read.
   */
  private static boolean hasRecoveredFrom(Remote remote, TopicSite home, TopicTables tables) {
    OriginVector first = remote.first;
    OriginVector latest = remote.latest;
    if (first == null || latest == null) {
      return false;
    }
    if (home.state() == TopicSite.State.NEW
        && latest.stampOf(home.name()) == 0
        && tables.rows() == null) {
      return true;
    }
    return latest.ends().stream()
        .map(
            end ->
                end.site().equals(home.name())
                    ? end
                    : end.upTo(Math.min(end.last(), first.lastOf(end.origin()))))
        .allMatch(tables.origins().held()::has);
  }

  private void confirm(String site, TopicTables tables, SiteHost.Log log) {
    TopicEntry entry = tables.entry();
    OriginVector confirmed = confirmedBy(site, tables);
    if (!confirmed.equals(tables.origins().confirmedBy(site))) {
      log.proposeOnce(
          List.of(entry.name(), site),
          new LogCommand.Confirm(entry.name(), entry.id(), site, confirmed));
    }
  }

  private void record(String site, TopicTables tables, SiteHost.Log log) {
    TopicEntry entry = tables.entry();
    confirm(site, tables, log);
    Wire.SiteReport report = reportOf(site, tables);
    if (report.getOldestMs() > 0
        && !entry.spec().retention().keepsNeeded()
        && context.clockMs() - report.getOldestMs() > entry.spec().retention().maxAgeMs() / 2) {
      context.warn(
          entry.name(),
          "the site "
              + site
              + " lacks events that are older than half of the topic's retention; restore its link"
              + " or set max-age to auto, or it will miss them");
    }
    // A problem must last for an interval, because each start and each change has a brief one.
    Remote remote = remoteOf(entry.name(), site);
    if (!report.getProblem().isEmpty() && remote.hadProblem) {
      context.warn(entry.name(), "the site " + site + " needs attention: " + report.getProblem());
    }
    remote.hadProblem = !report.getProblem().isEmpty();
  }

  /** Returns the remaining sites that lack something that a removed site has. */
  public List<String> undrained(TopicTables tables) {
    return tables.entry().site().others().stream()
        .filter(
            site -> {
              OriginVector latest = remoteOf(tables.entry().name(), site).confirmed;
              return latest == null
                  || !tables.origins().held().ends().stream().allMatch(latest::has);
            })
        .toList();
  }

  /** Returns the state of a topic's other sites, if this keeper leads. */
  public List<Wire.SiteReport> reportsOf(String topic) {
    TopicTables tables = importers.containsKey(topic) ? tablesOf(topic) : null;
    return tables == null
        ? rivals.reportsOf(topic)
        : tables.entry().site().others().stream().map(site -> reportOf(site, tables)).toList();
  }

  private Wire.SiteReport reportOf(String site, TopicTables tables) {
    TopicEntry entry = tables.entry();
    OriginVector held = tables.origins().held();
    OriginVector confirmed = confirmedBy(site, tables);
    Importer importer = Objects.requireNonNull(importers.get(entry.name()));
    SiteFeed feed = importer.feeds.get(site);
    long unconfirmed =
        held.ends().stream()
            .filter(end -> end.site().equals(entry.site().name()) && !confirmed.has(end))
            .mapToLong(
                end ->
                    context
                        .topics()
                        .duplicatesOf(entry.name(), end.origin())
                        .eventsIn(confirmed.lastOf(end.origin()) + 1, end.last()))
            .sum();
    Remote remote = remoteOf(entry.name(), site);
    boolean holdsUp =
        entry.site().state() != TopicSite.State.ACTIVE
            && !hasRecoveredFrom(remote, entry.site(), tables);
    String problem = feed == null ? "" : problemOf(feed, importer, entry);
    if (holdsUp) {
      problem =
          "the site "
              + entry.site().name()
              + " takes no events until it "
              + (remote.first == null
                  ? "is contacted by this one"
                  : "has imported the earlier events that this one has")
              + (problem.isEmpty() ? "" : ", but " + problem);
    }
    return Wire.SiteReport.newBuilder()
        .setHoldsUp(holdsUp)
        .setSite(site)
        .setUnconfirmed(unconfirmed)
        .setOldestMs(unconfirmed == 0 ? 0 : oldestMs(site, confirmed, tables))
        .setAwaited(
            importer.feeds.values().stream()
                .mapToLong(one -> lack(held, one.held(), site))
                .max()
                .orElse(0))
        .setReachable(feed == null || feed.isLive())
        .setProblem(problem)
        .build();
  }

  /** Returns how many events of a site one vector has beyond another. */
  private static long lack(OriginVector behind, OriginVector ahead, String site) {
    return ahead.ends().stream()
        .filter(end -> end.site().equals(site))
        .mapToLong(behind::lackOf)
        .sum();
  }

  private long oldestMs(String site, OriginVector confirmed, TopicTables tables) {
    String topic = tables.entry().name();
    Remote remote = remoteOf(topic, site);
    if (!confirmed.equals(remote.searched)
        || remote.oldestMs == 0
        || context.nowMs() - remote.searchedMs >= RECORD_MS) {
      remote.searched = confirmed;
      remote.searchedMs = context.nowMs();
      remote.oldestMs = context.topics().indexOf(topic, tables).oldestMsBeyond(confirmed);
    }
    return remote.oldestMs;
  }

  private static String problemOf(SiteFeed feed, Importer importer, TopicEntry entry) {
    if (!feed.isLive()) {
      return feed.explain();
    }
    Refusal obstacle = importer.obstacle();
    if (obstacle != null) {
      return "its events wait for the keeper here: " + obstacle.text();
    }
    Refusal remote = feed.obstacle();
    if (remote != null) {
      return "its keeper imports nothing, because " + remote.text();
    }
    return feed.differsFrom(entry)
        ? "the topic has other sites, limits or access lists there; repeat the last change"
        : "";
  }
}
