package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.order.Ruling;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Passes committed entries through the {@link Sequencer} into the store.
 *
 * <p>After a restart, the log begins before the state of the store. Until it has reached that
 * state, the store keeps its topics, and only compares or completes their records.
 */
final class Applier implements Sequencer.Output {
  /**
   * No further entry is applied once this many bytes of records wait for disk space. Below this
   * limit, an entry that deletes a topic can still free space.
   */
  private static final long MAX_UNWRITTEN_BYTES = 16 << 20;

  private final GroupContext context;
  private final BiConsumer<Batch, Ruling> results;
  private final Consumer<KeptBatch> observer;
  private final List<Bytes> imported = new ArrayList<>();

  /** The records of the last entry, until the store has that entry's catalogue. */
  private final Deque<KeptBatch> records = new ArrayDeque<>();

  /** Whether the store may not know where some streams end. */
  private boolean needsEnds;

  private boolean isBlocked;

  Applier(GroupContext context, BiConsumer<Batch, Ruling> results, Consumer<KeptBatch> observer) {
    this.observer = observer;
    this.context = context;
    this.results = results;
  }

  boolean canApply() {
    return !context.isStopped()
        && !isBlocked
        && context.topics.unwrittenBytes() < MAX_UNWRITTEN_BYTES;
  }

  /** Returns whether all records of the applied entries have been passed to their topics. */
  boolean hasPassedRecords() {
    return records.isEmpty();
  }

  /** Replaces the sequencer, and brings the store to the state of the new one. */
  void install(Sequencer sequencer) {
    if (context.role() instanceof KeeperRole.Applying role) {
      role.sequencer = sequencer;
      context.checkpoints.reset();
      needsEnds = true;
      settle();
    }
  }

  void onSnapshot(GroupLog.Snapshot snapshot) throws MalformedException {
    if (isNew(snapshot.index())) {
      install(Sequencer.decode(snapshot.tables()));
      context.checkpoints.onSnapshot(snapshot.index(), snapshot.tables());
    }
  }

  /**
   * Applies an entry of a group's log and returns it, or returns null if it has been applied
   * before.
   */
  @Nullable LogEntry onCommitted(GroupLog.Committed committed) throws MalformedException {
    if (!isNew(committed.index())) {
      return null;
    }
    LogEntry entry = LogEntry.decode(committed.entry());
    for (LogCommand command : entry.commands()) {
      if (context.sequencer() == null && command instanceof LogCommand.ImportPart part) {
        onImport(part);
      }
    }
    Sequencer sequencer = context.sequencer();
    if (sequencer != null) {
      apply(sequencer, committed.index(), entry);
    }
    return entry;
  }

  private boolean isNew(long index) {
    Sequencer sequencer = context.sequencer();
    return sequencer == null || index > sequencer.mark().index();
  }

  private void onImport(LogCommand.ImportPart part) throws MalformedException {
    if (part.position() == 0) {
      imported.clear();
    }
    if (part.position() != imported.stream().mapToInt(Bytes::size).sum()) {
      return;
    }
    imported.add(part.part());
    if (part.position() + part.part().size() == part.totalBytes()) {
      Bytes tables = Bytes.join(imported.toArray(Bytes[]::new));
      imported.clear();
      if (Sha256.of(tables).equals(part.digest())) {
        install(Sequencer.decode(tables));
      }
    }
  }

  void apply(Sequencer sequencer, long index, LogEntry entry) {
    sequencer.apply(index, entry, this);
    context.checkpoints.onEntry(entry);
    settle();
    if (entry.commands().stream().anyMatch(LogCommand.Checkpoint.class::isInstance)) {
      context.checkpoints.onCheckpoint(sequencer);
    }
  }

