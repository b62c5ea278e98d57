package io.kaiku.durable.core;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.CataloguePolicy;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.SimDisk;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A keeper with the real log store on a simulated disk. */
final class SimKeeper extends SimProcess<KeeperPeer.Command, KeeperTimer, TaggedEvent> {
  private static final LogStore.Options SMALL = new LogStore.Options(8 << 10, 64 << 10, 1 << 20);

  final List<KeeperEvent> events = new ArrayList<>();
  SimDisk disk;
  long signatureChecks;
  @Nullable SimLogFiles logFiles;
  @Nullable SimGroupLog log;
  Order order = Order.TOPIC;
  boolean hasFailed;

  /** The manifest of its next start. */
  Manifest manifest;

  /** Whether it starts as an {@link EarlierKeeper}. */
  boolean isEarlier;

  long syncMs = 2;

  /** A planted bug: batches are acknowledged before the sync. */
  boolean acknowledgesAtOnce;

  /** Whether its log replicates and votes, but reports nothing. */
  boolean isLogStalled;

  /** Whether its log has stopped for lack of space, although its store still works. */
  boolean isLogFull;

  boolean isLowOnSpace;

  /** Whether its log goes on while it is frozen, as when only its store hangs. */
  boolean isHung;

  /** Whether it acts as the leader until it hears of another leader. */
  boolean clingsToLead;

  /** The keepers to which its policy does not grant the topic. */
  List<PeerId> denied = List.of();

  /** Whether it knows the other keepers by their certificates, and not by a list. */
  boolean awaitsGroup;

  boolean obeysClients = true;

  /** Sees and may change each pulse that it receives. */
  UnaryOperator<Pulse> onPulse = UnaryOperator.identity();

  /** What its settings give a topic that is created at run time. */
  @Nullable TopicSpec defaults;

  private KeeperPeer keeper;
  EventStore store;

  /** What its settings say about the topic. */
  enum Order {
    TOPIC,
    UNLISTED
  }

  private final class Policy implements CataloguePolicy {
    @Override
    public boolean awaitsGroup() {
      return awaitsGroup;
    }

    @Override
    public @Nullable TopicSpec defaultsOf(String name) {
      return defaults;
    }

    @Override
    public boolean mayRecruit(PeerId peer) {
      return awaitsGroup && world.seeds().contains(peer);
    }

    @Override
    public boolean mayManage(PeerId peer, CatalogueRequest request) {
      return peer.equals(world.operator().id)
          || (obeysClients
              && world.processes.stream()
                  .anyMatch(other -> other instanceof SimClient && other.id.equals(peer)));
    }

    @Override
    public List<PeerId> keepersIn(String site, String name) {
      return world.keepers.stream()
          .filter(other -> other.dataCentre.equals(site))
          .map(other -> other.id)
          .toList();
    }

    @Override
    public @Nullable Denial denialOf(PeerId member) {
      return member.equals(id) || !denied.contains(id) ? denialOf(member, topic) : null;
    }

    @Override
    public @Nullable Denial denialOf(PeerId member, String name) {
      return denied.contains(member) && name.equals(topic)
          ? new Denial(Denial.Kind.NOT_GRANTED, member.toString(), new Permission(Right.KEEP, name))
          : null;
    }
  }

  SimKeeper(DurableWorld world, String dataCentre) {
    super(world, dataCentre);
    this.disk = new SimDisk(world.random);
    disk.delayBackgroundSyncs(2);
  }

  @Override
  Machine<KeeperPeer.Command, Envelope, KeeperTimer, TaggedEvent> create(RandomGenerator random) {
    log = null;
    hasFailed = false;
    store = LogStore.open(disk, random, SMALL);
    if (isEarlier) {
      var earlier = new EarlierKeeper(this);
      return (in, nowMs, out) -> {
        if (in instanceof In.Received(PeerId from, Envelope request)) {
          DurableMessage response = earlier.respondTo(request, nowMs);
          if (response != null) {
            out.send(from, new Envelope(request.topic(), response));
          }
        }
      };
    }
    keeper = new KeeperPeer(catalogueConfig(), store, random, world.net.nowMs());
    return (in, nowMs, out) -> {
      keeper.handle(
          in instanceof In.Received(PeerId from, Envelope(String name, Announce(Pulse pulse)))
              ? new In.Received<>(from, new Envelope(name, new Announce(onPulse.apply(pulse))))
              : in,
          nowMs,
          out);
      if (acknowledgesAtOnce
          && in instanceof In.Received(PeerId from, Envelope(String name, Append append))) {
        Ranges all = Ranges.of(1, Batch.MAX_NUMBER);
        List<Receipt> receipts =
            SignedBatches.verify(name, append.batches(), author -> true, signed -> true).stream()
                .map(batch -> Receipt.withoutOffsets(batch.signed()))
                .toList();
        var ack = new Ack(append.epoch(), 1, id.bytes().slice(0, 16), all, null, receipts);
        out.send(from, new Envelope(name, ack));
      }
    };
  }

