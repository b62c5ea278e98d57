package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage.IdleReport;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link Exporter} of each replicated topic, and at the leader its {@link Importer}. It
 * limits the imports that are on their way through the log, so that a catch-up does not hold up the
 * local publishers.
 */
public final class SiteExchange {
  /** The cost of the imports in the log while no local event has been stored for a while. */
  private static final long IDLE_BUDGET = 4 << 20;

  /** The least cost otherwise. They always get as much as the local events have. */
  private static final long BUSY_BUDGET = 128 << 10;

  /** The most that one round proposes, which bounds the time for checking signatures. */
  private static final long ROUND_BUDGET = 1 << 20;

  private static final long BUSY_MS = 2_000;

  /** The longest rest after a round of imports. */
  private static final long MAX_REST_MS = 50;

  private final SiteHost context;
  private final SiteHost.Log log;
  private final SiteMonitor monitor;
  private final ImportWindows windows = new ImportWindows();
  private final Map<String, Exporter> exporters = new HashMap<>();
  private final Map<String, Importer> importers;
  private final ParkedSessions parked;
  private final IdleWatch idle;

  /** The topics that have something to send, and those that have something to import. */
  private final Set<String> exporting = new LinkedHashSet<>();

  private final SequencedSet<Importer> importing = new LinkedHashSet<>();

  private Followed followed = new Followed(null, 0, 0, false);
  private long busyUntilMs = Long.MIN_VALUE;

  /** Whether the last round has left imports for which the next one has room. */
  private boolean isCutShort;

  /** When a round began that calls for a rest, or {@link Long#MAX_VALUE}. */
  private long workedSinceMs = Long.MAX_VALUE;

  private long restUntilMs = Long.MIN_VALUE;

  /**
   * The state in which it has last adapted. The store can lag behind the log, or delete ahead of
   * it.
   */
  private record Followed(
      @Nullable Sequencer sequencer, long revision, int topics, boolean leads) {}

  public SiteExchange(SiteHost context, SiteHost.Log log) {
    this.context = context;
    this.log = log;
    this.monitor = context.sites;
    this.importers = monitor.importers;
    this.parked = new ParkedSessions(context);
    this.idle = new IdleWatch(context, importers.values());
  }

  /** Adapts to the catalogue and the leadership. */
  private void follow() {
    Sequencer sequencer = context.sequencer();
    long revision = sequencer == null ? 0 : sequencer.revision() + context.storedRevision();
    boolean leads = sequencer != null && context.leads() && !context.isInDoubt();
    int topics = context.topics().names().size();
    if (sequencer == followed.sequencer
        && revision == followed.revision
        && topics == followed.topics
        && leads == followed.leads) {
      return;
    }
    followed = new Followed(sequencer, revision, topics, leads);
    for (String topic : List.copyOf(exporters.keySet())) {
      if (!Objects.requireNonNull(exporters.get(topic)).uses(monitor.tablesOf(topic))) {
        Objects.requireNonNull(exporters.remove(topic)).close();
      }
    }
    exporting.retainAll(exporters.keySet());
    monitor.retain(exporters.keySet());
    for (String topic : List.copyOf(importers.keySet())) {
      if (!leads || !exporters.containsKey(topic)) {
        Importer importer = Objects.requireNonNull(importers.remove(topic));
        importer.close();
        importing.remove(importer);
      }
    }
    for (String topic : sequencer == null ? List.<String>of() : sequencer.entries().keySet()) {
      TopicTables tables = monitor.tablesOf(topic);
      if (tables != null) {
        exporters.computeIfAbsent(topic, same -> new Exporter(context, tables));
      }
      if (tables != null && leads) {
        if (!importers.containsKey(topic)) {
          monitor.forget(topic);
        }
        Importer importer =
            importers.computeIfAbsent(topic, same -> new Importer(context, log, tables));
        importer.followSites(windows);
        importer.tick();
        importing.add(importer);
      }
    }
  }

