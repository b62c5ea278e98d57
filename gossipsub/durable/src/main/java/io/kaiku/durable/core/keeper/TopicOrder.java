package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The order of a log, whose records {@link OrderedTopics} passes in. Only the log makes events
 * stable and durable. The group's pulses report changes, so an idle topic polls no keeper.
 */
final class TopicOrder implements Order {
  final Keeper keeper;
  final TopicWriter records;
  final RowCleaner cleaner;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final GroupView group;
  private final EarlyDeletion earlyDeletion;
  private final RowServer rows;

  TopicOrder(Keeper.Config config, KeeperHost host, GroupView group) {
    this.group = group;
    context = new KeeperContext(config, host, this);
    streams = new StreamIndex(context);
    earlyDeletion = new EarlyDeletion(context, streams, group);
    rows = new RowServer(context, streams, group);
    cleaner = new RowCleaner(context, rows);
    keeper = new Keeper(config, context, context.load(), streams, host);
    records = new TopicWriter(context, streams, keeper.appender, group);
  }

  @Override
  public List<Wire.SiteReport> sites() {
    return group.sitesOf(context.topic);
  }

  @Override
  public Trimming trimming() {
    return group.optionsOf(context.topic).trimming();
  }

  @Override
  public boolean knowsSettings() {
    return group.agreedClockMs() > 0;
  }

  @Override
  public List<Hold> holdsOfSites() {
    TopicTables tables = group.tablesOf(context.topic);
    return context.manifest.site().others().stream()
        .map(
            site ->
                new Hold(
                    Hold.Kind.SITE,
                    site,
                    tables == null
                        ? Hold.UNKNOWN_MS
                        : new OriginIndex(context, streams, tables).neededFromMs(site)))
        .toList();
  }

  @Override
  public @Nullable Refusal refusalOf(PeerId from, DurableMessage request) {
    if (request instanceof Locate locate && locate.start().offset() > 0) {
      if (context.isPostbox) {
        return Refusal.NO_OFFSETS;
      }
      return locate.start().offset() > endOffset() + 1 ? Refusal.BEYOND_END : null;
    }
    return null;
  }

  @Override
  public DurableMessage respondTo(DurableMessage.GetRow request) {
    return context.manifest.table() == null
        ? Order.super.respondTo(request)
        : rows.respondTo(request);
  }

  @Override
  public @Nullable Refusal refusal() {
    return group.refusal();
  }

  @Override
  public @Nullable Leadership leader() {
    return group.leader();
  }

  @Override
  public long clockMs() {
    return group.medianClockMs();
  }

  @Override
  public long lastOffset() {
    return context.isPostbox ? 0 : streams.lastEventUpTo(endOffset());
  }

  /** Returns the last offset that an event or a duplicate has taken up. */
  private long endOffset() {
    TopicTables tables = group.tablesOf(context.topic);
    return tables == null ? 0 : tables.lastOffset(0);
  }

  @Override
  public Set<PeerId> authors() {
    TopicTables tables = group.tablesOf(context.topic);
    return tables == null ? streams.authors() : tables.authors();
  }

  @Override
  public long eventsOf(PeerId author) {
    TopicTables tables = group.tablesOf(context.topic);
    return tables == null ? streams.eventsOf(author) : tables.eventsOf(author, context.horizonMs);
  }

  @Override
  public List<Limit.Usage> usage() {
    List<Limit.Usage> usage = new ArrayList<>(group.usageOf(context.topic));
    if (context.isPostbox) {
      usage.add(new Limit.Usage(Limit.RECIPIENTS, streams.all().size(), StreamIndex.MAX_STREAMS));
    }
    return usage;
  }

  /** A stream can have been closed before its last batches. */
  @Override
  public long limitOf(StreamIndex.KeptStream stream) {
    return stream.stable;
  }

  /**
   * The tables forget a stream twice the topic's age after its last event, although its events may
   * still be needed. The other keepers then know where it has ended.
   */
  @Override
  public long stableOf(StreamIndex.KeptStream stream, long reported) {
    if (reported <= stream.stable) {
      return stream.stable;
    }
    TopicTables tables = group.tablesOf(context.topic);
    return tables != null
            && tables.endOf(stream.id) == null
            && stream.lastMs < context.manifest.forgetBeforeMs(group.logTimeMs())
        ? reported
        : stream.stable;
  }

  @Override
  public boolean needsPoll(PeerId other, BooleanSupplier hasNews) {
    return hasNews.getAsBoolean() && group.hears(other);
  }

  @Override
  public boolean copiesTopic(PeerId peer) {
    return context.manifest.isKeeper(peer) || group.isPlanned(peer);
  }

  @Override
  public boolean mayRespond(PeerId other) {
    return group.hears(other);
  }

  @Override
  public long validSinceMs() {
    return Long.MIN_VALUE;
  }

  @Override
  public Manifest manifestForKeeper(long version) {
    return context.manifest.withoutAccessLists();
  }

  @Override
  public boolean restore(KeptBatch record) {
    return records.write(record);
  }

  @Override
  public boolean writeWaiting() {
    records.writeWaiting();
    return records.unwrittenBytes() == 0;
  }

  /** The keepers hold the same events, so they need to agree only on the time. */
  @Override
  public long agreeOnHorizon(Expiry expiry) {
    long agreedMs = group.agreedClockMs();
    if (agreedMs > 0) {
      expiry.moveHorizon(expiry.proposalAt(Math.min(agreedMs, context.clockMs)));
    }
    // A stream can expire before this keeper has copied any of its events.
    for (StreamIndex.KeptStream stream : streams.all()) {
      if (stream.lastMs < context.horizonMs && context.store.held(stream.id).isEmpty()) {
        streams.markGone(stream, Ranges.of(1, stream.stable));
      }
    }
    rows.release(keeper.holds);
    earlyDeletion.run();
    return group.deletableBeforeMs(context.horizonMs);
  }

  @Override
  public void applyPurge() {
    long purged = group.optionsOf(context.topic).purged();
    for (StreamIndex.KeptStream stream :
        purged == 0 ? List.<StreamIndex.KeptStream>of() : streams.all()) {
      streams.markGone(
          stream, Ranges.of(1, Math.min(stream.stable, lastPurgedIn(stream.id, purged))));
    }
  }

  private static long lastPurgedIn(StreamId stream, long purged) {
    LogStream fields = LogStream.of(stream);
    return fields == null ? Long.MAX_VALUE : Math.max(0, purged - fields.base());
  }

  @Override
  public boolean syncsBatches() {
    return false;
  }
}
