package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a keeper is to its catalogue, with the state that exists only in that role. {@link
 * GroupContext} makes all transitions.
 *
 * <pre>
 * Waiting ──▶ Lone ──▶ Member        any role ──▶ Stopped
 *    └───────────────────▲
 * </pre>
 */
sealed interface KeeperRole {
  /** Returns the tables, or null if this keeper has none yet. */
  default @Nullable Sequencer sequencer() {
    return null;
  }

  /** Returns the revision of the catalogue that the store has completely, or 0. */
  default long storedRevision() {
    return 0;
  }

  default @Nullable Leadership leader() {
    return null;
  }

  default List<GroupLog.Voter> voters() {
    return List.of();
  }

  /** Has no catalogue, and waits until it founds a group or a leader adds it to one. */
  record Waiting() implements KeeperRole {}

  /**
   * A role in which the {@link Applier} passes entries into the store. No other class assigns these
   * fields.
   */
  abstract sealed class Applying implements KeeperRole {
    /**
     * Null until the log has delivered its first tables, and never again. A snapshot replaces it.
     */
    @Nullable Sequencer sequencer;

    /**
     * Zero until the sequencer has caught up with the store. Afterwards it is the sequencer's
     * revision, unless the store has no space for a change.
     */
    long storedRevision;

    @Override
    public @Nullable Sequencer sequencer() {
      return sequencer;
    }

    @Override
    public long storedRevision() {
      return storedRevision;
    }
  }

  /**
   * Orders its topics without a log. It has tables from its first step, and its membership names no
   * group.
   */
  final class Lone extends Applying {
    /** Itself in term 0, which no group has. */
    private final Leadership leader;

    /**
     * The time until which it serves no ordered topic, because its store may be a backup from
     * before it joined a group, or before a topic got sites.
     */
    private long doubtUntilMs;

    /** The leader that has last prolonged that time by counting it as a member, or null. */
    private @Nullable PeerId claimant;

    Lone(PeerId self, long doubtUntilMs) {
      this.leader = new Leadership(self, 0);
      this.doubtUntilMs = doubtUntilMs;
    }

    @Override
    public Leadership leader() {
      return leader;
    }

    void onClaimed(PeerId groupLeader, long untilMs) {
      claimant = groupLeader;
      doubtUntilMs = untilMs;
    }

    boolean isInDoubt(long nowMs) {
      return nowMs < doubtUntilMs;
    }

    /** Returns whether it has taken no event since its restore, and belongs to no group. */
    boolean isJustRestored(long nowMs) {
      return claimant == null && isInDoubt(nowMs);
    }

    /** Lets a doubt last from now on, because the recovery of the store may have used it up. */
    void renewDoubt(long untilMs) {
      doubtUntilMs = doubtUntilMs == Long.MIN_VALUE ? doubtUntilMs : untilMs;
    }

    String explainDoubt() {
      return claimant == null
          ? "its store has been restored, and it checks that no group or other site counts it as a"
              + " member"
          : "its store is that of a lone keeper, but the group of "
              + claimant
              + " counts it as a member; start it with an empty store, or remove it from that"
              + " group";
    }
  }

  /** Follows the log of the group that its stored membership names. */
  final class Member extends Applying {
    /** Is closed when this role ends. It reopens by itself after a failure. */
    final GroupLog log;

    /**
     * The log's last {@link GroupLog.Leader}. If that is this keeper, it has applied all entries of
     * earlier terms.
     */
    @Nullable Leadership leader;

    /**
     * The log's last {@link GroupLog.Voters}. The roster follows them with a later entry, and they
     * revert to older sets while a reopened log repeats its entries.
     */
    List<GroupLog.Voter> voters = List.of();

    /** The listeners of the same event. None of them is a voter, or in the roster's members. */
    List<GroupLog.Voter> listeners = List.of();

    /** The only voter, or the one that was so directly before the present three. Otherwise null. */
    @Nullable PeerId formerSoleVoter;

    /**
     * Whether a leader with a later catalogue has dismissed it. The log stays open, because the
     * group can add it again.
     */
    boolean isRemoved;

    Member(GroupLog log) {
      this.log = log;
    }

    void onVoters(GroupLog.Voters changed) {
      voters = changed.voters();
      listeners = changed.listeners();
      if (voters.size() != 3) {
        formerSoleVoter = voters.size() == 1 ? voters.getFirst().peer() : null;
      }
    }

    boolean isLowOnSpace() {
      return log.condition() == GroupLog.Condition.LOW_ON_SPACE;
    }

    @Override
    public @Nullable Leadership leader() {
      return leader;
    }

    @Override
    public List<GroupLog.Voter> voters() {
      return voters;
    }
  }

  /** Is not running, while {@link StoppedKeeper} applies the files of its log. */
  final class Offline extends Applying {}

  /**
   * Serves no ordered topic until its next start.
   *
   * @param before the role that it had, which is not stopped and no longer changes. The status
   *     still shows its state.
   */
  record Stopped(String cause, KeeperRole before) implements KeeperRole {
    @Override
    public @Nullable Sequencer sequencer() {
      return before.sequencer();
    }

    @Override
    public long storedRevision() {
      return before.storedRevision();
    }

    @Override
    public List<GroupLog.Voter> voters() {
      return before.voters();
    }
  }
}
