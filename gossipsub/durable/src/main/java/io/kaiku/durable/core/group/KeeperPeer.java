package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperHost;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.sites.SiteExchange;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * All that a peer does as a keeper: its topics, its catalogue, and its role in a group.
 *
 * <p>It passes each input to the part that it is for, and commits what results in {@link Rounds}.
 * It calls its store directly, so it must run on a thread that may block.
 */
public final class KeeperPeer
    implements Machine<KeeperPeer.Command, Envelope, KeeperTimer, TaggedEvent> {

  private static final long UPKEEP_MS = 1_000;

  /** How long the group may wait for something before the operator is warned. */
  private static final long PATIENCE_MS = 30_000;

  /**
   * How long a restored lone keeper waits for a group or sites that it has joined since its backup.
   */
  private static final long CLAIM_WAIT_MS = 5_000;

  private final GroupContext context;
  private final Proposer proposer;
  private final Barriers barriers;
  private final ReadQuorum reads;
  private final BatchAdmission admission;
  private final Applier applier;
  private final Pulses pulses;
  private final Conversion conversion;
  private final Reconfiguration reconfiguration;
  private final CatalogueServer server;
  private final ConfiguredTopics settings;
  private final SiteExchange exchange;
  private final TableUpkeep tables;
  private final Rounds rounds;
  private long upkeepDueMs = Long.MIN_VALUE;
  private String trouble = "";
  private long troubleSinceMs;
  private boolean hasFailed;

  /** An input from the actor. */
  public enum Command {
    /** Starts the timers. It must be the first input. */
    START,
    /** Reports that the {@link GroupLog} has events. */
    WAKE,
    /**
     * Makes the keeper hand over the leadership whenever it leads, because it is about to stop. It
     * continues to serve requests.
     */
    RESIGN
  }

  /**
   * Opens the topics of a store, and recovers a lone keeper's tables or opens a member's log.
   * {@link #close} or {@link #abort} must follow.
   *
   * @throws IllegalArgumentException if its settings conflict with its store, or a member has no
   *     logs
   * @throws StoreException if the store fails
   */
  public KeeperPeer(CatalogueConfig config, EventStore store, RandomGenerator random, long nowMs) {
    context = new GroupContext(config, store, random, nowMs);
    proposer = new Proposer(context);
    barriers = new Barriers(context, proposer);
    reads = new ReadQuorum(context, barriers);
    admission = new BatchAdmission(context, proposer);
    pulses = new Pulses(context, proposer, barriers);
    conversion = new Conversion(context, barriers);
    reconfiguration = new Reconfiguration(context, barriers);
    var rules = new CatalogueRules(context, conversion, admission::hasOpen);
    server = new CatalogueServer(context, proposer, barriers, rules, reconfiguration);
    settings = new ConfiguredTopics(context, barriers, rules);
    exchange = new SiteExchange(context.site, context.site.logOf(proposer, barriers, server));
    tables = new TableUpkeep(context, proposer);
    applier =
        new Applier(
            context,
            admission::onResult,
            record -> {
              exchange.onRecord(record);
              tables.onRecord(record);
            });
    rounds =
        new Rounds(
            context, proposer, barriers, reads, admission, applier, pulses, exchange, tables);
    settings.check();
    StoredMembership membership = context.membership;
    if (!membership.divergence.isEmpty()) {
      context.stop(membership.divergence);
      context.emit(Envelope.GROUP, new KeeperEvent.Loss(membership.divergence));
    } else if (membership.isMember()) {
      context.becomeMember();
    } else if (membership.roster != null || !config.expectsGroup()) {
      startAlone();
    }
    updateHalt();
  }

  private void startAlone() {
    boolean mayBeMember =
        context.membership.isReplaced && (context.config.expectsGroup() || mayHaveLostSites());
    context.becomeLone(mayBeMember ? context.nowMs + CLAIM_WAIT_MS : Long.MIN_VALUE);
    applier.install(TableRecovery.recover(context));
    proposer.onLeaderChanged();
    settings.apply();
    if (context.system.exists() || !proposer.isIdle()) {
      proposer.add(new LogCommand.Checkpoint());
    }
    rounds.run();
    // The checkpoint has recorded that the streams are closed.
    context.membership.isReplaced &= context.checkpoints.synced().index() == 0;
  }

  private boolean mayHaveLostSites() {
    return !context.config.dataCentre().isEmpty()
        && context.catalogue.entries().values().stream()
            .anyMatch(entry -> !entry.site().isReplicated());
  }

  @Override
  public void handle(
      In<Command, Envelope, KeeperTimer> in,
      long nowMs,
      Outbox<Envelope, KeeperTimer, TaggedEvent> out) {
    context.beginStep(nowMs);
    try {
      dispatch(in);
    } catch (StoreException.Full e) {
      context.emit(Envelope.GROUP, new KeeperEvent.Full(String.valueOf(e.getMessage())));
    } catch (StoreException.Failed e) {
      context.emit(Envelope.GROUP, new KeeperEvent.Failed(String.valueOf(e.getMessage())));
    }
    context.out.drain(
        effect -> {
          switch (effect) {
            case Out.Send(PeerId to, Envelope message) -> out.send(to, message);
            case Out.After(long delayMs, KeeperTimer timer) -> out.after(delayMs, timer);
            case Out.Dial(PeerId peer) -> out.dial(peer);
            case Out.Emit(TaggedEvent event) -> {
              if (event.event() instanceof KeeperEvent.Failed) {
                abort();
              }
              out.emit(event);
            }
            default -> throw new IllegalStateException("unexpected effect of a keeper: " + effect);
          }
        });
  }

  private void dispatch(In<Command, Envelope, KeeperTimer> in) {
    switch (in) {
      case In.Do(Command command) when command == Command.WAKE -> rounds.run();
      case In.Do(Command command) when command == Command.RESIGN -> reconfiguration.resign();
      case In.Do(Command start) -> {
        if (context.role() instanceof KeeperRole.Lone lone) {
          lone.renewDoubt(context.nowMs + CLAIM_WAIT_MS);
        }
        context.host.handle(in);
        tick();
      }
      case In.Fired(KeeperTimer timer) when timer.topic().equals(Envelope.GROUP) -> {
        if (timer.kind() == KeeperTimer.Kind.SYNC) {
          rounds.onTimer();
        } else {
          tick();
        }
      }
      case In.Received(PeerId from, Envelope(String topic, DurableMessage message)) ->
          onMessage(topic, from, message);
      case In.PeerUp(PeerId peer, PeerLink link) -> {
        exchange.onConnectionChanged(peer, true);
        context.host.handle(in);
      }
      case In.PeerDown(PeerId peer) -> {
        exchange.onConnectionChanged(peer, false);
        context.host.handle(in);
      }
      default -> context.host.handle(in);
    }
  }

  private void onMessage(String topic, PeerId from, DurableMessage message) {
    boolean isOrdered = context.topics.has(topic);
    if (isOrdered && context.isInDoubt() && !(message instanceof Pull)) {
      return; // Even a refusal would carry a manifest, which clients would follow.
    }
    switch (message) {
      case Forwarded(PeerId client, DurableMessage inner) -> {
        if (context.isFellow(from)) {
          onForwarded(topic, client, from, inner);
        }
      }
      case Announce(Pulse pulse) -> {
        pulses.onPulse(from, pulse);
        if (context.pace.isSluggish()) {
          // By its next tick, this pulse may be too old to choose a successor by.
          reconfiguration.tick();
        }
      }
      case Manage request -> server.onManage(from, null, request);
      case Pull request -> exchange.onPull(topic, from, request);
      case Supply response -> exchange.onSupply(topic, from, response);
      case DurableMessage.IdleCheck() -> exchange.onIdleCheck(from);
      case DurableMessage.IdleReport report -> exchange.onIdleReport(from, report);
      case Renew request -> {
        context.send(from, Envelope.GROUP, context.host.onRenew(from, request, this::isServing));
        return;
      }
      case Append request when isOrdered -> admission.onAppend(topic, from, null, request);
      case Locate request
          when isOrdered
              && request.start().needsEnd()
              && context.role() instanceof KeeperRole.Member ->
          barriers.awaitFor(
              from, List.of(topic, from, request), () -> deliver(topic, from, request));
      case DurableMessage.GetRow request
          when isOrdered && context.role() instanceof KeeperRole.Member -> {
        reads.await(from, List.of(topic, from, request), () -> deliver(topic, from, request));
        if (advanceReads()) {
          return;
        }
      }
      case DurableMessage.TermCheck check -> {
        reads.onCheck(from, check);
        return;
      }
      case DurableMessage.TermConfirmed response -> {
        reads.onConfirmed(from, response);
        if (advanceReads()) {
          return;
        }
      }
      default -> {
        deliver(topic, from, message);
        return;
      }
    }
    rounds.schedule(0);
  }

  /** Returns whether no read needs a round. */
  private boolean advanceReads() {
    reads.advance(applier.hasPassedRecords());
    return !reads.isConfirmed() && !barriers.hasUnrequested();
  }

  private boolean isServing(String topic) {
    return !hasFailed && !(context.isInDoubt() && context.topics.has(topic));
  }

  private void deliver(String topic, PeerId from, DurableMessage message) {
    if (message instanceof Read poll && poll.replica() && context.isFellow(from) && !keeps(topic)) {
      context.send(from, topic, new Refused(poll.client(), poll.request(), Refusal.NOT_KEPT));
    } else {
      context.host.handle(new In.Received<>(from, new Envelope(topic, message)));
    }
  }

  private void onForwarded(String topic, PeerId client, PeerId keeper, DurableMessage message) {
    switch (message) {
      case Append request when context.topics.has(topic) ->
          admission.onAppend(topic, client, keeper, request);
      case Manage request -> server.onManage(client, keeper, request);
      case Ack response -> context.send(client, topic, response);
      case Managed response -> context.send(client, topic, response);
      default -> {}
    }
  }

  private void tick() {
    context.out.after(KeeperHost.TICK_MS, new KeeperTimer(Envelope.GROUP, KeeperTimer.Kind.TICK));
    context.pace.tick(context.nowMs);
    updateHalt();
    pulses.tick();
    if (hasFailed) {
      return;
    }
    applier.settle();
    context.clock.tick();
    context.health.tick();
    context.topics.tick();
    if (context.isLone()) {
      context.topics.syncWritten();
    }
    reconfiguration.tick();
    conversion.tick();
    exchange.tick();
    tables.tick();
    rounds.schedule(0);
    if (context.nowMs >= upkeepDueMs) {
      upkeepDueMs = context.nowMs + UPKEEP_MS;
      upkeep();
    }
  }

  /**
   * Halts the ordered topics while this keeper is removed or has no roster, so that clients do not
   * mistake it for their only keeper.
   */
  private void updateHalt() {
    if (!context.isStopped()) {
      boolean isRemoved = context.role() instanceof KeeperRole.Member member && member.isRemoved;
      context.topics.halt(isRemoved || context.roster() == null ? Refusal.RETIRED : null);
    }
  }

  private void upkeep() {
    context.store.sync(List.of()); // This keeps the session of a database alive.
    context.host.sweep();
    settings.apply();
    Sequencer sequencer = context.leading();
    if (sequencer != null
        && sequencer.ids() > 0
        && proposer.ageMs() - sequencer.ageMs() >= UPKEEP_MS) {
      proposer.add(new LogCommand.Barrier(0)); // Event IDs expire only with an entry.
    }
    reportTrouble();
    if (context.role() instanceof KeeperRole.Member) {
      context.topics.flushWritten();
      applier.saveMark();
    }
  }

  private void reportTrouble() {
    String current = problem().orElseGet(() -> context.clock.problemOf(context.self));
    if (current.isEmpty() && (context.leads() || (context.leader() == null && needsCatalogue()))) {
      current = reconfiguration.progress();
    }
    if (!current.equals(trouble)) {
      trouble = current;
      troubleSinceMs = context.nowMs;
    }
    if (!trouble.isEmpty()
        && (context.isStopped() || context.nowMs - troubleSinceMs >= PATIENCE_MS)) {
      context.warn(Envelope.GROUP, trouble);
    }
  }

  private boolean needsCatalogue() {
    return context.system.exists()
        || context.host.sealedTopics().isEmpty()
        || !context.host.sealedTopics().containsAll(context.config.configured().keySet());
  }

  /** Sets what runs between the parts of a long step, such as a sync of thousands of topics. */
  public void reportProgressTo(Runnable listener) {
    context.progressListener = listener;
  }

  /** Returns all topics that it keeps now, including those of their dead letters. */
  public List<String> topics() {
    return Stream.concat(context.host.sealedTopics().stream(), context.topics.names().stream())
        .toList();
  }

  public boolean keeps(String topic) {
    return context.host.keeps(topic);
  }

  /** Returns the state of a topic that it keeps; see {@link KeeperHost#status}. */
  public KeeperStatus status(String topic) {
    return context.host.status(topic);
  }

  /** Returns the manifest of a topic that it keeps. */
  public Manifest manifest(String topic) {
    return context.host.manifest(topic);
  }

  /** Returns the keepers of other sites from which it imports. */
  public Set<PeerId> suppliers() {
    return exchange.suppliers();
  }

  public GroupStatus groupStatus() {
    return server.status();
  }

  /** Returns why it cannot serve its ordered topics. */
  public Optional<String> problem() {
    return Optional.of(context.problem()).filter(text -> !text.isEmpty() && needsCatalogue());
  }

  /** Returns why its group's log does not respond, if that is so. */
  public Optional<String> hang() {
    return context.role() instanceof KeeperRole.Member member
            && member.log.condition() == GroupLog.Condition.HUNG
        ? member.log.failure()
        : Optional.empty();
  }

  /** Leaves the log, and saves what makes the next start quick. It does not close the store. */
  public void close() {
    try {
      if (!context.isStopped() && context.isLone() && !context.isInDoubt()) {
        Founding.stopAlone(context);
      } else if (!context.isStopped()) {
        context.topics.syncAll();
        applier.saveMark();
        context.system.awaitSaved();
      }
    } finally {
      abort();
    }
  }

  /**
   * Leaves the log without using the store, as is necessary after a step has thrown an exception.
   */
  public void abort() {
    hasFailed = true;
    context.stop(Refusal.STORE_FAILED.text());
  }
}
