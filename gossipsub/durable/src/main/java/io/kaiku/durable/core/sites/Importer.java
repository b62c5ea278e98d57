package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.OriginTable;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Proposes what the leader reads of a replicated topic from the other sites. It takes the items of
 * each {@link SiteFeed} in their order, and a feed waits while this site lacks what its head needs.
 */
final class Importer implements FeedRouting.Progress {
  /** How long an import may be on its way through the log before all are proposed again. */
  private static final long TIMEOUT_MS = 10_000;

  /** The bytes whose transfer costs about as much as the check of a signature. */
  private static final int SIGNATURE_BYTES = 8 << 10;

  /** The same for the other work on a record. */
  private static final int RECORD_BYTES = 1 << 10;

  final SequencedMap<String, SiteFeed> feeds = new LinkedHashMap<>();

  private final SiteHost context;
  private final SiteHost.Log log;
  private final TopicTables tables;
  private final String topic;
  private final FeedRouting routing = new FeedRouting(feeds, this);

  private final Deque<Proposed> proposed = new ArrayDeque<>();
  private final OriginVector pending = new OriginVector();
  private long pendingCost;
  private long generation;
  private boolean needsReload;

  /** A command on its way through the log, with the digest of the tables after it. */
  private record Proposed(long digest, long cost, @Nullable SiteFeed feed, long sinceMs) {}

  Importer(SiteHost context, SiteHost.Log log, TopicTables tables) {
    this.context = context;
    this.log = log;
    this.tables = tables;
    this.topic = tables.entry().name();
    this.generation = log.generation();
  }

  /** Opens and closes feeds until they are those of the topic's other sites. */
  void followSites(ImportWindows windows) {
    TopicSite site = tables.entry().site();
    List<String> wanted = site.isRemoved() ? List.of() : site.others();
    feeds.values().stream().filter(feed -> !wanted.contains(feed.site)).forEach(SiteFeed::close);
    feeds.keySet().retainAll(wanted);
    for (String other : wanted) {
      feeds.computeIfAbsent(other, same -> new SiteFeed(context, topic, other, windows.open()));
    }
  }

  void close() {
    feeds.values().forEach(SiteFeed::close);
  }

  @Override
  public boolean has(OriginEnd end) {
    return pending.lastOf(end.origin()) >= end.last() || tables.origins().held().has(end);
  }

  @Override
  public long lastOf(long origin) {
    return Math.max(pending.lastOf(origin), tables.origins().held().lastOf(origin));
  }

  /** Returns the cost of its commands that are on their way through the log. */
  long pendingCost() {
    return pendingCost;
  }

  /** Returns whether it must advance in each round. */
  boolean isBusy() {
    return !proposed.isEmpty()
        || feeds.values().stream().anyMatch(feed -> feed.queue.head() != null);
  }

  /** Returns whether it has nothing to do until a feed is woken. */
  boolean isParked() {
    for (SiteFeed feed : feeds.values()) {
      if (!feed.isParked()) {
        return false;
      }
    }
    return proposed.isEmpty();
  }

  /** Returns whether it sends no pulls, and will import nothing that it has already received. */
  boolean isPaused() {
    return context.topics().isFull(topic)
        && proposed.isEmpty()
        && feeds.values().stream().allMatch(SiteFeed::isNew);
  }

  /** Returns why the imports wait, or null. */
  @Nullable Refusal obstacle() {
    Refusal refusal = context.topics().refusalOfImports(topic);
    if (refusal == null && tables.rows() != null && context.hasExcessKeys()) {
      return Refusal.KEY_LIMIT;
    }
    return refusal == null && context.isLogFull() ? Refusal.LOG_LIMIT : refusal;
  }

  void tick() {
    feeds.values().forEach(SiteFeed::tick);
    if (obstacle() == null) {
      routing.tick(context.nowMs());
    }
  }

  /** Forgets the commands that the log has applied, or all of them if it may have lost one. */
  void settle() {
    long digest = tables.origins().digest();
    if (proposed.stream().anyMatch(command -> command.digest == digest)) {
      Proposed applied;
      do {
        applied = proposed.remove();
        pendingCost -= applied.cost;
      } while (applied.digest != digest);
    }
    if (!proposed.isEmpty()
        && (generation != log.generation()
            || context.nowMs() - proposed.getFirst().sinceMs > TIMEOUT_MS)) {
      proposed.clear();
      pendingCost = 0;
      feeds.values().forEach(SiteFeed::restart);
    }
    generation = log.generation();
    if (proposed.isEmpty()) {
      pending.clear();
    }
  }