  private KeeperConfig configOf(String name, Manifest rules) {
    return new KeeperConfig(name, id, rules, world.leaseDelayMs, this::isSigned, this::clockMs);
  }

  private boolean isSigned(GossipMessage message) {
    signatureChecks++;
    return DurableWorld.isSigned(message);
  }

  private CatalogueConfig catalogueConfig() {
    SortedMap<String, CatalogueConfig.Configured> configured = new TreeMap<>();
    if (order != Order.UNLISTED) {
      TopicSpec spec =
          DurableWorld.specOf(manifest.retention(), manifest.access())
              .withSettingsVersion(manifest.version());
      configured.put(topic, new CatalogueConfig.Configured(spec, manifest.keepers()));
    }
    return new CatalogueConfig(
        id,
        dataCentre,
        manifest.keepers().keySet().stream()
            .filter(other -> !other.equals(id) && !awaitsGroup)
            .toList(),
        configured,
        List.of(),
        new Policy(),
        this::configOf,
        this::author,
        this::clockMs,
        (group, founds, appliedIndex) -> log = new SimGroupLog(this, group, founds, appliedIndex),
        "",
        world.limits);
  }

  @Override
  KeeperPeer.Command startCommand() {
    return KeeperPeer.Command.START;
  }

  @Override
  void onEvent(TaggedEvent event) {
    events.add(event.event());
    hasFailed |= event.event() instanceof KeeperEvent.Failed;
  }

  @Override
  long zeroDelayMs() {
    return syncMs;
  }

  KeeperStatus status() {
    return keeper.keeps(topic) ? keeper.status(topic) : KeeperStatus.unknown(0, Refusal.NOT_KEPT);
  }

  KeeperPeer machine() {
    return keeper;
  }

  GroupStatus groupStatus() {
    return keeper.groupStatus();
  }

  List<String> losses() {
    return events.stream()
        .filter(KeeperEvent.Loss.class::isInstance)
        .map(event -> ((KeeperEvent.Loss) event).text())
        .toList();
  }

  List<String> warnings() {
    return events.stream()
        .filter(KeeperEvent.Warning.class::isInstance)
        .map(event -> ((KeeperEvent.Warning) event).text())
        .toList();
  }

  /** Stops the keeper, changes its store, and starts it. */
  void restartAfter(Consumer<TopicStore> change) {
    changeStore(stopped -> change.accept(stopped.topic(topic)));
    start();
  }

  /** Kills the keeper, and changes its store. */
  void changeStore(Consumer<EventStore> change) {
    kill();
    try (var stopped = LogStore.open(disk, world.random, SMALL)) {
      change.accept(stopped);
    }
  }

  /** Stops the keeper cleanly. */
  void stop() {
    if (isAlive()) {
      try {
        keeper.close();
        store.close();
      } finally {
        kill();
      }
    }
  }

  /** Stops the keeper, and replaces its volume with a backup. */
  void restore(SimDisk backup) {
    wipe();
    disk = backup.copy();
    changeStore(StoppedKeeper::markAsCopy);
  }

  /** Stops a member, and makes it a lone keeper. */
  void force() {
    List<GroupLog.Event> entries = logFiles == null ? List.of() : logFiles.events();
    changeStore(
        stopped ->
            StoppedKeeper.force(
                stopped, entries::forEach, world.random, clockMs(world.net.nowMs())));
    logFiles = null;
  }

  void giveUp() {
    receive(world.publishers.getFirst().id, new Inspect(1, true));
  }

  void hang() {
    isHung = true;
    freeze();
  }

  /**
   * Lets it run only once in each interval until it is killed, as when each sync takes that long.
   */
  void crawl(long intervalMs) {
    hang();
    later(
        intervalMs,
        () -> {
          thaw();
          later(10, () -> crawl(intervalMs));
        });
  }

  @Override
  void thaw() {
    isHung = false;
    super.thaw();
  }

  void cutPower() {
    kill();
    disk.crash();
  }

  void wipe() {
    kill();
    disk = new SimDisk(world.random);
    disk.delayBackgroundSyncs(2);
    logFiles = null;
  }

  /** Restarts it with other settings. */
  void restart(long version, Manifest.Retention retention) {
    restart(
        new Manifest(version, manifest.keepers(), List.of(), 1, 1, retention, manifest.access()));
  }

  void restart(Manifest next) {
    kill();
    manifest = next;
    start();
  }
}
