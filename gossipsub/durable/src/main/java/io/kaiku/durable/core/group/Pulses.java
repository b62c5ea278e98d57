package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Exchanges {@link Pulse}s with the other keepers of the group, and with those that may add this
 * keeper to one.
 */
final class Pulses {
  private static final long PULSE_MS = 500;

  /** The interval for a keeper that is in no group, because most such keepers never join one. */
  private static final long WAITING_PULSE_MS = 2_000;

  private static final long FORGET_MS = 600_000;

  private final GroupContext context;
  private final Proposer proposer;
  private final Barriers barriers;
  private final long incarnation;

  /** The incarnations of the other members that have applied entries which the log lacks. */
  private final Map<PeerId, Long> diverged = new HashMap<>();

  private long dueMs = Long.MIN_VALUE;

  Pulses(GroupContext context, Proposer proposer, Barriers barriers) {
    this.context = context;
    this.proposer = proposer;
    this.barriers = barriers;
    this.incarnation = context.random.nextLong() | 1;
  }

  void tick() {
    if (context.nowMs < dueMs) {
      return;
    }
    dueMs = context.nowMs + (context.membership.isMember() ? PULSE_MS : WAITING_PULSE_MS);
    context.contacts.values().removeIf(contact -> context.nowMs - contact.heardMs() > FORGET_MS);
    diverged.keySet().retainAll(context.contacts.keySet());
    Roster roster = context.roster();
    Set<PeerId> others =
        new TreeSet<>(
            roster == null || context.isInDoubt()
                ? context.config.others()
                : roster.members().keySet());
    if (roster != null) {
      others.addAll(roster.plan().keepers().keySet());
    }
    context.voters().forEach(voter -> others.add(voter.peer()));
    context.contacts.keySet().stream()
        .filter(
            keeper ->
                context.pulseOf(keeper) != null
                    && (context.role() instanceof KeeperRole.Waiting || isLeader(keeper)))
        .forEach(others::add);
    others.remove(context.self);
    if (context.role() instanceof KeeperRole.Member member) {
      member.log.allow(others);
      if (others.stream().anyMatch(context::isPresent)
          && others.stream().noneMatch(context.config::mayRecruit)) {
        context.warn(
            Envelope.GROUP,
            "its settings list no other keeper of its group, so it could not rejoin if it lost its"
                + " store; list them in kaiku.durable.topic.keepers, or give all the same service"
                + " certificate and --await-group");
      }
    }
    for (PeerId keeper : others) {
      if (context.pulseOf(keeper) == null) {
        context.out.dial(keeper);
      }
      send(keeper);
    }
  }

  private boolean isLeader(PeerId keeper) {
    return Objects.requireNonNull(context.contacts.get(keeper)).pulse().verdict()
        == Pulse.Verdict.WANTED;
  }

  void send(PeerId keeper) {
    Pulse last = context.pulseOf(keeper);
    Pulse.Verdict verdict = Pulse.Verdict.NONE;
    if (context.leading() != null && context.membership.isMember() && context.isFellow(keeper)) {
      verdict =
          last != null && hasDiverged(keeper, last) ? Pulse.Verdict.DIVERGED : Pulse.Verdict.WANTED;
    }
    boolean isKnown = last != null && last.topics().seen().incarnation() == incarnation;
    List<String> changed = new ArrayList<>();
    long change =
        last == null
            ? 0
            : context.topics.collectChanged(isKnown ? last.topics().seen().change() : 0, changed);
    send(
        keeper,
        verdict,
        new Pulse.Topics(
            last == null ? Cursor.START : last.topics().cursor(),
            new Cursor(incarnation, change),
            changed,
            isKnown
                ? List.of()
                : context.host.takenNames().stream().limit(Pulse.MAX_TOPICS).toList(),
            last != null && verdict == Pulse.Verdict.WANTED ? catalogueFor(last) : null));
  }

  /**
   * A member may have no space for the entries before a deletion, so it learns of that beside the
   * log.
   */
  private @Nullable List<Long> catalogueFor(Pulse last) {
    GroupStatus.Member member = last.status();
    Sequencer sequencer = Objects.requireNonNull(context.leading());
    return !member.problem().isEmpty()
            && member.revision() < sequencer.revision()
            && context.storedRevision() == sequencer.revision()
            && sequencer.hasApplied(member.mark())
        ? sequencer.entries().values().stream().map(TopicEntry::id).toList()
        : null;
  }

  private void send(PeerId keeper, Pulse.Verdict verdict, Pulse.Topics topics) {
    // A verdict on a former group names that group, so that it cannot affect a keeper which has
    // since joined the new one.
    Bytes group =
        verdict == Pulse.Verdict.SUPERSEDED
            ? context.membership.formerGroup
            : context.membership.group;
    context.send(
        keeper,
        Envelope.GROUP,
        new Announce(
            new Pulse(
                group,
                context.role() instanceof KeeperRole.Member member ? member.log.replica() : 0,
                LogEntry.VERSION,
                context.clockMs,
                context.status(),
                context.checkpoints.synced(),
                barriers.token(),
                verdict,
                topics)));
  }

  private boolean hasDiverged(PeerId keeper, Pulse pulse) {
    return Objects.equals(diverged.get(keeper), pulse.topics().cursor().incarnation());
  }

  private void dismiss(PeerId keeper, Pulse.Verdict verdict) {
    send(keeper, verdict, new Pulse.Topics(Cursor.START, Cursor.START, List.of(), List.of(), null));
  }

