package io.kaiku.durable.core.group;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The replicated log of a keeper group, as one member sees it. One thread at a time calls it, and
 * only {@link #close} may block.
 *
 * <p>The keeper pulls the events, so a keeper that cannot apply them holds the log back. The
 * implementation wakes the keeper when an event arrives after {@link #poll} has returned null.
 */
public interface GroupLog extends AutoCloseable {
  /** The size of a group's random ID. */
  int ID_BYTES = 16;

  /** The largest entry. */
  int MAX_ENTRY_BYTES = 3 << 20;

  /** The size of an entry that even a small heap allocates in its young generation. */
  int ENTRY_BYTES = 480 << 10;

  /** How long a keeper or its log may make no progress. */
  long STALL_MS = 6_000;

  /** Opens logs. */
  interface Factory {
    /**
     * Starts to open the log of a group. Its events begin with its latest snapshot, or with its
     * first entry.
     *
     * @param founds whether to create a group whose only voter is this member, if it has no log of
     *     that group. Otherwise such a member waits for a leader to add it.
     * @param appliedIndex an index that this member has applied before, or 0. A log that ends
     *     earlier has lost entries, and must be replaced by an empty one with another {@link
     *     GroupLog#replica}.
     */
    GroupLog open(Bytes group, boolean founds, long appliedIndex);
  }

  /**
   * One copy of the log.
   *
   * @param replica see {@link GroupLog#replica}
   */
  record Voter(PeerId peer, long replica) {}

  /** Something that has happened to the log. */
  sealed interface Event {}

  /**
   * An entry that a majority has synced. Indexes are positive and rise, but not always by one. They
   * start again if the log is reopened or replaced, and the keeper then ignores what it has
   * applied.
   */
  record Committed(long index, Bytes entry) implements Event {}

  /** The tables after all entries up to an index, in place of those entries. */
  record Snapshot(long index, Bytes tables) implements Event {}

  /**
   * The leader has changed. If it is this member, all entries of earlier terms and the {@link
   * Voters} have preceded this event.
   *
   * @param peer null if none is known
   */
  record Leader(@Nullable PeerId peer, long term) implements Event {}

  /**
   * A set of voters has been committed, and the previous set no longer votes.
   *
   * @param listeners the copies that get all entries, but count in no majority
   */
  record Voters(List<Voter> voters, List<Voter> listeners) implements Event {}

  /** A proposal has failed, although it may still be committed. */
  record Dropped() implements Event {}

  /** What the keeper must know about a log, beyond its events. */
  enum Condition {
    NORMAL,
    /** The copy is new, and has no vote until a leader has filled it. */
    BLANK,
    /** Its disk has only the space left that deletions and changes of limits need. */
    LOW_ON_SPACE,
    /**
     * Its disk or one of its threads does not respond, which is also a {@link GroupLog#failure}.
     */
    HUNG
  }

  default Condition condition() {
    return Condition.NORMAL;
  }

  /** Returns the size up to which commands should share an entry. */
  default int preferredEntryBytes() {
    return ENTRY_BYTES;
  }

  /**
   * Shows that the keeper runs. Once it has been called, a member neither leads nor stands for
   * election while the last call is more than {@link #STALL_MS} ago.
   */
  default void keepAlive() {}

  /** Removes and returns the next event, or returns null. */
  @Nullable Event poll();

  /** Returns the random ID of this member's copy of the log, or 0 while it is not open. */
  long replica();

  /**
   * Returns whether this is a certain copy of the log, and has seen no term after a given one. It
   * has then not helped to elect a later leader.
   */
  boolean isWithin(long replica, long term);

  /**
   * Returns whether this member leads in a term as far as it knows, changes no voters, and has been
   * polled for all that it has committed.
   */
  boolean isCurrent(long term);

  /** Returns why the log is not working, with the remedy. */
  Optional<String> failure();

  /** Returns whether the {@link #failure} is a lack of disk space. */
  default boolean isFull() {
    return false;
  }

  /**
   * Appends an entry if this member is the leader in {@code term}, and otherwise drops it. Entries
   * should be committed in the order of these calls, but safety does not depend on that.
   */
  void propose(long term, Bytes entry);

  /**
   * Allows the entries up to an index, which has been {@link Committed}, to be replaced by the
   * tables that follow from them.
   */
  void saveSnapshot(long index, Bytes tables);

  /**
   * Tries to change the voters, if this member leads, no change is under way, and the log still has
   * those of an event. A new voter must respond, and a listener may be dropped on its way to a
   * vote. The keeper repeats the call until it has taken effect.
   */
  void setVoters(Voters from, Voters to);

  /** Tries to make another voter the leader, if this member leads. */
  void handOver(Voter successor);

  /** Sets the peers whose messages are accepted in addition to those of the voters. */
  void allow(Set<PeerId> peers);

  /** Stops the log. A leader first tries to hand over. Idempotent. */
  @Override
  void close();
}
