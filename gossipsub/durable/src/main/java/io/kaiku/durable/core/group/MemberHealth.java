package io.kaiku.durable.core.group;

import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the members of a group by their pulses. The status and all changes of the group use these
 * judgements.
 */
final class MemberHealth {
  private final GroupContext context;

  MemberHealth(GroupContext context) {
    this.context = context;
  }

  /** Returns the status of this keeper, and then of the others. */
  List<GroupStatus.Member> members() {
    return Stream.concat(Stream.of(context.status()), statusOfOthers().stream())
        .limit(2L * Manifest.MAX_KEEPERS)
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

  String absenceOf(PeerId keeper) {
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
}
