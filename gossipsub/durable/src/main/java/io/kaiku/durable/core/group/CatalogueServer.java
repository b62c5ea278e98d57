package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.id.PeerId;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Answers requests to the catalogue. The leader proposes what a request needs, and decides again
 * after a barrier. It thus keeps no results, and a repeated request finds its change made.
 */
final class CatalogueServer {
  /**
   * A change takes several syncs, during which the keeper serves no request, so changes beyond this
   * limit wait for their turn.
   */
  private static final int MAX_OPEN_CHANGES = 4;

  /**
   * The most pending list requests. Their replies are large and are all sent in one step. Further
   * requests are dropped, and their clients repeat them.
   */
  private static final int MAX_OPEN_LISTS = 16;

  private final GroupContext context;
  private final Proposer proposer;
  private final Barriers barriers;
  private final CatalogueRules rules;
  private final Reconfiguration reconfiguration;
  private final Set<Caller> changing = new HashSet<>();
  private final Set<Caller> listing = new HashSet<>();

  private record Caller(PeerId peer, @Nullable PeerId via, long client, long request) {}

  CatalogueServer(
      GroupContext context,
      Proposer proposer,
      Barriers barriers,
      CatalogueRules rules,
      Reconfiguration reconfiguration) {
    this.context = context;
    this.proposer = proposer;
    this.barriers = barriers;
    this.rules = rules;
    this.reconfiguration = reconfiguration;
  }

  void onManage(PeerId from, @Nullable PeerId via, Manage message) {
    var caller = new Caller(from, via, message.client(), message.request());
    CatalogueRequest request = message.body();
    Sequencer sequencer = context.leading();
    PeerId leader = context.remoteLeader();
    if (request.kind() == CatalogueRequest.Kind.STATUS) {
      reply(caller, new CatalogueReply(CatalogueReply.Outcome.DONE, "", List.of(), status()));
    } else if (context.isInDoubt()) {
      reply(caller, unavailable());
    } else if (request.kind() == CatalogueRequest.Kind.FOUND) {
      reply(
          caller,
          context.config.policy().mayManage(from, request)
              ? found(Objects.requireNonNull(request.plan()))
              : denied(from, request));
    } else if (request.kind() == CatalogueRequest.Kind.CONVERT && needsGroup(request.name())) {
      // A group concerns all topics.
      CatalogueRequest ofAll = CatalogueRequest.convert(Permission.ALL, false);
      CatalogueRequest lacking = context.config.policy().mayManage(from, request) ? ofAll : request;
      reply(
          caller,
          context.config.policy().mayManage(from, lacking)
              ? foundFor(context.host.manifest(request.name()), request.isForced())
              : denied(from, lacking));
    } else if (sequencer != null) {
      lead(caller, message, sequencer);
    } else if (via == null && leader != null) {
      context.send(leader, Envelope.GROUP, new Forwarded(from, message));
    } else if (request.kind() != CatalogueRequest.Kind.CONVERT
        && !context.membership.isMember()
        && rules.hasPublisherOrder(request.name())) {
      reply(caller, rules.absent(request.name()).reply());
    } else {
      reply(caller, unavailable());
    }
  }

  private void lead(Caller caller, Manage message, Sequencer sequencer) {
    if (barriers.isAwaited(caller) || !barriers.hasRoomFor(caller.peer)) {
      return;
    }
    CatalogueRequest request = message.body();
    if (request.kind() == CatalogueRequest.Kind.LIST) {
      listing.removeIf(other -> !barriers.isAwaited(other));
      if (listing.size() >= MAX_OPEN_LISTS) {
        return;
      }
      listing.add(caller);
    }
    // The permission is checked only once, because the change itself may revoke it.
    boolean isManager = context.config.policy().mayManage(caller.peer, request);
    LogCommand command = decide(caller.peer, isManager, request, sequencer).command();
    changing.removeIf(other -> !barriers.isAwaited(other));
    if (command != null && changing.size() >= MAX_OPEN_CHANGES) {
      barriers.awaitFor(caller.peer, caller, () -> onManage(caller.peer, caller.via, message));
      return;
    }
    if (command != null && proposer.hasRoom(Envelope.GROUP)) {
      changing.add(caller);
      proposer.add(command);
      context.emit(
          request.name(),
          new KeeperEvent.Notice(
              "the manager "
                  + caller.peer
                  + " requests: "
                  + request.kind().name().toLowerCase(Locale.ROOT)));
    }
    barriers.awaitFor(caller.peer, caller, () -> conclude(caller, isManager, request));
  }

  private CatalogueRules.Decision decide(
      PeerId from, boolean isManager, CatalogueRequest request, Sequencer sequencer) {
    if (isManager) {
      return rules.decide(request, sequencer);
    }
    boolean onlyReads =
        switch (request.kind()) {
          case FIND, LIST -> true;
          case DECLARE ->
              sequencer.entries().containsKey(request.name())
                  || rules.hasPublisherOrder(request.name())
                  || context.config.configured().containsKey(request.name());
          default -> false;
        };
    if (!onlyReads) {
      return new CatalogueRules.Decision(denied(from, request), null);
    }
    CatalogueReply reply = rules.decide(request, sequencer).reply();
    return new CatalogueRules.Decision(
        new CatalogueReply(
            reply.outcome(),
            reply.text(),
            reply.topics().stream().map(entry -> redacted(entry, from)).toList(),
            null),
        null);
  }

