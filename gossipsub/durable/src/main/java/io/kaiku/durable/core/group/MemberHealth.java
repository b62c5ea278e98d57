package io.kaiku.durable.core.group;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the members of a group by their pulses. The status and all changes of the group use these
 * judgements.
 */
final class MemberHealth {
  /** Other keepers recognise this problem in a pulse, so its text must not change. */
  static final String NO_VOTE =
      "it has lost its log, and has no vote until a leader sends it a new one";

  /** Other keepers recognise this text too. Such a member still works, and only takes no events. */
  static final String LOW_ON_SPACE =
      Refusal.DISK_FULL.text() + ", except for the space that its log needs";

  /**
   * A member is behind if it lacks an entry that the leader had applied this long before the
   * member's pulse.
   */
  private static final long MAX_LAG_MS = 2_000;

  private static final long HISTORY_MS = 10_000;

  private static final String BEHIND =
      " is behind the leader; wait until it has caught up before you stop another keeper";

  private final GroupContext context;

  /** The index that the leader had applied at each recent tick. */
  private final NavigableMap<Long, Long> leaderIndexes = new TreeMap<>();

  MemberHealth(GroupContext context) {
    this.context = context;
  }

  void tick() {
    Leadership leader = context.leader();
    GroupStatus.Member status =
        leader == null || context.isLone() ? null : context.statusOf(leader.peer());
    if (status != null) {
      leaderIndexes.put(context.nowMs, status.mark().index());
    }
    leaderIndexes.headMap(context.nowMs - HISTORY_MS).clear();
  }

  /**
   * Returns the status of this keeper and then of the others, with the problems that only a
   * comparison shows.
   */
  List<GroupStatus.Member> members() {
    return Stream.concat(Stream.of(context.status()), statusOfOthers().stream())
        .limit(2L * Manifest.MAX_KEEPERS)
        .map(this::withObservedProblem)
        .toList();
  }

  /**
   * Returns the status of the other keepers that are present, and of the members whose pulses the
   * policy excludes.
   */
  private List<GroupStatus.Member> statusOfOthers() {
    Map<PeerId, GroupStatus.Member> others = new TreeMap<>();
    context.contacts.keySet().stream()
        .map(context::pulseOf)
        .filter(Objects::nonNull)
        .forEach(pulse -> others.put(pulse.status().peer(), pulse.status()));
    Roster roster = context.roster();
    if (roster != null) {
      roster
          .plan()
          .keepers()
          .forEach(
              (keeper, dataCentre) -> {
                Denial denial =
                    keeper.equals(context.self) ? null : context.config.policy().denialOf(keeper);
                if (denial != null) {
                  GroupContext.Contact last = context.contacts.get(keeper);
                  Mark mark = last == null ? Mark.START : last.pulse().status().mark();
                  others.put(
                      keeper,
                      new GroupStatus.Member(keeper, dataCentre, mark, 0, 0, denial.text()));
                }
              });
    }
    return List.copyOf(others.values());
  }

  /** Returns the present copy of the log at another keeper, or null. */
  GroupLog.@Nullable Voter voterOf(PeerId keeper) {
    return context.hears(keeper)
        ? new GroupLog.Voter(keeper, Objects.requireNonNull(context.pulseOf(keeper)).replica())
        : null;
  }

  /**
   * Returns why a member is not a full copy, as the end of a sentence about it, or null if it is
   * one.
   */
  @Nullable String lagOf(PeerId keeper, Roster roster) {
    GroupStatus.Member status = context.statusOf(keeper);
    if (status == null || context.config.policy().denialOf(keeper) != null) {
      return absenceOf(keeper);
    }
    if (!status.problem().isEmpty() && !LOW_ON_SPACE.equals(status.problem())) {
      return " cannot work: " + status.problem();
    }
    if (status.revision() < roster.version()) {
      return " applies the log";
    }
    if (isBehind(status)) {
      return BEHIND;
    }
    return status.laggingTopics() == 0
        ? null
        : " copies " + status.laggingTopics() + " of the topics";
  }

