package io.kaiku.durable.actor;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperHost;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.postgres.PostgresStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import java.security.SecureRandom;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the keepers of this peer on a dispatcher that may block, logs their events and samples their
 * metrics. When a failed store has been reopened, it replaces the keepers.
 */
final class KeeperActor
    extends ChildActor<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperActor.class);
  private static final long LOCATE_MS = 1_000;
  private static final long DISK_SAMPLE_MS = 10_000;

  /** The time in which all topics are sampled once, if that is cheap. */
  private static final long SAMPLE_ROUND_MS = 5_000;

  /** A sample reads indexes, so a pause of this many times its duration follows, up to a limit. */
  private static final long SAMPLE_PAUSE_FACTOR = 50;

  private static final long MAX_SAMPLE_PAUSE_MS = 60_000;

  private final List<Keeper.Config> topics;
  private final StoreSupervisor store;
  private final RollbackDetector rollbacks = new RollbackDetector();
  private final KeeperFinder finder;
  private final Optional<DiskMonitor> disk;
  private final LogThrottle fullLog = new LogThrottle();
  private final Map<String, KeeperMetrics> metrics = new HashMap<>();
  private final LongConsumer syncTimes = Metrics.timer(MetricNames.KEEPER_SYNC, Map.of());

  /** The pending timers of the current host. Those of a replaced host are ignored. */
  private final Set<KeeperHost.Timer> timers = Collections.newSetFromMap(new IdentityHashMap<>());

  private KeeperHost host;

  /** Whether the host has crashed in a step, and cannot be replaced until the store is back. */
  private boolean hostCrashed;

  private @Nullable ProtocolContext context;

  /**
   * Opens the topics on the calling thread, so that a store or a manifest that is unusable fails
   * the start.
   */
  KeeperActor(List<Keeper.Config> topics, StoreSettings settings, KeeperFinder finder) {
    this.topics = topics;
    this.store =
        new StoreSupervisor(
            settings,
            topics.stream().map(Keeper.Config::topic).toList(),
            () -> actor().execute(this::resume));
    this.finder = finder;
    try {
      reportDamagedState();
      this.host = open();
      warnIfServerIsShared();
    } catch (RuntimeException | Error e) {
      store.close();
      throw e;
    }
    for (Keeper.Config config : topics) {
      metrics.put(
          config.topic(), new KeeperMetrics(config.withManifest(host.manifest(config.topic()))));
    }
    this.disk =
        settings
            .directory()
            .filter(unused -> settings.url().isEmpty())
            .map(directory -> new DiskMonitor(directory, topics.getFirst().self()));
  }

  private void warnIfServerIsShared() {
    if (topics.stream().anyMatch(config -> config.manifest().keepers().size() > 1)
        && store.current() instanceof PostgresStore database
        && database.sharesServer()) {
      LOG.warn(
          "another keeper uses the same PostgreSQL server. If both keep one topic, they count as"
              + " two copies but are lost together; give each a server of its own");
    }
  }

  private KeeperHost open() {
    return new KeeperHost(topics, store.current(), new SecureRandom(), monotonicMs());
  }

  private void reportDamagedState() {
    for (Keeper.Config config : topics) {
      store
          .current()
          .topic(config.topic())
          .damagedState()
          .ifPresent(
              place ->
                  LOG.warn(
                      "the state of topic {} in {} was damaged or incomplete, and only its intact"
                          + " part is kept. Unless another keeper has the rest, subscriptions may"
                          + " repeat events or be missing; if the keeper has not crashed, check the"
                          + " disk",
                      config.topic(),
                      place));
    }
  }

  /** Starts new keepers if the store has been reopened. */
  private void resume() {
    if (!store.takeReopened()) {
      return;
    }
    try {
      reportDamagedState();
      for (String topic : rollbacks.topicsRolledBackIn(store.current())) {
        Objects.requireNonNull(context).tools().counters().count("store.damaged");
        LOG.error(
            "the reopened store lacks acknowledged events of topic {}, which are lost unless"
                + " another keeper has them; let the store fail over only to a synchronous standby",
            topic);
      }
      host = open();
    } catch (RuntimeException e) {
      onStoreFailed(String.valueOf(e.getMessage()));
      return;
    }
    hostCrashed = false;
    timers.clear();
    startHost();
  }

  private void startHost() {
    command(new Keeper.Start());
    actor().execute(store::onResumed);
  }

  private void onStoreFailed(String cause) {
    if (store.onFailed(cause)) {
      Objects.requireNonNull(context).tools().counters().count("store.failed");
    }
  }

  /** The peer's clock follows a forward jump of the time of day, which would end leases early. */
  static long monotonicMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  @Override
  Machine<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> createMachine(
      ProtocolContext current) {
    if (context != null) {
      timers.clear();
      try {
        host = open();
      } catch (StoreException.Failed e) {
        hostCrashed = true;
        onStoreFailed(String.valueOf(e.getMessage()));
      }
    }
    context = current;
    return (in, nowMs, out) -> step(in, out);
  }

  private void step(
      In<Keeper.Start, Envelope, KeeperHost.Timer> in,
      Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> out) {
    if (hostCrashed || (in instanceof In.Fired(KeeperHost.Timer timer) && !timers.remove(timer))) {
      return;
    }
    long startNanos = System.nanoTime();
    host.handle(in, monotonicMs(), out);
    recordSync(out, startNanos);
    for (var effect : out.effects()) {
      if (effect instanceof Out.After(long delayMs, KeeperHost.Timer timer)) {
        timers.add(timer);
      }
    }
    if (in instanceof In.Fired(KeeperHost.Timer timer)) {
      rollbacks.forgetDeleted(timer.topic(), store.current());
    }
  }

  /** Measures a step that has acknowledged events. Most other syncs have nothing to write. */
  private void recordSync(
      Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> out, long startNanos) {
    boolean hasAcknowledged = false;
    for (var effect : out.effects()) {
      if (effect instanceof Out.Send(PeerId to, Envelope(String topic, Ack ack))
          && ack.refusal() == null) {
        metricsOf(topic).onAcknowledged(ack.events().count());
        rollbacks.onAcknowledged(new StreamId(topic, to, ack.epoch()), ack.events().highest());
        hasAcknowledged = true;
      }
    }
    if (hasAcknowledged) {
      syncTimes.accept(System.nanoTime() - startNanos);
    }
  }

  /** Samples the topics in turn, so that no request waits for more than one of them. */
  private void sample(int index) {
    String topic = topics.get(index).topic();
    long startMs = monotonicMs();
    try {
      metricsOf(topic).update(host.status(topic));
    } catch (StoreException.Failed e) {
      // The store throws it again in the keeper's next step, which reports it.
    }
    long pauseMs =
        Math.clamp(
            SAMPLE_PAUSE_FACTOR * (monotonicMs() - startMs),
            SAMPLE_ROUND_MS / topics.size(),
            MAX_SAMPLE_PAUSE_MS);
    schedule(pauseMs, () -> sample((index + 1) % topics.size()));
  }

  private void sampleDisk(DiskMonitor monitor) {
    monitor.sample();
    schedule(DISK_SAMPLE_MS, () -> sampleDisk(monitor));
  }

  private KeeperMetrics metricsOf(String topic) {
    return Objects.requireNonNull(metrics.get(topic));
  }

  @Override
  void onStart() {
    locateOthers();
    startHost();
    // The store may have been reopened while no actor was running.
    actor().execute(this::resume);
    disk.ifPresent(this::sampleDisk);
    if (Metrics.isEnabled()) {
      sample(0);
    }
  }

  @Override
  void onStop() {}

  /**
   * Keeps the addresses of the other keepers known, and reports those that keep a topic on their
   * own.
   */
  private void locateOthers() {
    ProtocolContext peer = Objects.requireNonNull(context);
    for (Keeper.Config config : topics) {
      String topic = config.topic();
      for (PeerId other :
          DeadLetterRecord.originOf(topic).equals(topic)
              ? finder.locate(topic, peer)
              : List.<PeerId>of()) {
        if (!host.manifest(topic).isKeeper(other) && peer.swarm().peer(other).isPresent()) {
          peer.tools()
              .log()
              .warn(
                  "keeper.rival",
                  other,
                  () ->
                      "this peer and "
                          + other
                          + " both keep the topic "
                          + topic
                          + ", so nothing can be published to it; stop one of them, or list both in"
                          + " kaiku.durable.topic.keepers");
        }
      }
    }
    schedule(LOCATE_MS, this::locateOthers);
  }

  @Override
  void onEvent(KeeperHost.Event tagged) {
    Tools tools = Objects.requireNonNull(context).tools();
    String topic = tagged.topic();
    switch (tagged.event()) {
      case KeeperEvent.Damaged(StreamId stream) -> {
        tools.counters().count("store.damaged");
        tools
            .log()
            .warn(
                "store.damaged",
                stream.author(),
                () ->
                    "stored events of topic "
                        + topic
                        + " from "
                        + stream.author()
                        + " are damaged, and are fetched again if another keeper has them; check"
                        + " the disk");
      }
      case KeeperEvent.Full(String cause) -> {
        tools.counters().count("store.full");
        if (fullLog.record(1, monotonicMs()) > 0) {
          LOG.error("the keeper of topic {} refuses new events: {}", topic, cause);
        }
      }
      case KeeperEvent.Failed(String cause) -> onStoreFailed(cause);
      case KeeperEvent.Rejected(PeerId from, Refusal refusal) -> {
        tools
            .counters()
            .count("batch.refused." + refusal.general().name().toLowerCase(Locale.ROOT));
        Supplier<String> text =
            () -> "the keeper of topic " + topic + " refuses a batch, because " + refusal.text();
        if (refusal == Refusal.FORK) {
          tools.log().warn("batch.forked", from, text);
        } else {
          tools.log().note("batch.refused", from, text);
        }
      }
      case KeeperEvent.ConflictingManifest(PeerId keeper) -> {
        tools.counters().count("manifest.conflict");
        tools
            .log()
            .warn(
                "manifest.conflict",
                keeper,
                () ->
                    "the keeper "
                        + keeper
                        + " has another manifest of topic "
                        + topic
                        + " with the same version; give all keepers one manifest with a higher"
                        + " version");
      }
      case KeeperEvent.Warning(String text) -> LOG.warn("the keeper of topic {}: {}", topic, text);
      case KeeperEvent.Loss(String text) -> LOG.error("the keeper of topic {}: {}", topic, text);
      case KeeperEvent.Notice(String text) -> LOG.info("the keeper of topic {}: {}", topic, text);
      case KeeperEvent.Changed() -> {}
      case KeeperEvent.Retired(long version) ->
          LOG.info("version {} of the manifest of topic {} retires this keeper", version, topic);
    }
  }

  /** Returns why the store is unavailable, if it is. Thread-safe. */
  Optional<String> failure() {
    return store.failure();
  }

  /** Removes the metrics and closes the store. The actor must have ended. */
  synchronized void close() {
    metrics.values().forEach(KeeperMetrics::close);
    disk.ifPresent(DiskMonitor::close);
    store.close();
  }
}
