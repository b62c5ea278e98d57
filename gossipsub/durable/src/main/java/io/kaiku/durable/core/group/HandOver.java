package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import java.util.Comparator;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Passes the leadership to the member that should have it. */
final class HandOver {
  private static final long RETRY_MS = 1_000;

  /**
   * How long a member must have been eligible before it is made the leader, and the time between
   * two attempts.
   */
  private static final long HAND_OVER_MS = 3_000;

  /**
   * The wait for a preferred site that has lost the leadership again. It doubles with each relapse.
   */
  private static final Backoff AFTER_RELAPSE = new Backoff(30_000, 600_000);

  /** How long the preferred site must lead until its losses are forgotten. */
  private static final long PROBATION_MS = 120_000;

  private final GroupContext context;
  private long handOverMs = Long.MAX_VALUE;
  private long handOverIndex;
  private boolean hasResigned;

  // Each member counts the losses, because any of them may lead next. A new plan resets them.
  private @Nullable GroupPlan observedPlan;
  private boolean wasInPlace;
  private long inPlaceSinceMs;
  private long stableSinceMs;
  private int losses;

  HandOver(GroupContext context) {
    this.context = context;
    this.stableSinceMs = context.nowMs;
  }

  void resign() {
    hasResigned = true;
    cancel();
  }

  /** Forgets how long a successor has been eligible. */
  void cancel() {
    handOverMs = Long.MAX_VALUE;
  }

  /** Counts how often the preferred site loses the leadership. */
  void observe() {
    Roster roster = context.roster();
    if (roster == null || context.leader() == null) {
      return;
    }
    boolean isInPlace = isLeaderInPlace(roster);
    if (!roster.plan().equals(observedPlan)) {
      observedPlan = roster.plan();
      losses = 0;
    } else if (wasInPlace && !isInPlace) {
      losses = context.nowMs - inPlaceSinceMs < PROBATION_MS ? losses + 1 : 1;
    }
    inPlaceSinceMs = wasInPlace ? inPlaceSinceMs : context.nowMs;
    wasInPlace = isInPlace;
    if (isInPlace
        || roster.members().keySet().stream()
            .noneMatch(keeper -> isPreferred(keeper, roster) && context.statusOf(keeper) != null)) {
      stableSinceMs = context.nowMs;
    }
  }

  private long waitMs() {
    return losses < 2 ? 0 : AFTER_RELAPSE.delayMs(losses - 2);
  }

  /** Returns what the leadership waits for, or an empty string. */
  String progress(Roster roster) {
    return isLeaderInPlace(roster)
        ? ""
        : "the leader moves to "
            + roster.plan().preferredDataCentre()
            + (losses < 2
                ? ""
                : ", which has repeatedly lost the lead, once it has been stable for "
                    + waitMs() / 1_000
                    + " s");
  }

  private boolean isLeaderInPlace(Roster roster) {
    Leadership leader = context.leader();
    return leader != null && isPreferred(leader.peer(), roster);
  }

  private static boolean isPreferred(PeerId keeper, Roster roster) {
    String place = roster.plan().preferredDataCentre();
    return place.isEmpty() || place.equals(roster.plan().keepers().get(keeper));
  }

  /**
   * Hands over if this keeper cannot store, is to stop or to leave, or is not where the leader
   * should be.
   */
  void tick(Sequencer sequencer, GroupLog log) {
    Roster roster = sequencer.roster();
    boolean isUrgent =
        hasResigned
            || !context.problem().isEmpty()
            || context.storedRevision() != sequencer.revision();
    boolean mustGo = isUrgent || !roster.plan().keepers().containsKey(context.self);
    GroupLog.Voter successor = mustGo || !isLeaderInPlace(roster) ? successor(roster) : null;
    if (successor == null
        || !(isUrgent || context.health.lagOf(successor.peer(), roster) == null)
        || !(mustGo
            || (isPreferred(successor.peer(), roster)
                && context.nowMs - stableSinceMs >= waitMs()))) {
      handOverMs = Long.MAX_VALUE;
    } else if (handOverMs == Long.MAX_VALUE || context.nowMs >= handOverMs) {
      // A hand-over pauses the group until the successor has the whole log, so it must be keeping
      // up.
      if (isUrgent
          || (context.nowMs >= handOverMs && statusOf(successor).mark().index() >= handOverIndex)) {
        log.handOver(successor);
      }
      handOverMs = context.nowMs + (isUrgent ? RETRY_MS : HAND_OVER_MS);
      handOverIndex = sequencer.mark().index();
    }
  }

  /** Returns the best of the other voters that work and are to stay, or null. */
  private GroupLog.@Nullable Voter successor(Roster roster) {
    return context.voters().stream()
        .filter(
            voter ->
                voter.equals(context.health.voterOf(voter.peer()))
                    && roster.plan().keepers().containsKey(voter.peer())
                    && canTakeOver(statusOf(voter), roster))
        .max(
            Comparator.<GroupLog.Voter, Boolean>comparing(
                    voter -> context.health.lagOf(voter.peer(), roster) == null)
                .thenComparing(voter -> isPreferred(voter.peer(), roster))
                .thenComparingLong(voter -> statusOf(voter).mark().index()))
        .orElse(null);
  }

  private boolean canTakeOver(GroupStatus.Member member, Roster roster) {
    if (MemberHealth.LOW_ON_SPACE.equals(member.problem())) {
      // It takes no events, but it can lead the changes that free space.
      String own = context.fault();
      return hasResigned
          || !roster.plan().keepers().containsKey(context.self)
          || !(own.isEmpty() || MemberHealth.LOW_ON_SPACE.equals(own));
    }
    // A topic that no member may keep must not tie the other topics to a failing leader.

    return member.problem().isEmpty()
        || ((hasResigned || !context.fault().isEmpty()) && context.lacksOnlySameRight(member));
  }

  private GroupStatus.Member statusOf(GroupLog.Voter present) {
    return Objects.requireNonNull(context.statusOf(present.peer()));
  }
}