  String absenceOf(PeerId keeper) {
    Denial denial = context.config.policy().denialOf(keeper);
    if (denial != null) {
      return " cannot work: " + denial.text();
    }
    Pulse pulse = context.pulseOf(keeper);
    if (pulse == null) {
      return " does not respond; it must run, and kaiku.durable.topic.keepers must list the group's"
          + " keepers there, unless it has their service certificate and --await-group";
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

  private GroupStatus.Member withObservedProblem(GroupStatus.Member status) {
    Roster roster = context.roster();
    PeerId keeper = status.peer();
    if (roster == null || !roster.members().containsKey(keeper) || !status.problem().isEmpty()) {
      return status;
    }
    if (hasLostVote(keeper)) {
      return status.withProblem(NO_VOTE);
    }
    return status.withProblem(isBehind(status) ? "it" + BEHIND : context.clock.problemOf(keeper));
  }

  private boolean isBehind(GroupStatus.Member status) {
    if (leaderIndexes.isEmpty()) {
      return false;
    }
    GroupContext.Contact contact = context.contacts.get(status.peer());
    long dueMs = (contact == null ? context.nowMs : contact.heardMs()) - MAX_LAG_MS;
    var due =
        Objects.requireNonNullElse(leaderIndexes.floorEntry(dueMs), leaderIndexes.firstEntry());
    return status.mark().index() < due.getValue();
  }

  /** Returns whether a member has said that it has lost its log, or its whole store. */
  private boolean hasLostVote(PeerId keeper) {
    if (keeper.equals(context.self)) {
      return NO_VOTE.equals(context.fault());
    }
    Pulse pulse = context.pulseOf(keeper);
    return pulse != null
        && (NO_VOTE.equals(pulse.status().problem())
            || (pulse.group().isEmpty() && pulse.status().revision() == 0));
  }

  /**
   * Returns why the group has no leader, and what to do. Forcing can lose events, so it is advised
   * only when all members have responded.
   */
  String explainNoLeader(Roster roster) {
    String waiting = "the group waits for a leader, which needs a majority of its keepers";
    Set<PeerId> keepers = roster.members().keySet();
    String absent =
        keepers.stream()
            .filter(keeper -> !keeper.equals(context.self) && context.pulseOf(keeper) == null)
            .map(PeerId::toString)
            .collect(Collectors.joining(" and "));
    if (!absent.isEmpty()) {
      return waiting + "; reconnect or start " + absent;
    }
    long votes = keepers.stream().filter(keeper -> !hasLostVote(keeper)).count();
    // A roster that is changing, or older than another keeper's catalogue, may not name the voters.
    if (votes >= GroupPlan.copiesOf(roster.members())
        || !roster.isSettled()
        || members().stream().anyMatch(other -> other.revision() > context.membership.revision)) {
      return waiting;
    }
    // An intact log can reach beyond all that was applied, and a store can be ahead of another's
    // log.
    long applied =
        members().stream().mapToLong(member -> member.mark().index()).max().orElseThrow();
    String target =
        members().stream()
            .filter(
                member ->
                    votes == 1
                        && keepers.contains(member.peer())
                        && !hasLostVote(member.peer())
                        && member.mark().index() == applied
                        && member.laggingTopics() == 0
                        && context.statusOf(member.peer()) != null)
            .findAny()
            .map(member -> "that of " + member.peer())
            .orElse("each, and keep only the one with the highest offsets and no losses");
    return "no majority can form, because only "
        + votes
        + " of "
        + keepers.size()
        + " keepers have a vote; unless the lost volumes can return, stop all keepers, back up"
        + " their data directories, and run kaiku group force on "
        + target;
  }

  /** Returns whether this leader has a majority only with members that report a full disk. */
  boolean dependsOnFullDisk() {
    int full = 0;
    int withSpace = 1;
    for (GroupLog.Voter voter : context.voters()) {
      Pulse pulse = context.hears(voter.peer()) ? context.pulseOf(voter.peer()) : null;
      if (pulse != null && pulse.status().problem().startsWith(Refusal.DISK_FULL.text())) {
        full++;
      } else if (pulse != null) {
        withSpace++;
      }
    }
    return full > 0 && withSpace <= context.voters().size() / 2;
  }
}