  @Override
  public void onRecord(KeptBatch record, long lost) {
    records.add(record);
    observer.accept(record);
    context.checkpoints.onRecord(record.timeMs());
    if (lost > 0 && context.leads()) {
      context.emit(
          record.stream().topic(),
          new KeeperEvent.Loss(
              "the publisher "
                  + record.signed().stream().author()
                  + " reports "
                  + lost
                  + " acknowledged events that the topic does not have; a keeper's store has"
                  + " probably been rolled back"));
    }
  }

  @Override
  public void onResult(Batch batch, Ruling ruling) {
    results.accept(batch, ruling);
  }

  @Override
  public void onLoss(String topic, String text) {
    if (context.leads()) {
      context.emit(topic, new KeeperEvent.Loss(text));
    }
  }

  /** Brings the store to the state of the sequencer, as far as there is space. */
  void settle() {
    Sequencer sequencer = context.sequencer();
    StoredMembership membership = context.membership;
    if (sequencer == null || !(context.role() instanceof KeeperRole.Applying role)) {
      return;
    }
    isBlocked = false;
    if (sequencer.mark().index() >= membership.mark.index()) {
      if (!sequencer.hasApplied(membership.mark)) {
        context.onLogRolledBack();
      } else if (sequencer.revision() >= membership.revision
          && (needsEnds || context.storedRevision() != sequencer.revision())) {
        follow(role, sequencer);
      }
    }
    while (!isBlocked && !context.isStopped() && !records.isEmpty()) {
      // A stream must not become readable before the ends of the earlier ones are known.
      context.topics.write(takeRun(), membership.isMember() && !needsEnds);
    }
  }

  /** Removes the next record, and those of its stream that follow it directly. */
  private List<KeptBatch> takeRun() {
    List<KeptBatch> run = new ArrayList<>();
    do {
      run.add(records.remove());
    } while (!records.isEmpty() && records.getFirst().stream().equals(run.getFirst().stream()));
    return run;
  }

  private void follow(KeeperRole.Applying role, Sequencer sequencer) {
    String clash = context.catalogue.clashWith(sequencer);
    if (clash != null) {
      context.stop(
          "its group has the ordered topic "
              + clash
              + ", under whose name its store has other events that have publisher order; back"
              + " them up, and remove that topic from the stopped store");
      return;
    }
    try {
      saveRevision(sequencer);
      context.catalogue.follow(sequencer);
      if (needsEnds) {
        context.catalogue.setEnds(sequencer);
      }
      needsEnds = false;
      role.storedRevision = sequencer.revision();
    } catch (StoreException.Full e) {
      context.emit(Envelope.GROUP, new KeeperEvent.Full(String.valueOf(e.getMessage())));
      isBlocked = true;
    }
  }

  /**
   * Saves the catalogue's revision. A keeper that has never had an ordered topic writes nothing.
   */
  private void saveRevision(Sequencer sequencer) {
    StoredMembership membership = context.membership;
    membership.revision = sequencer.revision();
    if (context.system.exists() || !sequencer.entries().isEmpty()) {
      membership.roster = sequencer.roster();
      membership.deleted =
          context.catalogue.deletedIn(sequencer).stream().map(TopicEntry::id).toList();
      membership.recreated =
          context.catalogue.deletedIn(sequencer).stream()
              .flatMap(old -> Stream.ofNullable(sequencer.entries().get(old.name())))
              .filter(entry -> entry.spec().table() != null && !membership.isMember())
              .toList();
      membership.hasStoppedCleanly = false;
      membership.formatVersion = sequencer.formatVersion();
      if (membership.isMember()) {
        membership.mark = sequencer.mark();
        membership.isReplaced = false;
      }
      if (membership.isFounding) {
        membership.isFounding = false;
        context.system.saveTwice();
      } else {
        context.system.save();
      }
    }
  }

  /** Records how far a member has come, so that it recognises a log that has lost entries. */
  void saveMark() {
    if (context.membership.isMember() && !context.mark().equals(context.membership.mark)) {
      context.membership.mark = context.mark();
      context.system.saveInBackground();
    }
  }
}
