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

  /** By {@link Neighbour#number}; null where nobody has it. */
  private final List<@Nullable Neighbour> byNumber = new ArrayList<>();

  /** One connected peer and what it has used up since the last heartbeat. */
  static final class Neighbour {
    final PeerId id;

    /** The smallest that nobody else had when it came: its place in sets of neighbours. */
    final int number;

    /** Whether we dialed it: such peers cannot have been chosen by an attacker. */
    final boolean outbound;

    /** The x of the v1.x that it speaks. */
    final int version;

    /** Whether it gets every message, outside of meshes and scores. */
    final boolean direct;

    /** How {@link Extension.Served} names it. */
    final int mark;

    final PeerScorer.Account account;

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
    FingerprintSet otherTopics = new FingerprintSet();

    /** The ids of its IDONTWANTs; null while there are none. */
    @Nullable SeenCache unwanted;

    /** Messages that it has sent and we had not. */
    int news;

    /** Whether it was told of our topics. */
    boolean greeted;

    /** RPCs with IHAVE that it sent. */
    int ihaveRpcs;

    /** Ids that we asked it for. */
    int idsAsked;

    /** Ids that it asked us for. */
    int idsWanted;

    /** GRAFTs and SUBSCRIBEs of it that were work for us. */
    int changes;

    /** Ids in its IDONTWANTs. */
    int idsDeclined;

    /** Ids of which it has said that they have entered a data centre. */
    int idsReached;

    /** Whether it was told of other peers, and whether it has grafted too early. */
    boolean exchanged;

    boolean early;

    private Neighbour(
        PeerId id, int number, PeerLink link, boolean direct, PeerScorer.Account account) {
      this.id = id;
      this.number = number;
      this.outbound = link.direction() == Direction.OUTBOUND;
      this.version = Gossipsub.versionOf(link.protocol());
      this.direct = direct;
      this.mark = Extension.Served.markOf(id);
      this.account = account;
    }

    double score() {
      return account.total;
    }

    /** Whether it is trusted with what takes this score. */
    boolean reaches(double threshold) {
      return direct || account.total >= threshold;
    }
  }

  /** Adds a peer that is not there. */
  Neighbour up(PeerId peer, PeerLink link, boolean direct, PeerScorer.Account account) {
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
  @Nullable Neighbour down(PeerId peer) {
    Neighbour gone = byId.remove(peer);
    if (gone != null) {
      byNumber.set(gone.number, null);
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
  List<Neighbour> of(BitSet numbers, Predicate<Neighbour> matching) {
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
      neighbour.idsAsked = 0;
      neighbour.idsWanted = 0;
      neighbour.changes = 0;
      neighbour.idsDeclined = 0;
      neighbour.idsReached = 0;
      neighbour.exchanged = false;
      neighbour.early = false;
      neighbour.slow = links.isSlow(neighbour.id);
      SeenCache unwanted = neighbour.unwanted;
      if (unwanted != null) {
        unwanted.expire(nowMs);
        neighbour.unwanted = unwanted.size() == 0 ? null : unwanted;
      }
    }
  }
}
