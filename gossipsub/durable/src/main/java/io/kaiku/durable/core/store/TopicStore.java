package io.kaiku.durable.core.store;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * The batches of one topic, and a small map of state that belongs to them. Not thread-safe; any
 * method may block.
 *
 * <p>Writes are visible at once, and durable after the next {@link #sync}. After a crash, any
 * subset of the unsynced writes may remain, each whole or not at all. All that a store reports
 * after it was opened is durable.
 *
 * <p>A store never returns damaged data. It treats a damaged batch as one that it lacks, so that
 * the keeper fetches it again. Damage to a value makes its key return an older value or none.
 *
 * <p>A write throws {@link StoreException.Full} if there is no space, and then has no effect. A
 * store that detects this too late throws {@link StoreException.Failed} instead; {@link #sync}
 * never throws {@code Full}. After a {@code Failed}, every method of the store and of all its
 * topics throws it again.
 */
public interface TopicStore {

  /** The most bytes in a key or a value of the state. */
  int MAX_STATE_BYTES = 2 << 20;

  /**
   * Adds a batch, in any order. It throws {@link IllegalArgumentException} if the batch overlaps
   * {@link #held}, or is invalid or of another topic.
   */
  void append(StoredBatch batch);

  /**
   * Adds the first of some ascending batches of one stream, and as many of the others as it can
   * write with it. It throws as {@link #append} does, and has then added none.
   *
   * @return how many it has added
   */
  default int appendSome(List<StoredBatch> batches) {
    for (int added = 0; added < batches.size(); added++) {
      try {
        append(batches.get(added));
      } catch (StoreException.Full e) {
        if (added == 0) {
          throw e;
        }
        return added;
      }
    }
    return batches.size();
  }

  /** Makes all earlier writes durable. It does no I/O if there are none. */
  void sync();

  /** Makes the earlier changes of the state durable, without waiting for the batches. */
  void syncState();

  /**
   * Starts a {@link #syncState}. The changes so far are durable once {@link #isSyncingState} has
   * returned false. It may wait for the previous sync, or for this one if the store cannot sync in
   * the background.
   */
  default void startStateSync() {
    syncState();
  }

  /** Returns whether the sync that was started is still under way, or throws its failure. */
  default boolean isSyncingState() {
    return false;
  }

  /**
   * Starts to write the unsynced batches out without waiting, so that a later sync is short. It
   * makes nothing durable, and the next sync reports a failure. A store whose unsynced writes are
   * bounded ignores it.
   */
  default void flush() {}

  /** Returns the streams of which a batch is held, in their natural order. */
  List<StreamId> streams();

  /** Returns the numbers of the events of a stream that are held, without I/O. */
  Ranges held(StreamId stream);

  /**
   * Returns the batch that contains an event, or null if it is not held. If it turns out to be
   * damaged, it is removed from {@link #held}, and {@link #takeDamaged} reports it.
   */
  @Nullable StoredBatch read(StreamId stream, long number);

  /**
   * Returns the timestamp of the batch that contains an event, or -1 if it is not held. It reads no
   * body, but may find damage as {@link #read} does.
   */
  long timeOf(StreamId stream, long number);

  /**
   * Returns the timestamp of the newest batch that is held of a stream, or -1 if there is none. It
   * needs no I/O, and may still count a damaged batch.
   */
  long newestTimeOf(StreamId stream);

  /**
   * Verifies about this many bytes of batches, continuing where the last call has ended. Damage has
   * the same effect as in {@link #read}.
   *
   * @return whether a pass over all batches has been completed
   */
  boolean scrub(long bytes);

  /**
   * Returns the streams in which damage has been found since the last call, or while opening.
   * Opening cannot always tell damage from a torn write, so it may report too much or too little;
   * {@link #held} is exact about what it has found.
   */
  List<StreamId> takeDamaged();

  /**
   * Returns the highest event number of each stream that {@link #dropBefore} would delete now.
   * Batches with lower numbers have expired too, but may be deleted later.
   */
  SortedMap<StreamId, Long> expiring(long horizonMs);

  /**
   * Deletes batches whose timestamp is before a time. The store may keep some for longer, because
   * it deletes in larger units or in limited steps, but repeated calls with a later time delete all
   * in the end. A crash may undo a deletion. It works on a full disk.
   */
  void dropBefore(long horizonMs);

  /**
   * Deletes batches that have only some events, wherever they lie. The store keeps a batch while
   * its unit of deletion has other events, and may delete in limited steps. A crash may undo a
   * deletion. It works on a full disk.
   */
  void drop(Map<StreamId, Ranges> events);

  /**
   * Returns the earliest horizon for which {@link #dropBefore} frees at least this much space or
   * deletes everything, or -1 if there are no batches. It may return an earlier horizon if that
   * takes more than one call.
   */
  long horizonToFree(long bytes);

  /**
   * Limits the units in which {@link #dropBefore} deletes later batches to about this size, until
   * the store is closed. A store that deletes single batches ignores it.
   */
  default void limitDeletionUnit(long bytes) {}

  /** Returns about how much space the batches take, without I/O. */
  long bytes();

  /** Returns an unmodifiable copy of all state, including unsynced changes. */
  SortedMap<Bytes, Bytes> state();

  /** Returns the size of the state as {@link StateMap} counts it, without I/O. */
  long stateBytes();

  /**
   * Returns the name of the file or table in which opening has found damaged or incomplete state.
   * Opening also removes the damage, if there is space.
   */
  Optional<String> damagedState();

  /**
   * Sets a value of the state, or removes it if it is null. This keeps working for a long time when
   * there is no space left for batches. It throws {@link StoreException.Full} if the state would
   * exceed {@link StateMap#MAX_BYTES}.
   */
  void put(Bytes key, @Nullable Bytes value);
}