  /** Proposes imports up to about a cost, and returns the cost of those that it has proposed. */
  long propose(long budget) {
    long before = pendingCost;
    boolean mayPropose = context.knowsTime() && obstacle() == null;
    for (int idle = 0; mayPropose && idle < feeds.size() && pendingCost - before < budget; ) {
      SiteFeed feed = feeds.firstEntry().getValue();
      feeds.putLast(feed.site, feed);
      idle = takeHead(feed) ? 0 : idle + 1;
      if (idle == feeds.size() && (skipCleaned() || skipGap())) {
        idle = 0;
      }
    }
    return pendingCost - before;
  }

  /** Returns whether it has removed the head of a feed. */
  private boolean takeHead(SiteFeed feed) {
    FeedQueue.Item item = feed.queue.head();
    if (item == null) {
      return false;
    }
    if (!has(item.end())) {
      KeptBatch record = item.record();
      if (record == null) {
        return false;
      }
      OriginPlace place = OriginPlace.of(record, feed.site);
      if (place.first() > lastOf(place.origin()) + 1) {
        // The sender has counted the earlier events as present, because this site forgot them.
        feed.queue.insertGap(item.end().upTo(place.first() - 1), record.timeMs());
        return false;
      }
      FeedQueue.Run run = Objects.requireNonNull(item.run());
      long cost = item.weight() + RECORD_BYTES + (run.isAuthentic ? 0 : SIGNATURE_BYTES);
      run.isAuthentic = run.isAuthentic || context.topics().isSigned(run.last);
      if (!run.isAuthentic) {
        feed.onInvalid();
        return false;
      }
      KeptBatch.Header header = record.header();
      add(
          new LogCommand.Import(
              tables.entry().id(),
              digest(),
              place,
              record.signed(),
              header.acknowledged(),
              header.duplicates(),
              header.copies()),
          item.end(),
          cost,
          feed);
    }
    feed.removeHead();
    return true;
  }

  /**
   * Returns whether this site has a part of a table, and the others have cleaned what would follow.
   * That may have included the tombstones of its rows.
   */
  boolean needsReload() {
    return needsReload;
  }

  /**
   * Lets an empty site pass over all that one other site has cleaned. The rest of that site's log
   * has all rows. It takes no gap of a second site, which can have other copies of them.
   */
  private boolean skipCleaned() {
    if (tables.rows() == null || !tables.origins().held().ends().isEmpty() || !proposed.isEmpty()) {
      return false;
    }
    for (SiteFeed feed : feeds.values()) {
      var ends = new OriginVector();
      feed.queue
          .leadingGaps()
          .filter(this::isCleaned)
          .map(FeedQueue.Item::end)
          .forEach(ends::raise);
      if (!ends.ends().isEmpty()) {
        ends.ends().forEach(end -> track(end, RECORD_BYTES, null));
        log.propose(new LogCommand.SkipAll(topic, tables.entry().id(), ends));
        return true;
      }
    }
    return false;
  }

  private boolean isCleaned(FeedQueue.Item gap) {
    return tables.rows() != null && gap.goneMs() == Shipment.CLEANED_MS;
  }

  private boolean skipGap() {
    FeedQueue.Item gap =
        feeds.values().stream().anyMatch(feed -> feed.queue.isAtGap())
            ? routing.nextGap(context.nowMs())
            : null;
    needsReload = gap != null && isCleaned(gap);
    if (gap != null && !needsReload) {
      TopicEntry entry = tables.entry();
      boolean isLoss = gap.goneMs() > entry.site().joinedMs();
      add(
          new LogCommand.Skip(topic, entry.id(), digest(), gap.end(), isLoss),
          gap.end(),
          RECORD_BYTES,
          null);
    }
    return gap != null && !needsReload;
  }

  private long digest() {
    return proposed.isEmpty() ? tables.origins().digest() : proposed.getLast().digest;
  }

  private void add(LogCommand command, OriginEnd end, long cost, @Nullable SiteFeed feed) {
    track(end, cost, feed);
    log.propose(command);
  }

  private void track(OriginEnd end, long cost, @Nullable SiteFeed feed) {
    needsReload = false;
    proposed.add(new Proposed(OriginTable.digestAfter(digest(), end), cost, feed, context.nowMs()));
    pending.raise(end);
    pendingCost += cost;
  }

  /**
   * Sends the pulls that are due. The other site takes them as a confirmation, so they must state
   * only what is durable. A restored site also relies on the first one to include all that this
   * site will ever import of its earlier records. With a full disk, the inventory of a {@linkplain
   * #isPaused paused} site tells it that instead.
   */
  void pull() {
    if (context.topics().isFull(topic)) {
      feeds.values().stream().filter(feed -> !feed.isNew()).forEach(SiteFeed::restart);
      return;
    }
    for (SiteFeed feed : feeds.values()) {
      if (!feed.isNew() || proposed.stream().noneMatch(command -> feed.equals(command.feed))) {
        feed.pull(tables.entry().site(), tables.origins());
      }
    }
  }
}
