package io.kaiku.durable.actor;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.client.ClientConfig.KeeperTrust;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Provenance;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keepers of a topic: those in the settings, or else those that announce it. A keeper can
 * read and withhold events, so a restricted topic accepts an announcement only from a peer that one
 * of its lists names. Thread-safe.
 */
final class KeeperFinder {
  private static final int MAX_ANNOUNCED = 2 * Manifest.MAX_KEEPERS;
  private static final long REDIAL_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final DurableSettings settings;
  private final DurableModule.Announcements announcements;
  private final List<String> kept;
  private final TopicLists lists;
  private final PeerId self;

  /** When each listed keeper was last dialed. */
  private final Map<PeerId, Long> dialedNanos = new HashMap<>();

  KeeperFinder(
      DurableSettings settings,
      DurableModule.Announcements announcements,
      List<String> kept,
      TopicLists lists,
      PeerId self) {
    this.lists = lists;
    this.self = self;
    this.settings = settings;
    this.announcements = announcements;
    this.kept = kept;
  }

  /**
   * Returns the keepers, and adds the addresses of those that are not connected to the peerstore.
   */
  List<PeerId> locate(String topic, ProtocolContext context) {
    ManifestSettings manifest = settings.of(topic);
    Map<PeerId, List<Multiaddr>> announced = new LinkedHashMap<>(announcersOf(topic));
    announced.keySet().removeIf(peer -> !accepts(topic, peer));
    Stream.of(manifest.addresses(), announced)
        .flatMap(addresses -> addresses.entrySet().stream().limit(MAX_ANNOUNCED))
        .forEach(entry -> introduce(entry.getKey(), entry.getValue(), context));
    if (!manifest.keepers().isEmpty()) {
      manifest.keepers().keySet().stream()
          .filter(keeper -> isAbsent(keeper, context) && takeTurn(keeper))
          .forEach(
              keeper ->
                  redial(keeper, manifest.addresses().getOrDefault(keeper, List.of()), context));
      return List.copyOf(manifest.keepers().keySet());
    }
    Stream<PeerId> local =
        Stream.of(self).filter(peer -> kept.contains(DeadLetterRecord.originOf(topic)));
    return Stream.concat(local, announced.keySet().stream().limit(MAX_ANNOUNCED))
        .distinct()
        .toList();
  }

  /** Returns whether the settings list a peer as a keeper of a topic, or it announces the topic. */
  boolean isKeeper(String topic, PeerId peer) {
    return settings.of(topic).lists(peer) || announcersOf(topic).containsKey(peer);
  }

  private Map<PeerId, List<Multiaddr>> announcersOf(String topic) {
    return announcements.providersOf(DurableModule.serviceOf(topic));
  }

  /** With keepers in the settings, a client learns of other keepers only from those. */
  private boolean accepts(String topic, PeerId keeper) {
    return !lists.isRestricted(topic)
        || !settings.of(topic).keepers().isEmpty()
        || keeper.equals(self)
        || lists.names(topic, keeper);
  }

  KeeperTrust trustFor(String topic) {
    return new Trust(topic);
  }

  private final class Trust implements KeeperTrust {
    private final String topic;

    Trust(String topic) {
      this.topic = topic;
    }

    /** An accepted keeper vouches for the others in its manifest. */
    @Override
    public @Nullable String objectionTo(Collection<PeerId> keepers) {
      return keepers.stream().anyMatch(keeper -> accepts(topic, keeper))
          ? null
          : "the topic is restricted, and none of its access lists names the announced keepers "
              + keepers
              + "; if you trust them, list them in "
              + setting("durable", "keepers");
    }

    /**
     * This peer's keeper has this peer's lists, even if its last report is older. A keeper already
     * has the event of a dead letter, and the events of a postbox are encrypted.
     */
    @Override
    public @Nullable String objectionTo(PeerId keeper, Enforcement enforcement) {
      return enforcement.restrictsReaders()
              || keeper.equals(self)
              || lists.readersOf(topic) == null
              || DeadLetterRecord.isDeadLetters(topic)
              || Mailbox.isPostbox(topic)
          ? null
          : "this peer restricts who may read the topic, but the keeper "
              + keeper
              + " lets every peer read it; set "
              + setting("streams", "subscribers")
              + " at that keeper";
    }

    @Override
    public @Nullable String explainIgnored() {
      List<PeerId> ignored =
          announcersOf(topic).keySet().stream()
              .filter(peer -> !accepts(topic, peer))
              .limit(MAX_ANNOUNCED)
              .toList();
      return ignored.isEmpty() ? null : objectionTo(ignored);
    }

    @Override
    public void onEnforcement(PeerId keeper, Enforcement enforcement) {
      lists.onEnforcement(topic, keeper, enforcement);
    }

    private String setting(String section, String key) {
      return ConfigUtil.joinPath("kaiku", section, "topics", DeadLetterRecord.originOf(topic), key);
    }
  }

  /** Returns whether a keeper is due to be dialed again, and if so records that it is dialed. */
  private synchronized boolean takeTurn(PeerId keeper) {
    long nowNanos = System.nanoTime();
    Long lastNanos = dialedNanos.get(keeper);
    boolean isDue = lastNanos == null || nowNanos - lastNanos >= REDIAL_NANOS;
    if (isDue) {
      dialedNanos.put(keeper, nowNanos);
    }
    return isDue;
  }

  /**
   * Dials a listed keeper regardless of the back-off, which grows to minutes in a long outage and
   * would prolong the outage by as much. Addresses that only a third party has reported stay
   * subject to it, so that no other peer can direct these dials.
   */
  private static void redial(PeerId keeper, List<Multiaddr> configured, ProtocolContext context) {
    var unused =
        context
            .peerstore()
            .ask(
                (store, nowMs) ->
                    store.info(keeper, nowMs).map(PeerInfo::addresses).orElse(List.of()))
            .thenAccept(
                known -> {
                  Set<Multiaddr> addresses = new LinkedHashSet<>(configured);
                  // A proxy would dial these as the user's own, even into its private network.
                  known.stream()
                      .filter(entry -> !context.swarm().isProxied())
                      .filter(entry -> entry.provenance() != Provenance.PEER_EXCHANGE)
                      .forEach(entry -> addresses.add(entry.address()));
                  for (Multiaddr address : addresses) {
                    var unusedDial = context.swarm().dial(address.withPeerId(keeper));
                  }
                });
  }

  private static boolean isAbsent(PeerId peer, ProtocolContext context) {
    return !peer.equals(context.localPeer()) && context.swarm().peer(peer).isEmpty();
  }

  private static void introduce(PeerId peer, List<Multiaddr> addresses, ProtocolContext context) {
    if (isAbsent(peer, context)) {
      context
          .peerstore()
          .update((store, nowMs) -> store.add(peer, addresses, Provenance.PEER_EXCHANGE, nowMs));
    }
  }
}
