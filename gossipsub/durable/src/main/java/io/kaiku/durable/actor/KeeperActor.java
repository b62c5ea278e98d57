package io.kaiku.durable.actor;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperHost;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import java.security.SecureRandom;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the keepers of this peer on a dispatcher that may block, and logs their events. It owns the
 * store.
 */
final class KeeperActor
    extends ChildActor<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperActor.class);
  private static final long LOCATE_MS = 1_000;

  private final List<Keeper.Config> topics;
  private final EventStore store;
  private final KeeperFinder finder;
  private final LogThrottle fullLog = new LogThrottle();

  /** The machine for the first incarnation. */
  private @Nullable KeeperHost opened;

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
    this.opened = open();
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
    KeeperHost host = opened == null ? open() : opened;
    opened = null;
    context = current;
    return (in, nowMs, out) -> host.handle(in, monotonicMs(), out);
  }

  @Override
  void onStart() {
    locateOthers();
    command(new Keeper.Start());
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
      case KeeperEvent.Retired(long version) ->
          LOG.info("version {} of the manifest of topic {} retires this keeper", version, topic);
    }
  }

  /** Returns why the store has failed, if it has. Thread-safe. */
  Optional<String> failure() {
    return Optional.ofNullable(failure);
  }

  /** Closes the store. The actor must have ended. */
  synchronized void close() {
    try {
      store.close();
    } catch (StoreException e) {
      LOG.error("the store was not closed cleanly: {}", e.getMessage());
    }
  }
}
