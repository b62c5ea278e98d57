package io.kaiku.discovery.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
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
 * The peers discovered by mDNS or rendezvous, and the policy for dialing them. Only a few are
 * dialed, because peer exchange finds the rest. The input is untrusted, so the number of peers,
 * addresses and dials is bounded.
 *
 * <p>When a partition heals, every peer already has enough connections within its own side. Two
 * rules rejoin the sides: a peer whose connection was stable is always redialed, and each newly
 * discovered peer is dialed with a probability that makes about one peer of the network dial it.
 */
public final class DiscoveredPeers {
  /** The desired number of connections to discovered peers. */
  static final int TARGET_CONNECTIONS = 8;

  /**
   * The maximum number of discovered peers. At this limit, the least recently announced peer that
   * is not connected is evicted.
   */
  static final int MAX_PEERS = 1_024;

  /** The number of most recently announced addresses that are kept per peer. */
  static final int MAX_ADDRESSES = 16;

  /** The delay between dials. A peer that always rejects the connection reaches the maximum. */
  static final Backoff BACKOFF = new Backoff(5_000, 3_600_000);

  /**
   * The time after which a connection counts as stable. A peer whose connection was stable is
   * redialed as soon as it disconnects.
   */
  static final long STABLE_AFTER_MS = 60_000;

  /** How long a dial without a reported outcome counts as in progress. */
  private static final long DIAL_TIMEOUT_MS = 15_000;

  /**
   * The limit on dials, both in a burst and per minute. It prevents forged announcements from
   * directing a flood of dials at other hosts.
   */
  private static final int DIALS_PER_MINUTE = 16;

  private static final class Candidate {
    final Map<Multiaddr, Long> expiresMs = new LinkedHashMap<>();
    int attempts;
    long dialedMs;
    boolean dialing;

    /** Whether to dial the peer even if the connection target is met. */
    boolean alwaysDial;
  }

  private final RandomGenerator random;
  private final TokenBucket dials = new TokenBucket(DIALS_PER_MINUTE, DIALS_PER_MINUTE / 60.0, 0);

  /** The discovered peers, ordered from the least to the most recently announced. */
  private final Map<PeerId, Candidate> peers = new LinkedHashMap<>();

  /** The evicted peers that {@link #expire} has yet to report. */
  private final Set<PeerId> evicted = new LinkedHashSet<>();

  /** The connection times of all connected peers, whether or not they were discovered. */
  private final Map<PeerId, Long> connectedSinceMs = new LinkedHashMap<>();

  /** Creates an empty set. {@code random} chooses which peers to dial. */
  public DiscoveredPeers(RandomGenerator random) {
    this.random = random;
  }

  /**
   * Records the announced addresses of a peer.
   *
   * @return whether any address is new
   */
  public boolean put(PeerId peer, Collection<Multiaddr> addresses, long expiresMs, long nowMs) {
    Candidate known = peers.remove(peer);
    if (addresses.isEmpty() && known == null) {
      return false;
    }
    Candidate candidate = known == null ? new Candidate() : known;
    if (known == null && peers.size() >= MAX_PEERS) {
      PeerId victim =
          peers.keySet().stream().filter(other -> !isConnected(other)).findFirst().orElse(null);
      if (victim == null) {
        return false;
      }
      peers.remove(victim);
      evicted.add(victim);
    }
    if (known == null && missing(nowMs) <= 0) {
      candidate.alwaysDial = random.nextInt(peers.size() + 1) == 0;
    }
    peers.put(peer, candidate);
    boolean isNew = false;
    for (Multiaddr address : addresses) {
      isNew |= candidate.expiresMs.remove(address) == null;
      candidate.expiresMs.put(address, expiresMs);
      if (candidate.expiresMs.size() > MAX_ADDRESSES) {
        candidate.expiresMs.remove(candidate.expiresMs.keySet().iterator().next());
      }
    }
    if (isNew) {
      candidate.attempts = 0;
    }
    return isNew;
  }

  /** Returns the announced addresses of a peer, or an empty list if it is unknown. */
  public List<Multiaddr> addresses(PeerId peer) {
    Candidate candidate = peers.get(peer);
    return candidate == null ? List.of() : List.copyOf(candidate.expiresMs.keySet());
  }

  /** Removes a peer that announced its departure, and returns whether it was known. */
  public boolean remove(PeerId peer) {
    return peers.remove(peer) != null;
  }

  /** Removes expired addresses. Returns the peers that lost addresses or were evicted. */
  public List<PeerId> expire(long nowMs) {
    List<PeerId> changed = new ArrayList<>(evicted);
    evicted.clear();
    peers.forEach(
        (peer, candidate) -> {
          if (candidate.expiresMs.values().removeIf(expiry -> nowMs - expiry >= 0)) {
            changed.add(peer);
          }
        });
    peers.values().removeIf(candidate -> candidate.expiresMs.isEmpty());
    return changed;
  }

  /** Records that a peer connected, in either direction. */
  public void connected(PeerId peer, long nowMs) {
    connectedSinceMs.put(peer, nowMs);
    Candidate candidate = peers.get(peer);
    if (candidate != null) {
      candidate.dialing = false;
      candidate.alwaysDial = false;
    }
  }

  /** Records that the last connection to a peer closed. */
  public void disconnected(PeerId peer, long nowMs) {
    Long since = connectedSinceMs.remove(peer);
    Candidate candidate = peers.get(peer);
    if (candidate != null && since != null && nowMs - since >= STABLE_AFTER_MS) {
      candidate.attempts = 0;
      candidate.alwaysDial = true;
    }
  }

  /** Records that a dial failed. */
  public void dialFailed(PeerId peer) {
    Candidate candidate = peers.get(peer);
    if (candidate != null) {
      candidate.dialing = false;
    }
  }

  /** Clears all back-offs, because connectivity has changed and failed dials may now succeed. */
  public void resetBackoff() {
    peers.values().forEach(candidate -> candidate.attempts = 0);
  }

  /** Returns the peers to dial now, and starts their back-off. */
  public List<PeerId> selectDials(long nowMs) {
    int missing = missing(nowMs);
    List<PeerId> candidates = new ArrayList<>();
    peers.forEach(
        (peer, candidate) -> {
          boolean isDue =
              candidate.attempts == 0
                  || nowMs - candidate.dialedMs >= BACKOFF.delayMs(candidate.attempts - 1);
          if (isDue && !isConnected(peer) && !isDialing(candidate, nowMs)) {
            candidates.add(peer);
          }
        });
    Collections.shuffle(candidates, random);
    List<PeerId> chosen = new ArrayList<>();
    for (PeerId peer : candidates) {
      Candidate candidate = peers.get(peer);
      if (candidate != null && (candidate.alwaysDial || missing > 0) && dials.take(nowMs)) {
        candidate.attempts++;
        candidate.dialedMs = nowMs;
        candidate.dialing = true;
        missing--;
        chosen.add(peer);
      }
    }
    return chosen;
  }

  /** Returns the number of missing connections. Dials in progress count as connections. */
  private int missing(long nowMs) {
    int established = 0;
    for (Map.Entry<PeerId, Candidate> entry : peers.entrySet()) {
      established += isConnected(entry.getKey()) || isDialing(entry.getValue(), nowMs) ? 1 : 0;
    }
    return TARGET_CONNECTIONS - established;
  }

  private static boolean isDialing(Candidate candidate, long nowMs) {
    return candidate.dialing && nowMs - candidate.dialedMs < DIAL_TIMEOUT_MS;
  }

  private boolean isConnected(PeerId peer) {
    return connectedSinceMs.containsKey(peer);
  }
}
