package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The connected peers that speak gossipsub. The swarm's connection limits bound their number. */
final class NeighbourTable {
  private static final List<Protocol> BROWSER_TRANSPORTS =
      List.of(Protocol.WS, Protocol.WSS, Protocol.WEBTRANSPORT, Protocol.WEBRTC_DIRECT);

  private final Map<PeerId, Neighbour> byId = new LinkedHashMap<>();

  /** The neighbours by {@link Neighbour#index}; null where an index is free. */
  private final List<@Nullable Neighbour> byIndex = new ArrayList<>();

  /** One connected peer, with the quotas that it has used since the last heartbeat. */
  static final class Neighbour {
    final PeerId id;

    /** The peer's position in bit sets: the lowest index that was free when it connected. */
    final int index;

    /** Whether this peer dialed the connection. An attacker cannot choose outbound peers. */
    final boolean outbound;

    /** The minor version of the negotiated protocol, such as 2 for gossipsub v1.2. */
    final int minorVersion;

    /**
     * Whether the neighbour is a configured direct peer, which receives every message regardless of
     * mesh and score.
     */
    final boolean direct;

    /** Whether the peer has connected over a transport that web pages use. */
    final boolean browser;

    /** The short id of the peer in {@link Extension.Served} lists. */
    final int mark;

    final PeerScorer.PeerStats stats;

    /** The extensions that the peer supports; null until it has announced them. */
    Extension.@Nullable Hello hello;

    /** Whether the peer supports the Kaiku extension. */
    boolean kaiku;

    /** Whether the peer supports event streams. */
    boolean streams;

    /** Whether the peer supports digests in place of heads. */
    boolean digests;

    /** The peer's data centre label, or empty. */
    String dataCentre = "";

    int dataCentreMark;

    /**
     * Whether the neighbour is in another data centre: it and the local peer have different,
     * non-empty labels.
     */
    boolean remote;

    /** Whether the peer was {@linkplain NetworkStatus#isSlow slow} at the last heartbeat. */
    boolean slow;

    /**
     * The hashes of the peer's topics that this peer does not use, or null; see {@link
     * RemoteTopics}.
     */
    @Nullable FingerprintSet remoteTopics;

    /** The ids in the peer's recent IDONTWANTs; null if there are none. */
    @Nullable SeenCache unwanted;

    /** The number of messages from the peer that were not duplicates. */
    int newMessages;

    /** Whether the local subscriptions have been sent to the peer. */
    boolean subscriptionsSent;

    /**
     * The number of RPCs with IHAVE received. This and the following fields are reset at each
     * heartbeat.
     */
    int ihaveRpcs;

    int iwantIdsSent;

    int iwantIdsReceived;

    /** The number of GRAFTs and subscription changes received for topics that this peer uses. */
    int subscriptionChanges;

    int idontwantIds;

    /** The number of {@link Extension.Reached} reports received. */
    int reachedIds;

    boolean peerExchangeSent;

    boolean graftedEarly;

    private Neighbour(
        PeerId id, int index, PeerLink link, boolean direct, PeerScorer.PeerStats stats) {
      this.id = id;
      this.index = index;
      this.outbound = link.direction() == Direction.OUTBOUND;
      this.minorVersion = Gossipsub.minorVersionOf(link.protocol());
      this.direct = direct;
      this.browser = !outbound && BROWSER_TRANSPORTS.stream().anyMatch(link.address()::has);
      this.mark = Extension.Served.markOf(id);
      this.stats = stats;
    }

    /** Returns whether the peer can read a message. */
    boolean understands(GossipMessage message) {
      return streams || !message.isBatch();
    }

    double score() {
      return stats.total;
    }

    /** Returns whether the peer's score reaches a threshold. Direct peers always do. */
    boolean meetsThreshold(double threshold) {
      return direct || stats.total >= threshold;
    }
  }

  /** Adds a peer that is not in the table. */
  Neighbour add(PeerId peer, PeerLink link, boolean direct, PeerScorer.PeerStats stats) {
    int free = byIndex.indexOf(null);
    if (free < 0) {
      free = byIndex.size();
      byIndex.add(null);
    }
    var neighbour = new Neighbour(peer, free, link, direct, stats);
    byIndex.set(free, neighbour);
    byId.put(peer, neighbour);
    return neighbour;
  }

  /** Removes and returns a peer; null if it was not in the table. */
  @Nullable Neighbour remove(PeerId peer) {
    Neighbour removed = byId.remove(peer);
    if (removed != null) {
      byIndex.set(removed.index, null);
    }
    return removed;
  }

  @Nullable Neighbour get(PeerId peer) {
    return byId.get(peer);
  }

  Collection<Neighbour> all() {
    return byId.values();
  }

  /** Returns the peers whose PeerId satisfies a predicate. */
  List<Neighbour> all(Predicate<PeerId> matching) {
    return byId.values().stream().filter(peer -> matching.test(peer.id)).toList();
  }

  /** Returns the matching peers among those with the given indices. */
  List<Neighbour> select(BitSet indices, Predicate<Neighbour> matching) {
    List<Neighbour> found = new ArrayList<>();
    for (int i = indices.nextSetBit(0); i >= 0; i = indices.nextSetBit(i + 1)) {
      Neighbour neighbour = byIndex.get(i);
      if (neighbour != null && matching.test(neighbour)) {
        found.add(neighbour);
      }
    }
    return found;
  }

  static List<PeerId> ids(List<Neighbour> peers) {
    List<PeerId> ids = new ArrayList<>(peers.size());
    peers.forEach(peer -> ids.add(peer.id));
    return ids;
  }

  /** Resets the per-heartbeat quotas, and updates which peers are slow. */
  void heartbeat(NetworkStatus network, long nowMs) {
    for (Neighbour neighbour : byId.values()) {
      neighbour.ihaveRpcs = 0;
      neighbour.iwantIdsSent = 0;
      neighbour.iwantIdsReceived = 0;
      neighbour.subscriptionChanges = 0;
      neighbour.idontwantIds = 0;
      neighbour.reachedIds = 0;
      neighbour.peerExchangeSent = false;
      neighbour.graftedEarly = false;
      neighbour.slow = network.isSlow(neighbour.id);
      SeenCache unwanted = neighbour.unwanted;
      if (unwanted != null) {
        unwanted.expire(nowMs);
        neighbour.unwanted = unwanted.size() == 0 ? null : unwanted;
      }
    }
  }
}
