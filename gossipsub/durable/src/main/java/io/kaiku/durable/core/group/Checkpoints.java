package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Saves the tables at each checkpoint of the log. A snapshot has no events, so the log may drop
 * entries only when a majority has synced their records to its stores. The members report that in
 * their pulses, with a hash of their tables.
 */
final class Checkpoints {
  private static final int MAX_UNCONFIRMED = 4;
  private static final long RETRY_MS = 5_000;

  /**
   * Encoding large tables holds up all topics, and so does saving them. A member rests between the
   * two.
   */
  private static final int BYTES_PER_REST_MS = 16 << 10;

  /**
   * The least size that is counted for an entry, because the log needs heap for each entry until
   * its next snapshot.
   */
  private static final long MIN_ENTRY_BYTES = 2 << 10;

  private final GroupContext context;
  private Pulse.Synced synced = Pulse.Synced.NONE;
  private @Nullable Taken taken;
  private long retryMs = Long.MIN_VALUE;

  /**
   * The size of all entries that were applied, and that size at the last checkpoint and at the last
   * confirmed one.
   */
  private long bytes;

  private long takenBytes;
  private long confirmedBytes;
  private long takenAgeMs;

  /** The time of the oldest record that no saved checkpoint covers. */
  private long uncoveredMs = Long.MAX_VALUE;

  private boolean isRequested;

  private record Taken(long index, Bytes tables) {
    Pulse.Synced synced() {
      return new Pulse.Synced(index, Sha256.of(tables).slice(0, KeptBatch.HASH_BYTES));
    }
  }

  Checkpoints(GroupContext context) {
    this.context = context;
  }

  /** Forgets the checkpoints of another log. */
  void reset() {
    synced = Pulse.Synced.NONE;
    taken = null;
    takenBytes = bytes;
    confirmedBytes = bytes;
    uncoveredMs = Long.MAX_VALUE;
    Sequencer sequencer = context.sequencer();
    takenAgeMs = sequencer == null ? 0 : sequencer.ageMs();
  }

  Pulse.Synced synced() {
    return synced;
  }

  Limit.Usage usage() {
    return new Limit.Usage(
        Limit.LOG,
        bytes - confirmedBytes,
        MAX_UNCONFIRMED * context.config.limits().checkpointBytes());
  }

  boolean isDue(long ageMs) {
    CatalogueConfig.Limits limits = context.config.limits();
    return context.system.exists()
        && (isRequested
            || bytes - takenBytes >= limits.checkpointBytes()
            || ageMs - takenAgeMs >= limits.checkpointMs());
  }

  void onEntry(LogEntry entry) {
    bytes += Math.max(MIN_ENTRY_BYTES, entry.commands().stream().mapToLong(LogEntry::sizeOf).sum());
  }

  void onRecord(long timeMs) {
    uncoveredMs = Math.min(uncoveredMs, timeMs);
  }

  /**
   * Returns the time before which records may be deleted. A lone keeper first requests a checkpoint
   * that covers them. It does not wait until the checkpoint is saved, because a full disk would
   * then prevent the deletions that free it.
   */
  long deletableBeforeMs(long horizonMs) {
    if (!context.isLone() || horizonMs <= uncoveredMs || taken != null) {
      return horizonMs;
    }
    isRequested = true;
    return uncoveredMs;
  }

  void onCheckpoint(Sequencer sequencer) {
    taken = new Taken(sequencer.mark().index(), sequencer.encode());
    takenBytes = bytes;
    takenAgeMs = sequencer.ageMs();
    uncoveredMs = Long.MAX_VALUE;
    isRequested = false;
    if (!context.isLone()) {
      retryMs = Math.max(retryMs, context.nowMs + taken.tables.size() / BYTES_PER_REST_MS);
    }
  }

  /**
   * A snapshot exists only because a majority has confirmed it, so a member that has one may
   * confirm it too.
   */
  void onSnapshot(long index, Bytes tables) {
    reset();
    synced = new Taken(index, tables).synced();
  }

  /**
   * Saves the latest checkpoint when that is possible, and passes it to the log when it is
   * confirmed.
   */
  void advance() {
    Taken latest = taken;
    if (latest == null || (synced.index() != latest.index && !save(latest))) {
      return;
    }
    GroupLog log = context.role() instanceof KeeperRole.Member member ? member.log : null;
    if (log == null || isMajority(synced::equals)) {
      if (log != null) {
        log.saveSnapshot(latest.index, latest.tables);
      }
      confirmedBytes = takenBytes;
      taken = null;
    } else if (isMajority(other -> other.index() == latest.index && !other.equals(synced))) {
      context.onDiverged("its tables differ from those of the other keepers");
    }
  }

  private boolean save(Taken latest) {
    if (context.topics.unwrittenBytes() > 0
        || context.nowMs < retryMs
        || context.storedRevision() == 0
        || context.storedRevision() != context.membership.revision) {
      return false;
    }
    try {
      context.topics.syncAll();
      context.system.checkpoint(latest.tables);
    } catch (StoreException.Full e) {
      context.emit(Envelope.GROUP, new KeeperEvent.Full(String.valueOf(e.getMessage())));
      retryMs = context.nowMs + RETRY_MS;
      return false;
    }
    synced = latest.synced();
    return true;
  }

  /**
   * Returns whether a majority of both the roster and the voters meets a condition. The roster can
   * lag behind the voters, and the voters revert to older sets while a reopened log repeats its
   * entries.
   */
  private boolean isMajority(Predicate<Pulse.Synced> condition) {
    return isMajority(Objects.requireNonNull(context.roster()).members().keySet(), condition)
        && isMajority(context.voters().stream().map(GroupLog.Voter::peer).toList(), condition);
  }

  private boolean isMajority(Collection<PeerId> keepers, Predicate<Pulse.Synced> condition) {
    return keepers.stream().map(this::voteOf).filter(condition).count() > keepers.size() / 2;
  }

  private Pulse.Synced voteOf(PeerId keeper) {
    if (keeper.equals(context.self)) {
      return synced;
    }
    return context.hears(keeper)
        ? Objects.requireNonNull(context.pulseOf(keeper)).synced()
        : Pulse.Synced.NONE;
  }
}
