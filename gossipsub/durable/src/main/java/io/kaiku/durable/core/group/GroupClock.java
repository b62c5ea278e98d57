package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.GroupView;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The time of day by the clocks that the members report in their pulses. */
final class GroupClock {
  private static final long MINUTE_MS = 60_000;

  private final GroupContext context;

  /** The median minus the monotonic time, when a majority was last heard. */
  private @Nullable Long offsetMs;

  GroupClock(GroupContext context) {
    this.context = context;
  }

  void tick() {
    if (knowsTime()) {
      offsetMs = medianMs() - context.nowMs;
    }
  }

  /** See {@link GroupView#medianClockMs}. */
  long medianMs() {
    Sequencer sequencer = context.sequencer();
    List<Long> clocks = clocks();
    if (!isMajority(clocks)) {
      return sequencer == null ? context.clockMs : sequencer.timeMs();
    }
    long expectedMs =
        Math.max(
            sequencer == null ? 0 : sequencer.timeMs(),
            offsetMs == null ? 0 : context.nowMs + offsetMs);
    return Math.clamp(
        expectedMs, clocks.get((clocks.size() - 1) / 2), clocks.get(clocks.size() / 2));
  }

  /**
   * Returns how the clock of this keeper or a present one is wrong, or an empty string if it is
   * within a minute.
   */
  String problemOf(PeerId keeper) {
    GroupContext.Contact contact = context.contacts.get(keeper);
    long leadMs = (contact == null ? context.clockMs : clockOf(contact)) - medianMs();
    if (!knowsTime() || Math.abs(leadMs) < MINUTE_MS) {
      return "";
    }
    return "its clock is "
        + (Math.abs(leadMs) + MINUTE_MS / 2) / MINUTE_MS
        + (leadMs > 0 ? " min ahead of" : " min behind")
        + " the time of its group; check the clocks of all members";
  }

  /** See {@link GroupView#agreedClockMs}. */
  long agreedMs() {
    Roster roster = context.roster();
    List<Long> clocks = clocks();
    return roster != null && isMajority(clocks) && isCurrent(roster)
        ? clocks.get(clocks.size() - GroupPlan.copiesOf(roster.members()))
        : 0;
  }

  /**
   * A keeper that is behind may not know yet that a retention has been raised. The leader would
   * know, and so would at least one member if all of them respond. Expiry thus goes on when full
   * disks leave no leader.
   */
  private boolean isCurrent(Roster roster) {
    List<Pulse> pulses =
        context.contacts.keySet().stream()
            .filter(context::isPresent)
            .map(context::pulseOf)
            .map(Objects::requireNonNull)
            // A member that has not replayed its log reports no revision.
            .filter(pulse -> pulse.status().revision() > 0)
            .toList();
    boolean wouldKnow =
        context.leads()
            || pulses.stream().anyMatch(pulse -> pulse.verdict() == Pulse.Verdict.WANTED)
            || roster.members().keySet().stream()
                .allMatch(
                    member ->
                        member.equals(context.self)
                            || pulses.stream()
                                .anyMatch(pulse -> pulse.status().peer().equals(member)));
    return wouldKnow
        && context.storedRevision() > 0
        && pulses.stream().allMatch(pulse -> pulse.status().revision() <= context.storedRevision());
  }

  /** Returns whether this keeper knows the clocks of a majority. */
  boolean knowsTime() {
    return isMajority(clocks());
  }

  private boolean isMajority(List<Long> clocks) {
    Roster roster = context.roster();
    return roster != null && clocks.size() >= GroupPlan.copiesOf(roster.members());
  }

  private List<Long> clocks() {
    Roster roster = context.roster();
    List<Long> clocks = new ArrayList<>();
    if (roster != null && roster.members().containsKey(context.self)) {
      clocks.add(context.clockMs);
    }
    context.contacts.forEach(
        (keeper, contact) -> {
          if (roster != null && roster.members().containsKey(keeper) && context.isPresent(keeper)) {
            clocks.add(clockOf(contact));
          }
        });
    clocks.sort(null);
    return clocks;
  }

  /**
   * Returns the earliest clock of any keeper that was recently heard. No publisher's timestamp is
   * earlier.
   */
  long earliestMs() {
    long earliestMs = context.clockMs;
    for (GroupContext.Contact contact : context.contacts.values()) {
      earliestMs = Math.min(earliestMs, clockOf(contact));
    }
    return earliestMs;
  }

  private long clockOf(GroupContext.Contact contact) {
    return contact.pulse().clockMs() + context.nowMs - contact.heardMs();
  }
}
