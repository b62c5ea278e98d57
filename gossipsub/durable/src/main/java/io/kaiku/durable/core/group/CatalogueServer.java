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
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Answers requests to the catalogue, and puts the topics of the leader's settings into it. The
 * leader proposes what a request needs, and decides again after a barrier. It thus keeps no
 * results, and a repeated request finds its change made.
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

  /** The revision of the catalogue in which no age was left to restate. */
  private long restatedRevision = -1;

  private record Caller(PeerId peer, @Nullable PeerId via, long client, long request) {}

  CatalogueServer(
      GroupContext context,
      Proposer proposer,
      Barriers barriers,
      Conversion conversion,
      Reconfiguration reconfiguration,
      Predicate<String> hasOpenBatches) {
    this.context = context;
    this.proposer = proposer;
    this.barriers = barriers;
    this.rules = new CatalogueRules(context, conversion, hasOpenBatches);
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

  /**
   * Refuses settings that change the limits of a group's topic without a higher version. They would
   * not apply, and events could expire that they promise to keep.
   */
  void checkSettings() {
    context
        .config
        .configured()
        .forEach(
            (name, configured) -> {
              TopicEntry entry = context.catalogue.entries().get(name);
              if (context.membership.isMember()
                  && entry != null
                  && entry.isOrdered()
                  && differInLimits(entry.spec(), configured.spec())) {
                throw new IllegalArgumentException(
                    "the limits of the topic "
                        + name
                        + " differ from version "
                        + entry.spec().settingsVersion()
                        + " of its settings, which its keeper group has; give them a higher"
                        + " version");
              }
            });
  }

  private static boolean differInLimits(TopicSpec stored, TopicSpec settings) {
    Manifest.Retention kept = stored.retention();
    Manifest.Retention wanted = settings.retention();
    // Another member may state the week that this one leaves at its default.
    boolean isSameRetention =
        kept.equals(wanted) || kept.isStatedBy(wanted) || wanted.isStatedBy(kept);
    return stored.settingsVersion() == settings.settingsVersion()
        && !(isSameRetention && stored.deduplicationMs() == settings.deduplicationMs());
  }

  /**
   * Creates and changes the topics of the settings. In a group, a change needs a higher version,
   * because the leaders' settings can differ.
   */
  void applySettings() {
    context
        .config
        .configured()
        .forEach(
            (name, configured) -> {
              if (!configured.isOrdered() && context.topics.has(name)) {
                context.warn(
                    name,
                    "it is an ordered topic, but a keeper with these settings and an empty store"
                        + " would order it by publisher; remove order = publisher from them");
              }
            });
    Sequencer sequencer = context.sequencer();
    if (sequencer != null
        && (context.leads() || context.storedRevision() == sequencer.revision())) {
      context.config.configured().forEach((name, configured) -> apply(name, configured, sequencer));
      if (context.leads() && restatedRevision != sequencer.revision()) {
        restateAges(sequencer);
      }
    }
  }

  /**
   * Turns a stored {@code auto} into the seven days that the settings state. The two were one value
   * when the topic was stored.
   */
  private void restateAges(Sequencer sequencer) {
    List<TopicEntry> stated =
        sequencer.entries().values().stream()
            .filter(entry -> entry.isOrdered() && rules.overridesAuto(entry.name(), entry.spec()))
            .limit(MAX_OPEN_CHANGES)
            .toList();
    restatedRevision = stated.isEmpty() ? sequencer.revision() : -1;
    for (TopicEntry entry : stated) {
      barriers.proposeOnce(
          entry.name(),
          new LogCommand.Put(entry.version(), entry.with(entry.spec().withStatedAge())));
    }
  }

  private void apply(String name, CatalogueConfig.Configured configured, Sequencer sequencer) {
    TopicEntry entry = sequencer.entries().get(name);
    TopicSpec spec = configured.spec();
    if (entry == null) {
      if (configured.isOrdered() && context.leads()) {
        carryOut(name, rules.create(name, spec, TopicSite.NONE, sequencer));
      }
    } else if (entry.isOrdered()
        && !entry.spec().equals(spec)
        && !rules.overridesAuto(name, entry.spec())) {
      String objection = objectionTo(spec, entry.spec());
      if (objection != null) {
        context.warn(name, "its settings are ignored, because they differ from " + objection);
      } else if (context.leads()) {
        carryOut(
            name,
            rules.put(
                entry.version(),
                new TopicEntry(name, 0, 0, spec, entry.origin(), entry.site()),
                sequencer));
      }
    }
  }

  /** Version 1 is the default, so it shows no intention to replace what a manager has defined. */
  private @Nullable String objectionTo(TopicSpec settings, TopicSpec current) {
    if (current.settingsVersion() == 0
        && settings.settingsVersion() <= 1
        && !settings.withSettingsVersion(0).equals(current)) {
      return "what was defined at run time; remove the topic from them, or set version = 2";
    }
    return settings.settingsVersion() >= current.settingsVersion() + (context.isLone() ? 0 : 1)
        ? null
        : "those of version "
            + current.settingsVersion()
            + ", which the topic has; give them a higher version";
  }

  /** Gives a topic back the sites that it has got since the backup from which it was restored. */
  void rejoin(String name, Pull pull) {
    Sequencer sequencer = Objects.requireNonNull(context.sequencer());
    long version = Objects.requireNonNull(sequencer.entries().get(name)).version();
    LogCommand command =
        rules
            .decide(
                CatalogueRequest.join(name, version, pull.sites(), pull.sharedId(), true),
                sequencer)
            .command();
    if (command != null) {
      barriers.proposeOnce(name, command);
      context.emit(
          name, new KeeperEvent.Notice("the restored topic rejoins its sites " + pull.sites()));
    }
  }

  private void carryOut(String name, CatalogueRules.Decision decision) {
    if (decision.command() != null) {
      barriers.proposeOnce(name, decision.command());
    } else if (decision.reply().outcome() == CatalogueReply.Outcome.REFUSED) {
      context.warn(name, "its settings cannot be applied: " + decision.reply().text());
    }
  }
}
