package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Moves a group towards its plan. Subscriptions and old events are not in the log, so the members
 * change one at a time, and only when all remaining members have copied that data. New members are
 * added before old ones are removed, unless those are absent.
 *
 * <p>A keeper whose vote would raise the majority copies as a listener first, so the group does not
 * need it meanwhile.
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
        || !(context.role() instanceof KeeperRole.Member member)
        || context.voters().isEmpty()) {
      handOver.cancel();
      return;
    }
    next(sequencer.roster()).action.accept(member.log);
    handOver.tick(sequencer, member.log);
  }

  private Step next(Roster roster) {
    Roster actual = withVoters(roster);
    if (!actual.equals(roster) && mayFollow(actual, roster)) {
      return new Step(
          "the group records its members",
          log ->
              barriers.proposeOnce(
                  Roster.class, new LogCommand.SetRoster(roster.version(), actual)));
    }
    for (GroupLog.Voter voter : context.voters()) {
      GroupLog.Voter current = context.health.voterOf(voter.peer());
      if (current != null && !current.equals(voter)) {
        return change(
            "the keeper " + voter.peer() + " rejoins with a new log",
            voter,
            List.of(current),
            List.of());
      }
    }
    for (GroupLog.Voter listener : listeners()) {
      GroupLog.Voter current = context.health.voterOf(listener.peer());
      if (!context.isPlanned(listener.peer()) || (current != null && !current.equals(listener))) {
        return change(
            "the keeper " + listener.peer() + " stops copying", listener, List.of(), List.of());
      }
    }
    return awaitCopies(actual.members().keySet(), roster)
        .orElseGet(
            () ->
                roster.isSettled() ? Step.waiting(handOver.progress(roster)) : addOrRemove(roster));
  }

  /** Returns the roster that has the voters as its members, but at most one new one. */
  private Roster withVoters(Roster roster) {
    SequencedMap<PeerId, String> members = new TreeMap<>();
    for (GroupLog.Voter voter : context.voters()) {
      PeerId keeper = voter.peer();
      if (roster.members().containsKey(keeper)
          || roster.members().keySet().containsAll(members.keySet())) {
        members.put(
            keeper,
            roster
                .plan()
                .keepers()
                .getOrDefault(keeper, roster.members().getOrDefault(keeper, "")));
      }
    }
    return new Roster(
        roster.version(),
        members,
        roster.plan(),
        roster.isFormed() || members.equals(roster.plan().keepers()));
  }

  /**
   * One voter becomes three at once, but the roster passes through two. It gets its third member
   * when each majority has the last subscriptions of the first one, which is so once either new
   * member has copied them.
   */
  private boolean mayFollow(Roster actual, Roster roster) {
    PeerId first =
        context.role() instanceof KeeperRole.Member member ? member.formerSoleVoter : null;
    return first == null
        || roster.members().size() != 2
        || actual.members().size() != 3
        || awaitCopies(actual.members().keySet(), roster).isEmpty()
        || (awaitCopies(List.of(first), roster).isEmpty()
            && actual.members().keySet().stream()
                .anyMatch(
                    keeper ->
                        !keeper.equals(first) && context.health.lagOf(keeper, roster) == null));
  }

  /** Waits for the first of some keepers that is to stay and is not a full copy. */
  private Optional<Step> awaitCopies(Collection<PeerId> keepers, Roster roster) {
    return keepers.stream()
        .filter(context::isPlanned)
        .flatMap(
            keeper ->
                Stream.ofNullable(context.health.lagOf(keeper, roster))
                    .map(lag -> Step.waiting("the keeper " + keeper + lag)))
        .findFirst();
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
        return add(missing, roster);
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
    return leaving.peer().equals(context.self)
        ? Step.waiting(text)
        : change(text, leaving, List.of(), List.of());
  }

  /** Takes the next step for keepers that are present, but not yet members. */
  private Step add(List<PeerId> missing, Roster roster) {
    int voters = context.voters().size();
    List<GroupLog.Voter> copies =
        missing.stream().map(context.health::voterOf).map(Objects::requireNonNull).toList();
    String keeper = "the keeper " + missing.getFirst();
    if (voters % 2 == 0 || !roster.isFormed()) {
      return change(keeper + " copies the log", null, copies.subList(0, 1), List.of());
    }
    if (!listeners().containsAll(copies)) {
      return change(keeper + " copies the log", null, List.of(), copies);
    }
    // Two voters would need each other.
    List<GroupLog.Voter> next = copies.stream().limit(voters == 1 ? 2 : 1).toList();
    return awaitCopies(missing, roster)
        .orElseGet(() -> change(keeper + " gets a vote", null, next, List.of()));
  }

  private List<GroupLog.Voter> listeners() {
    return context.role() instanceof KeeperRole.Member member ? member.listeners : List.of();
  }

  private Step change(
      String text,
      GroupLog.@Nullable Voter removed,
      List<GroupLog.Voter> voting,
      List<GroupLog.Voter> listening) {
    var voters =
        new GroupLog.Voters(
            Stream.concat(context.voters().stream(), voting.stream())
                .filter(copy -> !copy.equals(removed))
                .toList(),
            Stream.concat(listeners().stream(), listening.stream())
                .filter(copy -> !copy.equals(removed) && !voting.contains(copy))
                .distinct()
                .toList());
    return new Step(
        text,
        log -> {
          if (context.nowMs >= retryMs) {
            retryMs = context.nowMs + RETRY_MS;
            log.setVoters(new GroupLog.Voters(context.voters(), listeners()), voters);
          }
        });
  }
}
