package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.StoredTopic;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Rebuilds the tables of a keeper without a log from its last checkpoint and the records after it.
 *
 * <p>A store that was not closed cleanly may be a copy that lacks records which readers have seen,
 * as after a database's failover. Its streams are therefore closed, so that no position is given to
 * other events.
 */
final class TableRecovery {
  /**
   * With this many closed streams, a stream is closed only if records are missing. Otherwise each
   * crash would add a stream to the position of every subscription.
   */
  private static final int MAX_PRECAUTIONS = 32;

  /**
   * The corresponding limit on all streams of a postbox, where each subscription reads only a few
   * of the streams.
   */
  private static final int MAX_POSTBOX_PRECAUTIONS = 1_024;

  private final GroupContext context;
  private final Sequencer sequencer;
  private final String topic;
  private final TopicStore store;
  private final TopicTables tables;
  private final Map<StreamId, StreamState> saved = new TreeMap<>();

  private TableRecovery(GroupContext context, Sequencer sequencer, String topic) {
    this.context = context;
    this.sequencer = sequencer;
    this.topic = topic;
    this.store = context.store.topic(topic);
    this.tables = Objects.requireNonNull(sequencer.tablesOf(topic));
    StoredTopic.read(context.store, topic)
        .streams()
        .forEach(state -> saved.put(state.stream(), state));
  }

  /** Returns the tables with which this keeper begins a log as its only member. */
  static Sequencer recover(GroupContext context) {
    StoredMembership membership = context.membership;
    GroupPlan alone = GroupPlan.of(context.config.self(), context.config.dataCentre());
    Roster roster = membership.roster;
    if (membership.isReplaced
        && !membership.isFounding
        && roster != null
        && roster.version() < membership.revision) {
      // Clients follow the highest version, and may have seen later ones than a copy has.
      membership.revision = Math.max(membership.revision, context.clockMs);
      roster = null;
    }
    if (roster == null
        || !(membership.isFounding || (roster.plan().equals(alone) && roster.isSettled()))) {
      roster = new Roster(membership.revision + 1, alone.keepers(), alone, true);
    }
    Sequencer checkpoint = context.system.readSequencer();
    Sequencer sequencer = checkpoint == null ? new Sequencer(roster) : checkpoint;
    sequencer.restart(
        context.catalogue.entries(), roster, Math.max(membership.revision, roster.version()));
    context
        .topics
        .names()
        .forEach(topic -> new TableRecovery(context, sequencer, topic).run(checkpoint != null));
    if (membership.isReplaced) {
      sequencer.markRestored();
    }
    return sequencer;
  }

  private void run(boolean hasCheckpoint) {
    Set<StreamId> streams =
        new TreeSet<>(
            Comparator.comparingInt(LogStream::termOf).thenComparing(Comparator.naturalOrder()));
    streams.addAll(store.streams());
    streams.addAll(saved.keySet());
    tables.ends().forEach(end -> streams.add(end.stream()));
    long closed =
        tables.ends().stream()
            .filter(end -> !end.isOpen() && LogStream.termOf(end.stream()) > 0)
            .count();
    boolean mayBeCautious =
        Mailbox.isPostbox(topic)
            ? streams.size() < MAX_POSTBOX_PRECAUTIONS
            : closed < MAX_PRECAUTIONS;
    boolean closes =
        context.membership.isReplaced || (mayBeCautious && !context.membership.hasStoppedCleanly);
    for (StreamId stream : streams) {
      StreamEnd known = tables.endOf(stream);
      if (known == null || known.isOpen()) {
        recover(stream, known == null ? 0 : known.last(), closes, hasCheckpoint);
      }
    }
  }

  private void recover(StreamId stream, long checkpointed, boolean closes, boolean hasCheckpoint) {
    StreamState state =
        saved.getOrDefault(stream, new StreamState(stream, Ranges.EMPTY, Ranges.EMPTY, 0, 0));
    long last = Math.max(checkpointed, state.stable());
    if (LogStream.termOf(stream) > 0) {
      last = Math.max(last, provenDurable(stream));
      last = store.held(stream).runEnd(last + 1);
      replay(stream, hasCheckpoint ? checkpointed : lastIrrelevant(stream, last), last);
    }
    StreamEnd end = tables.endOf(stream);
    Ranges present = store.held(stream).union(state.gone());
    long timeMs =
        Math.max(
            Math.max(state.lastMs(), store.newestTimeOf(stream)), end == null ? 0 : end.timeMs());
    if (closes || end == null || end.last() != last || present.highest() != last) {
      tables.setEnd(
          new StreamEnd(
              stream,
              last,
              timeMs,
              end == null ? sequencer.ageMs() : end.ageMs(),
              Bytes.EMPTY,
              end == null ? 0 : Math.max(0, end.stampMs() - timeMs)));
    }
    long missing = Ranges.of(1, last).minus(present).count();
    Manifest.Retention retention = context.host.manifest(topic).retention();
    if (missing > 0
        && (retention.keepsNeeded() || context.clockMs - timeMs < retention.maxAgeMs())) {
      context.emit(
          topic,
          new KeeperEvent.Loss(
              missing
                  + " acknowledged events are missing from the store, and consumers wait for them;"
                  + " restore a backup, or skip them with kaiku store give-up"));
    }
  }

  /**
   * Returns the event number up to which the stream is known to have been synced. A gap below this
   * number is damage. A gap above it is a write that a power cut has interrupted, which was never
   * acknowledged.
   */
  private long provenDurable(StreamId stream) {
    while (!store.held(stream).isEmpty()) {
      KeptBatch newest = KeptBatch.read(store, stream, store.held(stream).highest());
      if (newest != null) {
        return newest.first() - 1 - newest.header().unsynced();
      }
    }
    return 0;
  }

  /**
   * Returns an event up to which the records are too old to matter, so that a lost checkpoint does
   * not cost a read of all of them. It goes by the running time, as the tables do, because the
   * clock may have jumped.
   */
  private long lastIrrelevant(StreamId stream, long last) {
    long sinceMs = ageOf(stream, last, 0) - tables.memoryMs();
    long back = tables.isReplicated() ? Lineage.INDEX_INTERVAL : 1;
    while (back < last && ageOf(stream, last - back, sinceMs) >= sinceMs) {
      back *= 2;
    }
    return Math.max(0, last - back);
  }

  private long ageOf(StreamId stream, long number, long ifMissingMs) {
    KeptBatch record = number == 0 ? null : KeptBatch.read(store, stream, number);
    return record == null ? ifMissingMs : record.header().ageMs();
  }

  private void replay(StreamId stream, long after, long last) {
    long done = after;
    while (true) {
      Ranges rest = store.held(stream).intersect(Ranges.of(done + 1, last));
      if (rest.isEmpty()) {
        return;
      }
      KeptBatch record = KeptBatch.read(store, stream, rest.first(0));
      if (record != null) {
        sequencer.replay(record);
        done = record.last();
      }
    }
  }
}
