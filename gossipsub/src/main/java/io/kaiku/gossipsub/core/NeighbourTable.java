package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Extension;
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

/** The connected peers that speak gossipsub. The swarm's limits bound how many there are. */
final class NeighbourTable {
  private final Map<PeerId, Neighbour> byId = new LinkedHashMap<>();

  /** By {@link Neighbour#index}; null where nobody has it. */
  private final List<@Nullable Neighbour> byNumber = new ArrayList<>();

  /** One connected peer and what it has used up since the last heartbeat. */
  static final class Neighbour {
    final PeerId id;

    /** The smallest that nobody else had when it came: its place in sets of neighbours. */
    final int index;

    /** Whether we dialed it: such peers cannot have been chosen by an attacker. */
    final boolean outbound;

    /** The x of the v1.x that it speaks. */
    final int minorVersion;

    /** Whether it gets every message, outside of meshes and scores. */
    final boolean direct;

    /** How {@link Extension.Served} names it. */
    final int mark;

    final PeerScorer.PeerStats stats;

    /** Null until it has named extensions. */
    Extension.@Nullable Hello hello;

    /** Whether it has our extension. */
    boolean kaiku;

    /** Its label; empty if it has none. */
    String dataCentre = "";

    int dataCentreMark;

    /** Whether it and we have labels, and they differ. */
    boolean remote;

    /** Whether what we send has to wait long for it. */
    boolean slow;

    /** Belongs to {@link RemoteTopics}. */
    FingerprintSet remoteTopics = new FingerprintSet();

    /** The ids of its IDONTWANTs; null while there are none. */
    @Nullable SeenCache unwanted;

    /** Messages that it has sent and we had not. */
    int newMessages;

    /** Whether it was told of our topics. */
    boolean subscriptionsSent;

    /** RPCs with IHAVE that it sent. */
    int ihaveRpcs;

    /** Ids that we asked it for. */
    int iwantIdsSent;

    /** Ids that it asked us for. */
    int iwantIdsReceived;

    /** GRAFTs and SUBSCRIBEs of it that were work for us. */
    int subscriptionChanges;

    /** Ids in its IDONTWANTs. */
    int idontwantIds;

    /** Ids of which it has said that they have entered a data centre. */
    int reachedIds;

    /** Whether it was told of other peers, and whether it has grafted too early. */
    boolean peerExchangeSent;

    boolean graftedEarly;

    private Neighbour(
        PeerId id, int index, PeerLink link, boolean direct, PeerScorer.PeerStats stats) {
      this.id = id;
      this.index = index;
      this.outbound = link.direction() == Direction.OUTBOUND;
      this.minorVersion = Gossipsub.minorVersionOf(link.protocol());
      this.direct = direct;
      this.mark = Extension.Served.markOf(id);
      this.stats = stats;
    }

    double score() {
      return stats.total;
    }

    /** Whether it is trusted with what takes this score. */
    boolean meetsThreshold(double threshold) {
      return direct || stats.total >= threshold;
    }
  }

  /** Adds a peer that is not there. */
  Neighbour add(PeerId peer, PeerLink link, boolean direct, PeerScorer.PeerStats account) {
    int free = byNumber.indexOf(null);
    if (free < 0) {
      free = byNumber.size();
      byNumber.add(null);
    }
    var neighbour = new Neighbour(peer, free, link, direct, account);
    byNumber.set(free, neighbour);
    byId.put(peer, neighbour);
    return neighbour;
  }

  /** Removes a peer; null if it was not there. */
  @Nullable Neighbour remove(PeerId peer) {
    Neighbour gone = byId.remove(peer);
    if (gone != null) {
      byNumber.set(gone.index, null);
    }
    return gone;
  }

  @Nullable Neighbour get(PeerId peer) {
    return byId.get(peer);
  }

  Collection<Neighbour> all() {
    return byId.values();
  }

  /** Those that match. */
  List<Neighbour> all(Predicate<PeerId> matching) {
    return byId.values().stream().filter(one -> matching.test(one.id)).toList();
  }

  /** Those with these numbers that match. */
  List<Neighbour> select(BitSet numbers, Predicate<Neighbour> matching) {
    List<Neighbour> found = new ArrayList<>();
    for (int i = numbers.nextSetBit(0); i >= 0; i = numbers.nextSetBit(i + 1)) {
      Neighbour neighbour = byNumber.get(i);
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

  /** Begins a new allowance for every peer. */
  void heartbeat(LinkStatus links, long nowMs) {
    for (Neighbour neighbour : byId.values()) {
      neighbour.ihaveRpcs = 0;
      neighbour.iwantIdsSent = 0;
      neighbour.iwantIdsReceived = 0;
      neighbour.subscriptionChanges = 0;
      neighbour.idontwantIds = 0;
      neighbour.reachedIds = 0;
      neighbour.peerExchangeSent = false;
      neighbour.graftedEarly = false;
      neighbour.slow = links.isSlow(neighbour.id);
      SeenCache unwanted = neighbour.unwanted;
      if (unwanted != null) {
        unwanted.expire(nowMs);
        neighbour.unwanted = unwanted.size() == 0 ? null : unwanted;
      }
    }
  }
}
