package io.kaiku.durable.actor;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperHost;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the keepers of this peer on a dispatcher that may block, logs their events and samples their
 * metrics. It owns the store.
 */
final class KeeperActor
    extends ChildActor<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperActor.class);
  private static final long LOCATE_MS = 1_000;

  /** The time in which all topics are sampled once, if that is cheap. */
  private static final long SAMPLE_ROUND_MS = 5_000;

  /** A sample reads indexes, so a pause of this many times its duration follows, up to a limit. */
  private static final long SAMPLE_PAUSE_FACTOR = 50;

  private static final long MAX_SAMPLE_PAUSE_MS = 60_000;

  private final List<Keeper.Config> topics;
  private final EventStore store;
  private final KeeperFinder finder;
  private final LogThrottle fullLog = new LogThrottle();
  private final Map<String, KeeperMetrics> metrics = new HashMap<>();
  private final LongConsumer syncTimes = Metrics.timer(MetricNames.KEEPER_SYNC, Map.of());

  private KeeperHost host;

  private @Nullable ProtocolContext context;
  private volatile @Nullable String failure;

  /**
   * Opens the topics on the calling thread, so that a store or a manifest that is unusable fails
   * the start.
   */
  KeeperActor(List<Keeper.Config> topics, EventStore store, KeeperFinder finder) {
    this.topics = topics;
    this.store = store;
    this.finder = finder;
    this.host = open();
    for (Keeper.Config config : topics) {
      metrics.put(config.topic(), new KeeperMetrics(config));
    }
  }

  private KeeperHost open() {
    return new KeeperHost(topics, store, new SecureRandom(), monotonicMs());
  }

  /** The peer's clock follows a forward jump of the time of day, which would end leases early. */
  private static long monotonicMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  @Override
  Machine<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> createMachine(
      ProtocolContext current) {
    if (context != null) {
      host = open();
    }
    context = current;
    return (in, nowMs, out) -> {
      long startNanos = System.nanoTime();
      host.handle(in, monotonicMs(), out);
      recordSync(out, startNanos);
    };
  }

  /** Measures a step that has acknowledged events. Most other syncs have nothing to write. */
  private void recordSync(
      Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> out, long startNanos) {
    boolean hasAcknowledged = false;
    for (var effect : out.effects()) {
      if (effect instanceof Out.Send(PeerId to, Envelope(String topic, Ack ack))
          && ack.refusal() == null) {
        metricsOf(topic).onAcknowledged(ack.events().count());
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

  private KeeperMetrics metricsOf(String topic) {
    return Objects.requireNonNull(metrics.get(topic));
  }

  @Override
  void onStart() {
    locateOthers();
    command(new Keeper.Start());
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
        if (!config.manifest().isKeeper(other) && peer.swarm().peer(other).isPresent()) {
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
      case KeeperEvent.Failed(String cause) -> {
        failure = cause;
        tools.counters().count("store.failed");
        LOG.error(
            "the keeper of topic {} has stopped until this peer is restarted: {}", topic, cause);
      }
      case KeeperEvent.Rejected(PeerId from, Refusal refusal) -> {
        tools.counters().count("batch.refused." + refusal.name().toLowerCase(Locale.ROOT));
        tools
            .log()
            .note(
                "batch.refused",
                from,
                () ->
                    "the keeper of topic " + topic + " refuses a batch, because " + refusal.text());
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
case KeeperEvent.Retired(long version) ->
          LOG.info("version {} of the manifest of topic {} retires this keeper", version, topic);
    }
  }

  /** Returns why the store has failed, if it has. Thread-safe. */
  Optional<String> failure() {
    return Optional.ofNullable(failure);
  }

  /** Removes the metrics and closes the store. The actor must have ended. */
  synchronized void close() {
    metrics.values().forEach(KeeperMetrics::close);
    try {
      store.close();
    } catch (StoreException e) {
      LOG.error("the store was not closed cleanly: {}", e.getMessage());
    }
  }
}
