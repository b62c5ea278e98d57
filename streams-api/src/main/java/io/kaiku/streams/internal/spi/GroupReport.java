package io.kaiku.streams.internal.spi;

import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state of a keeper group, of a lone keeper, or of a keeper that waits for a group.
 *
 * @param id empty unless it is a group
 * @param version rises with each change of the members or of their plan
 * @param progress what it waits for, or an empty string
 */
public record GroupReport(
    String id,
    Role role,
    long version,
    Optional<PeerId> leader,
    long term,
    String preferredDataCentre,
    String progress,
    List<String> warnings,
    List<Member> members) {
  /** What the reporting keeper is. */
  public enum Role {
    LONE,
    MEMBER,
    WAITING
  }

  /** The part that a keeper has in its group. */
  public enum State {
    LEADER,
    FOLLOWER,
    JOINING,
    LEAVING,
    WAITING
  }

  /**
   * A present or planned member. Its numbers are null if it does not respond.
   *
   * @param applied the index of the last entry of the log that it has applied
   * @param problem why it cannot work, or an empty string
   */
  public record Member(
      PeerId id,
      String dataCentre,
      State state,
      @Nullable Long applied,
      @Nullable Integer laggingTopics,
      String problem) {}

  static GroupReport of(GroupStatus status) {
    Roster roster = status.roster();
    var leader = Optional.ofNullable(status.leader());
    GroupStatus.Member reporter = status.members().getFirst();
    Map<PeerId, String> keepers = new TreeMap<>();
    if (roster == null) {
      keepers.put(reporter.peer(), reporter.dataCentre());
    } else {
      keepers.putAll(roster.members());
      keepers.putAll(roster.plan().keepers());
    }
    return new GroupReport(
        status.id().hex(),
        roleOf(status),
        roster == null ? 0 : roster.version(),
        leader.map(Leadership::peer),
        leader.map(Leadership::term).orElse(0L),
        roster == null ? "" : roster.plan().preferredDataCentre(),
        status.progress(),
        warningsOf(status),
        keepers.entrySet().stream()
            .map(keeper -> memberOf(keeper.getKey(), keeper.getValue(), status))
            .toList());
  }

  static Role roleOf(GroupStatus status) {
    if (!status.id().isEmpty()) {
      return Role.MEMBER;
    }
    return status.roster() == null ? Role.WAITING : Role.LONE;
  }

  private static Member memberOf(PeerId id, String dataCentre, GroupStatus status) {
    State state = stateOf(id, status.roster(), status.leader());
    return status.members().stream()
        .filter(heard -> heard.peer().equals(id))
        .findFirst()
        .map(
            heard ->
                new Member(
                    id,
                    dataCentre,
                    state,
                    heard.mark().index(),
                    heard.laggingTopics(),
                    heard.problem()))
        .orElse(new Member(id, dataCentre, state, null, null, "it does not respond"));
  }

  private static State stateOf(PeerId id, @Nullable Roster roster, @Nullable Leadership leader) {
    if (roster == null) {
      return State.WAITING;
    }
    if (!roster.members().containsKey(id)) {
      return State.JOINING;
    }
    if (!roster.plan().keepers().containsKey(id)) {
      return State.LEAVING;
    }
    return leader != null && leader.peer().equals(id) ? State.LEADER : State.FOLLOWER;
  }

  private static List<String> warningsOf(GroupStatus status) {
    List<String> warnings = new ArrayList<>();
    Roster roster = status.roster();
    if (roster != null && roster.plan().keepers().size() == 2) {
      warnings.add("a group of two stops when either keeper fails; add a third");
    }
    status.usage().stream()
        .filter(Limit.Usage::isHigh)
        .forEach(
            usage ->
                warnings.add(
                    new Limit.Usage(usage.limit(), usage.used(), usage.max(), "the group").text()
                        + (usage.holder().isEmpty() ? "" : "; most belong to " + usage.holder())));
    return List.copyOf(warnings);
  }

  /** Returns whether it has a leader, and all its planned members work and have caught up. */
  public boolean isHealthy() {
    return leader.isPresent()
        && progress.isEmpty()
        && members.stream().allMatch(member -> member.problem.isEmpty());
  }

  /** Returns its state in one line. */
  public String summary() {
    String subject =
        switch (role) {
          case LONE -> "a lone keeper";
          case WAITING -> "a keeper without a group";
          case MEMBER ->
              "a group of "
                  + members.size()
                  + (preferredDataCentre.isEmpty()
                      ? ""
                      : " that prefers a leader in " + preferredDataCentre);
        };
    String state = isHealthy() ? "healthy" : "a keeper has a problem";
    return subject + ": " + (progress.isEmpty() ? state : progress);
  }
}
