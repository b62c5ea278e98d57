package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Moves a group towards its plan. Subscriptions and old events are not in the log, so the members
 * change one at a time, and only when all remaining members have copied that data. New members are
 * added before old ones are removed.
 */
final class Reconfiguration {
  /** How long a step has to take effect before it is tried again. */
  private static final long RETRY_MS = 1_000;

  /**
   * How long a member must have been eligible before it is made the leader, and the time between
   * two attempts.
   */
  private static final long HAND_OVER_MS = 3_000;

  private final GroupContext context;
  private final Barriers barriers;
  private long retryMs = Long.MIN_VALUE;
  private long handOverMs = Long.MAX_VALUE;
  private long handOverIndex;
  private boolean hasResigned;

  /** What the group waits for, and what the leader does about it. */
  private record Step(String text, Consumer<GroupLog> action) {
    static Step waiting(String text) {
      return new Step(text, log -> {});
    }
  }

  Reconfiguration(GroupContext context, Barriers barriers) {
    this.context = context;
    this.barriers = barriers;
  }

  /** Returns what the group waits for, or an empty string. */
  String progress() {
    Roster roster = context.roster();
    if (context.isLone()) {
      return "";
    }
    if (roster == null) {
      return "the keeper waits to be added to a group; found one with kaiku group found, or add it"
          + " with kaiku group add";
    }
    return context.leader() == null || context.sequencer() == null || context.voters().isEmpty()
        ? "the group waits for a leader, which needs a majority of its keepers"
        : next(roster).text;
  }

  void resign() {
    hasResigned = true;
    handOverMs = Long.MAX_VALUE;
    tick();
  }

  void tick() {
    Sequencer sequencer = context.leading();
    if (sequencer == null
        || !(context.role() instanceof Role.Member member)
        || context.voters().isEmpty()) {
      handOverMs = Long.MAX_VALUE;
      return;
    }
    next(sequencer.roster()).action.accept(member.log);
    handOver(sequencer, member.log);
  }

  private Step next(Roster roster) {
    SequencedMap<PeerId, String> members = new TreeMap<>();
    context
        .voters()
        .forEach(
            voter ->
                members.put(
                    voter.peer(),
                    roster
                        .plan()
                        .keepers()
                        .getOrDefault(
                            voter.peer(), roster.members().getOrDefault(voter.peer(), ""))));
    var actual =
        new Roster(
            roster.version(),
            members,
            roster.plan(),
            roster.isFormed() || members.equals(roster.plan().keepers()));
    if (!actual.equals(roster)) {
      return new Step(
          "the group records its members",
          log ->
              barriers.proposeOnce(
                  Roster.class, new LogCommand.SetRoster(roster.version(), actual)));
    }
    for (GroupLog.Voter voter : context.voters()) {
      GroupLog.Voter current = voterOf(voter.peer());
      if (current != null && !current.equals(voter)) {
        return change("the keeper " + voter.peer() + " rejoins with a new log", voter, current);
      }
    }
    for (PeerId keeper : members.keySet()) {
      String lag = roster.plan().keepers().containsKey(keeper) ? lagOf(keeper, roster) : null;
      if (lag != null) {
        return Step.waiting("the keeper " + keeper + lag);
      }
    }
    return roster.isSettled()
        ? Step.waiting(
            isLeaderInPlace(roster)
                ? ""
                : "the leader moves to " + roster.plan().preferredDataCentre())
        : addOrRemove(roster);
  }

  private Step addOrRemove(Roster roster) {
    List<PeerId> missing =
        roster.plan().keepers().keySet().stream()
            .filter(keeper -> !roster.members().containsKey(keeper))
            .toList();
    if (!missing.isEmpty() && context.voters().size() <= roster.plan().keepers().size()) {
      // A group of two has a majority only with both members, so a group does not begin to grow
      // while a new keeper is absent.
      for (PeerId keeper : missing) {
        if (voterOf(keeper) == null) {
          return Step.waiting("the keeper " + keeper + absenceOf(keeper));
        }
      }
      return change(
          "the keeper " + missing.getFirst() + " copies the log",
          null,
          voterOf(missing.getFirst()));
    }
    GroupLog.Voter leaving =
        context.voters().stream()
            .filter(voter -> !roster.plan().keepers().containsKey(voter.peer()))
            .min(
                Comparator.<GroupLog.Voter, Boolean>comparing(
                        voter -> context.statusOf(voter.peer()) != null)
                    .thenComparing(voter -> voter.peer().equals(context.self)))
            .orElseThrow();
    String text = "the keeper " + leaving.peer() + " leaves the group";
    return leaving.peer().equals(context.self) ? Step.waiting(text) : change(text, leaving, null);
  }