  void onPulse(PeerId from, Pulse pulse) {
    StoredMembership membership = context.membership;
    boolean isSameGroup = membership.isMember() && pulse.group().equals(membership.group);
    boolean isAnswer =
        pulse.verdict() == Pulse.Verdict.SUPERSEDED || pulse.verdict() == Pulse.Verdict.REMOVED;
    if (!isAnswer && !pulse.group().isEmpty() && pulse.group().equals(membership.formerGroup)) {
      dismiss(from, Pulse.Verdict.SUPERSEDED);
    } else if (!isAnswer && isSameGroup && context.leading() != null && !context.isFellow(from)) {
      dismiss(from, Pulse.Verdict.REMOVED);
    }
    if (!pulse.status().peer().equals(from) || !listensTo(from)) {
      return;
    }
    if (!isAnswer) {
      record(from, pulse);
    }
    boolean isWanted = pulse.verdict() == Pulse.Verdict.WANTED;
    switch (context.role()) {
      case KeeperRole.Member member when isSameGroup -> {
        onVerdict(member, from, pulse);
        serve(from, pulse);
      }
      case KeeperRole.Lone lone when isWanted && !pulse.group().equals(membership.formerGroup) ->
          onClaimed(lone, from);
      case KeeperRole.Waiting waiting when isWanted -> join(pulse.group(), from);
      default -> {}
    }
  }

  /** Without a leader, a member cannot know which keepers have joined since. */
  private boolean listensTo(PeerId keeper) {
    boolean hasOtherLeader =
        context.role() instanceof KeeperRole.Member member
            && member.leader != null
            && !member.leader.peer().equals(keeper);
    return context.isFellow(keeper)
        || context.config.others().contains(keeper)
        || (!hasOtherLeader && context.config.policy().mayRecruit(keeper));
  }

  private void join(Bytes group, PeerId leader) {
    if (group.size() == GroupLog.ID_BYTES && context.config.logs() != null) {
      context.membership.group = group;
      context.system.saveNewGroup();
      context.becomeMember();
      context.emit(
          Envelope.GROUP, new KeeperEvent.Notice("it joins the keeper group of " + leader));
      dueMs = context.nowMs;
    }
  }

  /**
   * Suspends the ordered topics of a lone keeper that a group's leader counts as a member. The
   * suspension outlasts an election in that group, and the next start also begins suspended.
   */
  private void onClaimed(KeeperRole.Lone lone, PeerId leader) {
    lone.onClaimed(leader, context.nowMs + FORGET_MS);
    context.warn(Envelope.GROUP, context.problem());
    if (!context.membership.isReplaced) {
      context.membership.isReplaced = true;
      context.system.save();
    }
  }

  private void record(PeerId from, Pulse pulse) {
    GroupContext.Contact before = context.contacts.get(from);
    boolean isSameRun =
        before != null
            && before.pulse().topics().cursor().incarnation()
                == pulse.topics().cursor().incarnation();
    boolean continues = isSameRun && context.hears(from);
    List<String> byPublisher =
        before != null && isSameRun && pulse.topics().byPublisher().isEmpty()
            ? before.byPublisher()
            : pulse.topics().byPublisher();
    context.contacts.put(
        from,
        new GroupContext.Contact(
            pulse,
            context.nowMs,
            byPublisher.stream().filter(name -> !context.topics.has(name)).toList()));
    byPublisher.forEach(name -> SealedTopics.follow(context, name, from));
    if (context.hears(from)) {
      context.topics.onNews(from, continues ? pulse.topics().changed() : context.topics.names());
    }
  }

  private void onVerdict(KeeperRole.Member member, PeerId from, Pulse pulse) {
    switch (pulse.verdict()) {
      case WANTED -> {
        member.isRemoved = false;
        followDeletions(from, pulse);
      }
      case REMOVED ->
          member.isRemoved |=
              !context.leads() && pulse.status().revision() > context.membership.revision;
      case DIVERGED -> {
        if (pulse.topics().seen().incarnation() == incarnation) {
          context.onLogRolledBack();
        }
      }
      case SUPERSEDED ->
          context.onDiverged(
              "the keeper "
                  + from
                  + " has given up their group by force, and has continued the topics");
      case NONE -> {}
    }
  }

  private void followDeletions(PeerId leader, Pulse pulse) {
    List<Long> ids = pulse.topics().catalogue();
    if (ids != null
        && context.isFellow(leader)
        && !context.leads()
        && !context.problem().isEmpty()
        && pulse.topics().seen().incarnation() == incarnation
        && pulse.status().revision() >= context.membership.revision) {
      for (TopicEntry deleted : context.catalogue.deleteAllBut(new HashSet<>(ids))) {
        context.emit(
            deleted.name(),
            new KeeperEvent.Notice(
                "it deletes the topic ahead of its log, because the leader "
                    + leader
                    + " has deleted it"));
      }
    }
  }

  /**
   * On the leader, proposes the barrier that a member requests, and checks whether the member has
   * diverged. After a barrier, the leader has applied every entry that a consistent member can have
   * applied.
   */
  private void serve(PeerId from, Pulse pulse) {
    Sequencer sequencer = context.leading();
    if (sequencer == null) {
      return;
    }
    if (pulse.barrier() != 0 && proposer.hasRoom(Envelope.GROUP)) {
      proposer.add(new LogCommand.Barrier(pulse.barrier()));
    }
    Mark mark = pulse.status().mark();
    if (!sequencer.hasApplied(mark) && !hasDiverged(from, pulse)) {
      barriers.await(
          from,
          () -> {
            Sequencer current = context.sequencer();
            if (current != null && !current.hasApplied(mark)) {
              diverged.put(from, pulse.topics().cursor().incarnation());
              context.emit(
                  Envelope.GROUP,
                  new KeeperEvent.Loss(
                      "the keeper "
                          + from
                          + " has applied entries that the group's log no longer has, so"
                          + " acknowledged events may be missing; the volume of another keeper has"
                          + " probably been rolled back while that one was away"));
            }
          });
    }
  }
}
