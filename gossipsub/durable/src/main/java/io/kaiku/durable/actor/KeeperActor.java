package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.ProtocolContext;
import java.security.SecureRandom;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link KeeperPeer} of this peer on a dispatcher that may block. It opens a new one after
 * a crash, and when a failed store has been reopened.
 */
final class KeeperActor extends ChildActor<KeeperPeer.Command, Envelope, KeeperTimer, TaggedEvent> {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperActor.class);
  private static final long UPKEEP_MS = 1_000;
  private static final long DISK_SAMPLE_MS = 10_000;
  private static final long HAND_OVER_TIMEOUT_MS = 3_000;
  private static final long HAND_OVER_POLL_MS = 20;

  private final CatalogueConfig catalogue;
  private final Managers managers;
  private final CatalogueMirror mirror;
  private final StoreSupervisor store;
  private final KeeperConnections connections;
  private final KeeperSampler metrics;
  private final GroupMetrics groupMetrics;
  private final Optional<DiskMonitor> disk;
  private final RollbackDetector rollbacks = new RollbackDetector();
  private final KeeperLog log = new KeeperLog();
  private final KeeperWatchdog watchdog = new KeeperWatchdog();
  private final LongConsumer syncTimes = Metrics.timer(MetricNames.KEEPER_SYNC, Map.of());

  /** The pending timers of the current keeper. Those of a replaced keeper are ignored. */
  private final Set<KeeperTimer> timers = Collections.newSetFromMap(new IdentityHashMap<>());

  private KeeperPeer keeper;

  /**
   * Whether the keeper takes no more inputs, because it has crashed in a step or has been closed.
   */
  private boolean isEnded;

  private @Nullable ProtocolContext context;
  private volatile @Nullable String problem;
  private volatile boolean isMember;

  /**
   * Opens the topics on the calling thread, so that a store or settings that are unusable fail the
   * start.
   */
  KeeperActor(KeeperSetup setup, Managers managers, CatalogueMirror mirror, KeeperFinder finder) {
    this.catalogue =
        setup.catalogue(
            this::isManager,
            finder,
            this::context,
            () -> actor().execute(() -> command(KeeperPeer.Command.WAKE)));
    this.managers = managers;
    this.mirror = mirror;
    this.connections = new KeeperConnections(finder, setup.kept, catalogue.others());
    StoreSettings settings = setup.settings.store;
    this.store = new StoreSupervisor(settings, () -> actor().execute(this::resume));
    try {
      KeeperLog.reportDamagedState(store.current());
      if (catalogue.expectsGroup()) {
        KeeperLog.warnIfServerIsShared(store.current());
      }
      this.keeper = open();
    } catch (RuntimeException | Error e) {
      store.close();
      throw e;
    }
    this.metrics = new KeeperSampler(setup.self, catalogue.configured());
    this.groupMetrics = new GroupMetrics(setup.self);
    this.disk = settings.files().map(directory -> new DiskMonitor(directory, setup.self));
  }

  private KeeperPeer open() {
    var opened = new KeeperPeer(catalogue, store.current(), new SecureRandom(), monotonicMs());
    opened.reportProgressTo(watchdog::onProgress);
    mirror.updateAll(opened);
    problem = opened.problem().orElse(null);
    return opened;
  }

  private void replaceKeeper() {
    keeper.abort();
    keeper = open();
    isEnded = false;
    timers.clear();
  }

  private ProtocolContext context() {
    return Objects.requireNonNull(context);
  }

  private boolean isManager(PeerId peer, CatalogueRequest request) {
    return managers.includes(peer, request, keeper.groupStatus().roster(), context());
  }

  /** See {@link Managers#administers}. */
  boolean isAdministrator(PeerId peer, Set<PeerId> keepers) {
    return managers.administers(peer, keepers, context());
  }

  /** Starts a new keeper if the store has been reopened. */
  private void resume() {
    if (!store.takeReopened()) {
      return;
    }
    try {
      KeeperLog.reportDamagedState(store.current());
      rollbacks
          .topicRolledBackIn(store.current())
          .ifPresent(
              topic -> {
                KeeperLog.reportRollback(topic, context().tools());
                groupMetrics.onLoss();
              });
      replaceKeeper();
    } catch (RuntimeException e) {
      onStoreFailed(Causes.describe(e));
      return;
    }
    startKeeper();
  }

  private void startKeeper() {
    command(KeeperPeer.Command.START);
    actor().execute(store::onResumed);
  }

  private void onStoreFailed(String cause) {
    if (store.onFailed(cause)) {
      context().tools().counters().count("store.failed");
    }
  }

  /** The peer's clock follows a forward jump of the time of day, which would end leases early. */
  static long monotonicMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  @Override
  Machine<KeeperPeer.Command, Envelope, KeeperTimer, TaggedEvent> createMachine(
      ProtocolContext current) {
    if (context == null) {
      watchdog.start(current.tools().alarms(), groupMetrics::onHang);
    } else {
      isEnded = true;
      try {
        replaceKeeper();
      } catch (StoreException e) {
        onStoreFailed(String.valueOf(e.getMessage()));
      }
    }
    context = current;
    return (in, nowMs, out) -> step(in, out);
  }

  private synchronized void step(
      In<KeeperPeer.Command, Envelope, KeeperTimer> in,
      Outbox<Envelope, KeeperTimer, TaggedEvent> out) {
    watchdog.onProgress();
    if (isEnded || (in instanceof In.Fired(KeeperTimer timer) && !timers.remove(timer))) {
      return;
    }
    long startNanos = System.nanoTime();
    try {
      keeper.handle(in, monotonicMs(), out);
    } catch (RuntimeException | Error e) {
      isEnded = true;
      keeper.abort();
      throw e;
    }
    boolean hasAcknowledged = false;
    for (var effect : out.effects()) {
      switch (effect) {
        case Out.After(long delayMs, KeeperTimer timer) -> timers.add(timer);
        case Out.Send(PeerId to, Envelope(String topic, DurableMessage message)) ->
            hasAcknowledged |= recordIfAcknowledgement(to, topic, message);
        case Out.Emit(TaggedEvent(String topic, KeeperEvent.Changed())) -> onChanged(topic);
        default -> {}
      }
    }
    // Most other syncs have nothing to write.
    if (hasAcknowledged) {
      syncTimes.accept(System.nanoTime() - startNanos);
    }
  }

  /**
   * Returns whether a message acknowledges events that this keeper has just synced to its store.
   */
  private boolean recordIfAcknowledgement(PeerId to, String topic, DurableMessage message) {
    if (message instanceof Forwarded(PeerId client, DurableMessage inner)) {
      return recordIfAcknowledgement(client, topic, inner);
    }
    if (!(message instanceof Ack ack
        && ack.refusal() == null
        && ack.store().equals(store.id)
        && keeper.keeps(topic))) {
      return false;
    }
    metrics.onAcknowledged(topic, ack);
    var stream = new StreamId(topic, to, ack.epoch());
    // A member has the events in its log, and writes them again if its store lacks them.
    if (!isMember && !ack.receipts().isEmpty()) {
      rollbacks.onAcknowledged(stream, ack.receipts().getLast().offset());
    }
    return !isMember;
  }

  private void onChanged(String topic) {
    mirror.update(topic, keeper);
    rollbacks.forget(topic);
    if (!keeper.keeps(topic)) {
      metrics.onDeleted(topic);
    }
  }

  @Override
  void onStart() {
    upkeep();
    startKeeper();
    // The store may have been reopened while no actor was running.
    actor().execute(this::resume);
    disk.ifPresent(this::sampleDisk);
    if (Metrics.isEnabled()) {
      sampleTopics();
    }
  }

  @Override
  void onStop() {
    connections.releaseExcept(Set.of());
  }

  private void upkeep() {
    watchdog.onProgress();
    watchdog.onLogChecked(keeper.hang());
    connections.maintain(keeper, sampleGroup().roster(), context());
    rollbacks.forgetDeleted(store.current());
    schedule(UPKEEP_MS, this::upkeep);
  }

  private GroupStatus sampleGroup() {
    GroupStatus status = keeper.groupStatus();
    isMember = !status.id().isEmpty();
    problem = keeper.problem().orElse(null);
    groupMetrics.update(status, problem != null);
    return status;
  }

  private void sampleTopics() {
    schedule(metrics.sampleNext(keeper), this::sampleTopics);
  }

  private void sampleDisk(DiskMonitor monitor) {
    monitor.sample();
    schedule(DISK_SAMPLE_MS, () -> sampleDisk(monitor));
  }

  @Override
  void onEvent(TaggedEvent tagged) {
    log.report(tagged, context());
    switch (tagged.event()) {
      case KeeperEvent.Failed(String cause) -> onStoreFailed(cause);
      case KeeperEvent.Loss(String text) -> groupMetrics.onLoss();
      case KeeperEvent.Notice(String text) when tagged.topic().equals(Envelope.GROUP) ->
          sampleGroup();
      default -> {}
    }
  }

  /**
   * Lets another member lead the group, and serves requests meanwhile. The future never fails.
   * Thread-safe.
   */
  CompletableFuture<Boolean> resign() {
    if (!isMember) {
      return CompletableFuture.completedFuture(true);
    }
    var done = new CompletableFuture<Boolean>();
    actor()
        .execute(
            () -> {
              boolean leads = leads(keeper.groupStatus());
              command(KeeperPeer.Command.RESIGN);
              if (leads) {
                awaitSuccessor(done);
              } else {
                done.complete(true);
              }
            });
    return done.completeOnTimeout(false, HAND_OVER_TIMEOUT_MS, TimeUnit.MILLISECONDS);
  }

  private void awaitSuccessor(CompletableFuture<Boolean> done) {
    GroupStatus status = keeper.groupStatus();
    Roster roster = status.roster();
    // A successor is of use only if a majority remains.
    boolean canContinue =
        roster != null
            && roster.members().keySet().stream()
                    .filter(member -> context().swarm().peer(member).isPresent())
                    .count()
                >= GroupPlan.copiesOf(roster.members());
    if (!canContinue || (status.leader() != null && !leads(status))) {
      done.complete(canContinue);
    } else if (!done.isDone()) {
      schedule(HAND_OVER_POLL_MS, () -> awaitSuccessor(done));
    }
  }

  private boolean leads(GroupStatus status) {
    return status.leader() != null && status.leader().peer().equals(catalogue.self());
  }

  /** Returns why the store is unavailable, if it is. Thread-safe. */
  Optional<String> failure() {
    return store.failure().or(watchdog::hang);
  }

  /** Returns a recent {@link KeeperPeer#problem}. Thread-safe. */
  Optional<String> problem() {
    return Optional.ofNullable(problem);
  }

  /** Closes the keeper and its store, and removes the metrics. The actor must have ended. */
  synchronized void close() {
    watchdog.close();
    isEnded = true;
    try {
      keeper.close();
    } catch (RuntimeException e) {
      LOG.error(
          "the keeper has not stopped cleanly, and recovers at its next start: {}", e.toString());
    }
    metrics.close();
    groupMetrics.close();
    disk.ifPresent(DiskMonitor::close);
    store.close();
  }
}