  /** Returns the keepers of other sites that it reads from. */
  public Set<PeerId> suppliers() {
    return importers.values().stream()
        .flatMap(importer -> importer.feeds.values().stream())
        .map(SiteFeed::keeper)
        .filter(Objects::nonNull)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  public void onPull(String topic, PeerId from, Pull pull) {
    follow();
    parked.unpark(from, topic, pull.request());
    if (isPullOfRival(topic, from, pull) || context.isInDoubt()) {
      return;
    }
    Exporter exporter = exporters.get(topic);
    Refusal refusal = refusalOf(topic, from, pull);
    if (exporter == null || refusal != null) {
      Exporter.refuse(
          context, from, topic, pull, Objects.requireNonNullElse(refusal, Refusal.NOT_KEPT));
      return;
    }
    if (!exporter.onPull(from, pull, parked)) {
      return;
    }
    exporting.add(topic);
    monitor.onPull(topic, pull);
    Importer importer = importers.get(topic);
    SiteFeed feed = importer == null ? null : importer.feeds.get(pull.site());
    if (importer != null && feed != null) {
      feed.onContact(from);
      importing.add(importer);
    }
  }

  /** Handles a pull if it is permitted and concerns an ordinary topic; see {@link Rivals}. */
  private boolean isPullOfRival(String topic, PeerId from, Pull pull) {
    TopicTables tables = context.tablesOf(topic);
    if (tables == null
        || tables.entry().site().isReplicated()
        || !tables.entry().name().equals(topic)
        || !context.topics().has(topic)
        || context.topics().refusalOfSiteKeeper(topic, from) != null) {
      return false;
    }
    if (context.isJustRestored() && Rivals.isSuccessor(pull, tables)) {
      if (pull.continues()) {
        Exporter.refuse(context, from, topic, pull, Refusal.BUSY); // A new session names the sites.
      } else {
        log.rejoin(topic, pull);
      }
    } else if (!context.isInDoubt()) {
      monitor.rivals.onPull(topic, pull);
      OriginVector held = tables.asOrigins(pull.site());
      var inventory = new Shipment.Inventory(held, null, 0, List.of(), null, false, 0);
      context.send(
          from,
          topic,
          new Supply(pull.request(), 0, Shipment.EMPTY, inventory, Refusal.OTHER_TOPIC));
    }
    return true;
  }

  public void onIdleCheck(PeerId from) {
    follow();
    context.send(from, Envelope.GROUP, parked.onCheck(from));
  }

  public void onIdleReport(PeerId from, IdleReport report) {
    idle.onReport(from, report);
  }

  private @Nullable Refusal refusalOf(String topic, PeerId from, Pull pull) {
    TopicTables tables = monitor.tablesOf(topic);
    if (tables == null) {
      Manifest stored = context.manifestOf(topic);
      return stored != null && stored.site().isReplicated() ? Refusal.NO_LEADER : Refusal.NOT_KEPT;
    }
    Refusal denial = context.topics().refusalOfSiteKeeper(topic, from);
    if (denial != null) {
      return denial;
    }
    // A topic without a shared ID was declared by release 1.2, which has no tables.
    if (tables.entry().site().contradicts(pull.sharedId())
        || (tables.rows() != null && pull.sharedId() == 0)) {
      return Refusal.OTHER_TOPIC;
    }
    return tables.entry().site().others().contains(pull.site()) ? null : Refusal.SITE_REMOVED;
  }

  public void onSupply(String topic, PeerId from, Supply supply) {
    follow();
    Importer importer = importers.get(topic);
    if (importer != null) {
      monitor.suppliedMs.replace(from, context.nowMs());
      for (SiteFeed feed : importer.feeds.values()) {
        if (feed.awaits(from, supply)) {
          feed.onSupply(from, supply);
          Shipment.Inventory inventory = supply.inventory();
          if (inventory != null && inventory.isPaused() && feed.isLive()) {
            monitor.onHeld(topic, feed.site, inventory.held().copy());
          }
        }
      }
      importing.add(importer);
    }
  }

  public void onConnectionChanged(PeerId peer, boolean isUp) {
    monitor.suppliedMs.compute(peer, (same, known) -> isUp ? Long.valueOf(Long.MIN_VALUE) : null);
    importers
        .values()
        .forEach(
            importer ->
                importer.feeds.values().forEach(feed -> feed.onConnectionChanged(peer, isUp)));
  }

  /** Takes note of a record that the log has just produced. */
  public void onRecord(KeptBatch record) {
    Lineage lineage = record.lineage();
    if (lineage != null && exporters.containsKey(record.stream().topic())) {
      exporting.add(record.stream().topic());
    }
    if (lineage == null || lineage.place().site().equals(lineage.home())) {
      busyUntilMs = context.nowMs() + BUSY_MS;
    }
  }

  public void tick() {
    follow();
    parked.tick();
    idle.tick();
    for (Importer importer : importers.values()) {
      if (!importer.isParked()) {
        importer.tick();
        importing.add(importer);
      }
    }
    monitor.tick(log);
  }

  /** Proposes the imports that the budget allows. */
  public void propose() {
    follow();
    boolean isResting = isResting();
    if (importing.isEmpty()) {
      return;
    }
    importing.forEach(Importer::settle);
    long pending = importing.stream().mapToLong(Importer::pendingCost).sum();
    boolean isBusy = context.nowMs() < busyUntilMs;
    long least = isResting ? 0 : BUSY_BUDGET;
    long total = isBusy ? Math.max(least, log.openBytes() - pending) : IDLE_BUDGET;
    long budget = Math.min(ROUND_BUDGET, total - pending);
    for (int turns = importing.size(); turns > 0 && budget > 0; turns--) {
      Importer importer = importing.removeFirst();
      importing.add(importer);
      budget -= importer.propose(budget);
    }
    isCutShort = budget <= 0 && (context.isLone() || total - pending > ROUND_BUDGET);
    if (isCutShort && isBusy && !isResting) {
      workedSinceMs = context.nowMs();
    }
  }

  /**
   * No commit paces the rounds of a lone keeper, so its imports would take all of its time. Beside
   * local events, they rest for as long as they have worked.
   */
  private boolean isResting() {
    if (workedSinceMs != Long.MAX_VALUE) {
      restUntilMs = context.nowMs() + Math.min(MAX_REST_MS, context.nowMs() - workedSinceMs);
      workedSinceMs = Long.MAX_VALUE;
    }
    return context.nowMs() < restUntilMs;
  }

  /**
   * Sends the records and the pulls that are due, after the round's records are durable. Returns
   * the delay in milliseconds after which it needs another round, or -1.
   */
  public long send() {
    follow();
    for (Importer importer : importing) {
      importer.settle();
      importer.pull();
    }
    assert importing.stream()
        .flatMap(one -> one.feeds.values().stream())
        .allMatch(SiteFeed::holdsInvariants);
    importing.removeIf(importer -> !importer.isBusy());
    exporting.removeIf(topic -> !Objects.requireNonNull(exporters.get(topic)).advance());
    if (!exporting.isEmpty()) {
      return 0;
    }
    return isCutShort && !importing.isEmpty()
        ? Math.max(context.nowMs(), restUntilMs) - context.nowMs()
        : -1;
  }
}
