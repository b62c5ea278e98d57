package io.kaiku.discovery.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Peers that were found where anybody may name anybody, and which of them to dial: only a few, for
 * whoever is connected hears of the others by peer exchange. Bounded, whatever is said.
 *
 * <p>When a network that was cut in two is whole again, all have enough connections, each to its
 * own half. So whoever was connected for long is wanted back, and of those who have enough about
 * one dials each peer that is new.
 */
public final class DiscoveredPeers {
  /** Connections to found peers that are wanted. */
  static final int WANTED = 8;

  /** Peers remembered; the one that was named longest ago gives way, unless it is connected. */
  static final int MAX_PEERS = 1_024;

  /** Addresses remembered of a peer, those that were named last. */
  static final int MAX_ADDRESSES = 16;

  /** Before a peer is dialed again, doubled each time. */
  static final long FIRST_PAUSE_MS = 5_000;

  /** The longest pause: a peer that refuses us is asked no more often. */
  static final long LONGEST_PAUSE_MS = 3_600_000;

  /** Who has stayed for so long is dialed again at once when it goes. */
  static final long SETTLED_MS = 60_000;

  /** How long a dial counts as under way if nothing is heard of it. */
  private static final long DIAL_MS = 15_000;

  /** Dials at once, and each minute: invented peers must not make us a flood for others. */
  private static final int DIALS_PER_MINUTE = 16;

  private static final class Found {
    final Map<Multiaddr, Long> untilMs = new LinkedHashMap<>();
    int dials;
    long dialedMs;
    boolean dialing;

    /** It is dialed even if enough others are connected. */
    boolean wanted;
  }

  private final RandomGenerator random;
  private final TokenBucket dials = new TokenBucket(DIALS_PER_MINUTE, DIALS_PER_MINUTE / 60.0, 0);

  /** In the order in which they were last named, the longest ago first. */
  private final Map<PeerId, Found> peers = new LinkedHashMap<>();

  /** Those that gave way to others and are still to be told of by {@link #expire}. */
  private final Set<PeerId> displaced = new LinkedHashSet<>();

  /** All connected peers, found or not, and since when. */
  private final Map<PeerId, Long> connectedMs = new LinkedHashMap<>();

  /** Nobody is found yet; {@code random} chooses among equal peers. */
  public DiscoveredPeers(RandomGenerator random) {
    this.random = random;
  }

  /**
   * Remembers where a peer is said to be.
   *
   * @return whether that is news
   */
  public boolean put(PeerId peer, Collection<Multiaddr> addresses, long untilMs, long nowMs) {
    Found known = peers.remove(peer);
    if (addresses.isEmpty() && known == null) {
      return false;
    }
    Found found = known == null ? new Found() : known;
    if (known == null && peers.size() >= MAX_PEERS) {
      PeerId victim =
          peers.keySet().stream().filter(one -> !isConnected(one)).findFirst().orElse(null);
      if (victim == null) {
        return false;
      }
      peers.remove(victim);
      displaced.add(victim);
    }
    if (known == null && missing(nowMs) <= 0) {
      found.wanted = random.nextInt(peers.size() + 1) == 0;
    }
    peers.put(peer, found);
    boolean news = false;
    for (Multiaddr address : addresses) {
      news |= found.untilMs.remove(address) == null;
      found.untilMs.put(address, untilMs);
      if (found.untilMs.size() > MAX_ADDRESSES) {
        found.untilMs.remove(found.untilMs.keySet().iterator().next());
      }
    }
    if (news) {
      found.dials = 0;
    }
    return news;
  }

  /** Where a peer is said to be; empty if it is not known. */
  public List<Multiaddr> addresses(PeerId peer) {
    Found found = peers.get(peer);
    return found == null ? List.of() : List.copyOf(found.untilMs.keySet());
  }

  /** Forgets a peer that says that it goes; whether it was known. */
  public boolean remove(PeerId peer) {
    return peers.remove(peer) != null;
  }

  /**
   * Forgets what nobody has said for too long; the peers of which less is known now, or nothing,
   * those that gave way to others among them.
   */
  public List<PeerId> expire(long nowMs) {
    List<PeerId> changed = new ArrayList<>(displaced);
    displaced.clear();
    peers.forEach(
        (peer, found) -> {
          if (found.untilMs.values().removeIf(until -> nowMs - until >= 0)) {
            changed.add(peer);
          }
        });
    peers.values().removeIf(found -> found.untilMs.isEmpty());
    return changed;
  }

  /** A peer is connected, whoever has dialed. */
  public void up(PeerId peer, long nowMs) {
    connectedMs.put(peer, nowMs);
    Found found = peers.get(peer);
    if (found != null) {
      found.dialing = false;
      found.wanted = false;
    }
  }

  /** The last connection to a peer is gone. */
  public void down(PeerId peer, long nowMs) {
    Long since = connectedMs.remove(peer);
    Found found = peers.get(peer);
    if (found != null && since != null && nowMs - since >= SETTLED_MS) {
      found.dials = 0;
      found.wanted = true;
    }
  }

  /** A dial has come to nothing. */
  public void unreachable(PeerId peer) {
    Found found = peers.get(peer);
    if (found != null) {
      found.dialing = false;
    }
  }

  /** The network is another one now: what failed before may work. */
  public void forgetFailures() {
    peers.values().forEach(found -> found.dials = 0);
  }

  /** Whom to dial now. */
  public List<PeerId> toDial(long nowMs) {
    int missing = missing(nowMs);
    List<PeerId> candidates = new ArrayList<>();
    peers.forEach(
        (peer, found) -> {
          boolean isDue = found.dials == 0 || nowMs - found.dialedMs >= pauseMs(found.dials);
          if (isDue && !isConnected(peer) && !isDialing(found, nowMs)) {
            candidates.add(peer);
          }
        });
    Collections.shuffle(candidates, random);
    List<PeerId> chosen = new ArrayList<>();
    for (PeerId peer : candidates) {
      Found found = peers.get(peer);
      if (found != null && (found.wanted || missing > 0) && dials.take(nowMs)) {
        found.dials++;
        found.dialedMs = nowMs;
        found.dialing = true;
        missing--;
        chosen.add(peer);
      }
    }
    return chosen;
  }

  /** How many more connections are wanted, dials that are under way counted as such. */
  private int missing(long nowMs) {
    int there = 0;
    for (Map.Entry<PeerId, Found> entry : peers.entrySet()) {
      there += isConnected(entry.getKey()) || isDialing(entry.getValue(), nowMs) ? 1 : 0;
    }
    return WANTED - there;
  }

  private static boolean isDialing(Found found, long nowMs) {
    return found.dialing && nowMs - found.dialedMs < DIAL_MS;
  }

  private boolean isConnected(PeerId peer) {
    return connectedMs.containsKey(peer);
  }

  private static long pauseMs(int dials) {
    return Math.min(LONGEST_PAUSE_MS, FIRST_PAUSE_MS << Math.min(dials - 1, 20));
  }
}