  private static TopicEntry redacted(TopicEntry entry, PeerId peer) {
    TopicSpec spec = entry.spec();
    var access =
        new Manifest.Access(
            only(peer, spec.access().publishers()),
            only(peer, spec.access().readers()),
            only(peer, spec.access().managers()));
    // The peer may become a manager before it sends a change. No topic has the version 0, so that
    // change conflicts, instead of writing the shortened lists.
    long version = access.equals(spec.access()) ? entry.version() : 0;
    return new TopicEntry(
        entry.name(), entry.id(), version, spec.withAccess(access), entry.origin(), entry.site());
  }

  private static @Nullable List<PeerId> only(PeerId peer, @Nullable List<PeerId> list) {
    return list == null ? null : list.stream().filter(peer::equals).toList();
  }

  private void conclude(Caller caller, boolean isManager, CatalogueRequest request) {
    Sequencer sequencer = context.leading();
    if (sequencer == null) {
      reply(caller, unavailable());
    } else if (context.storedRevision() != sequencer.revision()) {
      reply(
          caller,
          CatalogueReply.of(
              CatalogueReply.Outcome.UNAVAILABLE,
              "the disk of the keeper " + context.self + " is full"));
    } else {
      reply(caller, decide(caller.peer, isManager, request, sequencer).reply());
    }
  }

  /** Returns whether a topic is sealed, and its keepers lack the group that would convert it. */
  private boolean needsGroup(String name) {
    return !context.membership.isMember()
        && context.host.sealedTopics().contains(name)
        && !(context.isLone() && context.host.manifest(name).keepers().size() == 1);
  }

  private CatalogueReply foundFor(Manifest sealed, boolean isForced) {
    var keepers = new TreeMap<>(sealed.keepers());
    List<PeerId> silent =
        keepers.keySet().stream()
            .filter(keeper -> !keeper.equals(context.self) && context.pulseOf(keeper) == null)
            .toList();
    keepers.keySet().removeAll(silent);
    if (!silent.isEmpty() && !(isForced && sealed.isMajority(keepers.keySet()))) {
      return CatalogueReply.of(
          CatalogueReply.Outcome.IN_PROGRESS,
          "the conversion waits for the keeper "
              + silent.getFirst()
              + "; if a minority of them is lost, force it");
    }
    // Only one keeper may found the group, so it is the one that GroupSurvey chooses.
    if (!context.isLone() && !keepers.firstKey().equals(context.self)) {
      return CatalogueReply.of(
          CatalogueReply.Outcome.UNAVAILABLE,
          "the keeper "
              + keepers.firstKey()
              + " must found the group, but this peer has not asked it");
    }
    CatalogueReply reply = found(new GroupPlan(keepers, ""));
    return reply.outcome() == CatalogueReply.Outcome.DONE
        ? CatalogueReply.of(CatalogueReply.Outcome.IN_PROGRESS, "the keepers form a group")
        : reply;
  }

  private CatalogueReply found(GroupPlan plan) {
    Roster roster = context.roster();
    if (context.membership.isMember() && roster != null && roster.plan().equals(plan)) {
      return CatalogueReply.done(List.of());
    }
    if (context.isStopped() || context.topics.unwrittenBytes() > 0) {
      return unavailable();
    }
    String objection =
        context.config.logs() == null
            ? "the keeper cannot found a group, because " + context.config.whyNoLogs()
            : Founding.objectionTo(plan, context);
    if (objection != null) {
      return CatalogueReply.of(CatalogueReply.Outcome.REFUSED, objection);
    }
    Founding.stopAlone(context);
    Founding.record(plan, context);
    proposer.dropAll();
    context.becomeMember();
    return CatalogueReply.done(List.of());
  }

  private CatalogueReply unavailable() {
    String problem = context.problem();
    return CatalogueReply.of(
        CatalogueReply.Outcome.UNAVAILABLE,
        problem.isEmpty()
            ? reconfiguration.progress()
            : "the keeper " + context.self + " cannot work: " + problem);
  }

  private CatalogueReply denied(PeerId peer, CatalogueRequest request) {
    Denial denial = context.config.policy().denialOf(peer, request);
    if (denial != null) {
      return CatalogueReply.of(CatalogueReply.Outcome.DENIED, denial.text());
    }
    return CatalogueReply.of(
        CatalogueReply.Outcome.DENIED,
        "the peer "
            + peer
            + " may not manage these keepers; they need kaiku.durable.catalogue.enabled = on, and"
            + " that peer in kaiku.durable.catalogue.managers");
  }

  private void reply(Caller caller, CatalogueReply reply) {
    context.respond(
        caller.peer, caller.via, Envelope.GROUP, new Managed(caller.client, caller.request, reply));
  }

  GroupStatus status() {
    return new GroupStatus(
        context.membership.group,
        context.roster(),
        context.leader(),
        context.health.members(),
        reconfiguration.progress(),
        context.config.prefixes(),
        context.limits.usage());
  }

  /** Gives a topic back the sites that it has got since the backup from which it was restored. */
  void rejoin(String name, Pull pull) {
    Sequencer sequencer = Objects.requireNonNull(context.sequencer());
    long version = Objects.requireNonNull(sequencer.entries().get(name)).version();
    LogCommand command =
        rules
            .decide(
                CatalogueRequest.join(name, version, null, pull.sites(), pull.sharedId(), true),
                sequencer)
            .command();
    if (command != null) {
      barriers.proposeOnce(name, command);
      context.emit(
          name, new KeeperEvent.Notice("the restored topic rejoins its sites " + pull.sites()));
    }
  }
}
