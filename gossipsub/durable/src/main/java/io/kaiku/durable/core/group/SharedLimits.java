package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.RowTable;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.ArrayList;
import java.util.List;

/**
 * Divides the tables of a group among its topics, so that one cannot use up what the others need.
 */
final class SharedLimits {
  /**
   * Each topic may use the producer limit divided by this number, even if other topics have reached
   * the limit.
   */
  private static final long RESERVED_SHARES = 1_000;

  /**
   * The limit of event IDs divided by this number is a reserve for the topics that have not filled
   * it.
   */
  private static final long ID_RESERVE_DIVISOR = 4;

  private final GroupContext context;

  SharedLimits(GroupContext context) {
    this.context = context;
  }

  /**
   * Returns a topic's event IDs. It may have what the others leave of the limit, or half of what
   * they leave of the limit and the reserve together.
   */
  Limit.Usage idsOf(TopicTables tables, Sequencer sequencer) {
    long limit = context.config.limits().ids();
    long left = limit - (sequencer.ids() - tables.ids());
    long share = Math.max(left, (left + limit / ID_RESERVE_DIVISOR) / 2);
    return new Limit.Usage(Limit.EVENT_IDS, tables.ids(), Math.max(1, share));
  }

  /**
   * Running publishers have room beyond the limit, because their next batches release their earlier
   * ones.
   */
  boolean excludesProducer(StreamId stream, TopicTables tables, Sequencer sequencer) {
    long limit = context.config.limits().producers();
    return sequencer.producers() >= (tables.knows(stream) ? 2 : 1) * limit
        && RESERVED_SHARES * tables.producers() >= limit;
  }

  /** Returns the keys of all tables. Tombstones count once they exceed half of the limit. */
  Limit.Usage keys(Sequencer sequencer) {
    long limit = context.config.limits().keys();
    long keys = 0;
    long rows = 0;
    for (RowTable table : sequencer.rows().values()) {
      keys += table.index().keys();
      rows += table.index().size();
    }
    return new Limit.Usage(Limit.KEYS, Math.max(keys, rows - limit / 2), limit);
  }

  /**
   * Imports have room for half as many keys again. Sites that fill a table at the same time would
   * otherwise block each other's deletions.
   */
  boolean excludesImportedKeys(Sequencer sequencer) {
    Limit.Usage keys = keys(sequencer);
    return keys.used() >= keys.max() + keys.max() / 2;
  }

  List<Limit.Usage> usageOf(String topic) {
    Sequencer sequencer = context.sequencer();
    TopicTables tables = context.tablesOf(topic);
    if (sequencer == null || tables == null) {
      return List.of();
    }
    RowTable rows = tables.rows();
    List<Limit.Usage> usage =
        new ArrayList<>(
            List.of(
                rows == null ? idsOf(tables, sequencer) : keys(sequencer),
                producers(sequencer),
                context.checkpoints.usage()));
    long maxBytes = tables.entry().spec().retention().maxBytes();
    if (rows != null && maxBytes < Long.MAX_VALUE) {
      usage.add(new Limit.Usage(Limit.SIZE, rows.index().liveBytes(), maxBytes));
    }
    return usage;
  }

  /**
   * Returns the usage of the whole group. A high number of event IDs has its largest topic as the
   * holder.
   */
  List<Limit.Usage> usage() {
    CatalogueConfig.Limits limits = context.config.limits();
    var topics = new Limit.Usage(Limit.TOPICS, context.catalogue.entries().size(), limits.topics());
    Sequencer sequencer = context.sequencer();
    if (sequencer == null) {
      return List.of(topics);
    }
    var ids = new Limit.Usage(Limit.EVENT_IDS, sequencer.ids(), limits.ids());
    return List.of(
        ids.isHigh()
            ? new Limit.Usage(ids.limit(), ids.used(), ids.max(), sequencer.topicWithMostIds())
            : ids,
        producers(sequencer),
        context.checkpoints.usage(),
        topics);
  }

  private Limit.Usage producers(Sequencer sequencer) {
    return new Limit.Usage(
        Limit.PRODUCERS, sequencer.producers(), context.config.limits().producers());
  }
}