  private Step change(
      String text, GroupLog.@Nullable Voter removed, GroupLog.@Nullable Voter added) {
    List<GroupLog.Voter> voters =
        Stream.concat(
                context.voters().stream().filter(voter -> !voter.equals(removed)),
                Stream.ofNullable(added))
            .toList();
    return new Step(
        text,
        log -> {
          if (context.nowMs >= retryMs) {
            retryMs = context.nowMs + RETRY_MS;
            log.setVoters(voters);
          }
        });
  }

  /** Returns the present copy of the log at another keeper, or null. */
  private GroupLog.@Nullable Voter voterOf(PeerId keeper) {
    return context.hears(keeper)
        ? new GroupLog.Voter(keeper, Objects.requireNonNull(context.pulseOf(keeper)).replica())
        : null;
  }

  /**
   * Returns why a member is not a full copy, as the end of a sentence about it, or null if it is
   * one.
   */
  private @Nullable String lagOf(PeerId keeper, Roster roster) {
    GroupStatus.Member status = context.statusOf(keeper);
    if (status == null || context.config.policy().denialOf(keeper) != null) {
      return absenceOf(keeper);
    }
    if (!status.problem().isEmpty()) {
      return " cannot work: " + status.problem();
    }
    if (status.revision() < roster.version()) {
      return " applies the log";
    }
    return status.laggingTopics() == 0
        ? null
        : " copies " + status.laggingTopics() + " of the topics";
  }

  private String absenceOf(PeerId keeper) {
    Denial denial = context.config.policy().denialOf(keeper);
    if (denial != null) {
      return " cannot work: " + denial.text();
    }
    Pulse pulse = context.pulseOf(keeper);
    if (pulse == null) {
      return " does not respond; it must run, and kaiku.durable.topic.keepers must list the group's"
          + " keepers there";
    }
    if (!pulse.status().problem().isEmpty()) {
      return " cannot work: " + pulse.status().problem();
    }
    boolean isForeign =
        pulse.group().isEmpty()
            ? pulse.status().revision() > 0
            : !pulse.group().equals(context.membership.group);
    return isForeign
        ? " has ordered topics of its own or of another group; start it with an empty store"
        : " opens its log";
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
  private void handOver(Sequencer sequencer, GroupLog log) {
    Roster roster = sequencer.roster();
    boolean isUrgent =
        hasResigned
            || !context.problem().isEmpty()
            || context.storedRevision() != sequencer.revision();
    boolean mustGo = isUrgent || !roster.plan().keepers().containsKey(context.self);
    GroupLog.Voter successor = mustGo || !isLeaderInPlace(roster) ? successor(roster) : null;
    if (successor == null
        || !(isUrgent || lagOf(successor.peer(), roster) == null)
        || !(mustGo || isPreferred(successor.peer(), roster))) {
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
                voter.equals(voterOf(voter.peer()))
                    && roster.plan().keepers().containsKey(voter.peer())
                    && canTakeOver(statusOf(voter)))
        .max(
            Comparator.<GroupLog.Voter, Boolean>comparing(
                    voter -> lagOf(voter.peer(), roster) == null)
                .thenComparing(voter -> isPreferred(voter.peer(), roster))
                .thenComparingLong(voter -> statusOf(voter).mark().index()))
        .orElse(null);
  }

  /** A topic that no member may keep must not tie the other topics to a failing leader. */
  private boolean canTakeOver(GroupStatus.Member member) {
    return member.problem().isEmpty()
        || ((hasResigned || !context.fault().isEmpty()) && context.lacksOnlySameRight(member));
  }

  private GroupStatus.Member statusOf(GroupLog.Voter present) {
    return Objects.requireNonNull(context.statusOf(present.peer()));
  }
}
