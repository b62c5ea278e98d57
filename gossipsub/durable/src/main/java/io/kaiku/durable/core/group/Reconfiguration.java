package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import java.util.Comparator;
import java.util.List;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Moves a group towards its plan. Subscriptions and old events are not in the log, so the members
 * change one at a time, and only when all remaining members have copied that data. New members are
 * added before old ones are removed, unless those are absent.
 */
final class Reconfiguration {
  /** How long a step has to take effect before it is tried again. */
  private static final long RETRY_MS = 1_000;

  private final GroupContext context;
  private final Barriers barriers;
  private final HandOver handOver;
  private long retryMs = Long.MIN_VALUE;

  /** What the group waits for, and what the leader does about it. */
  private record Step(String text, Consumer<GroupLog> action) {
    static Step waiting(String text) {
      return new Step(text, log -> {});
    }
  }

  Reconfiguration(GroupContext context, Barriers barriers) {
    this.context = context;
    this.barriers = barriers;
    this.handOver = new HandOver(context);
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
        ? context.health.explainNoLeader(roster)
        : next(roster).text;
  }

  void resign() {
    handOver.resign();
    tick();
  }

  void tick() {
    handOver.observe();
    Sequencer sequencer = context.leading();
    if (sequencer == null
        || !(context.role() instanceof Role.Member member)
        || context.voters().isEmpty()) {
      handOver.cancel();
      return;
    }
    next(sequencer.roster()).action.accept(member.log);
    handOver.tick(sequencer, member.log);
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
      GroupLog.Voter current = context.health.voterOf(voter.peer());
      if (current != null && !current.equals(voter)) {
        return change("the keeper " + voter.peer() + " rejoins with a new log", voter, current);
      }
    }
    for (PeerId keeper : members.keySet()) {
      String lag =
          roster.plan().keepers().containsKey(keeper) ? context.health.lagOf(keeper, roster) : null;
      if (lag != null) {
        return Step.waiting("the keeper " + keeper + lag);
      }
    }
    return roster.isSettled() ? Step.waiting(handOver.progress(roster)) : addOrRemove(roster);
  }

  private Step addOrRemove(Roster roster) {
    List<PeerId> missing =
        roster.plan().keepers().keySet().stream()
            .filter(keeper -> !roster.members().containsKey(keeper))
            .toList();
    // One more voter would raise the majority of an odd number, and so make the group depend on it.
    boolean removesFirst =
        context.voters().size() % 2 == 1
            && context.voters().stream()
                .map(GroupLog.Voter::peer)
                .anyMatch(
                    keeper ->
                        !roster.plan().keepers().containsKey(keeper)
                            && context.statusOf(keeper) == null);
    if (!missing.isEmpty() && context.voters().size() <= roster.plan().keepers().size()) {
      // A group of two has a majority only with both members, so a group does not begin to grow
      // while a new keeper is absent.
      for (PeerId keeper : missing) {
        if (context.health.voterOf(keeper) == null) {
          return Step.waiting("the keeper " + keeper + context.health.absenceOf(keeper));
        }
      }
      if (!removesFirst) {
        return change(
            "the keeper " + missing.getFirst() + " copies the log",
            null,
            context.health.voterOf(missing.getFirst()));
      }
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
}
