package io.kaiku.gossipsub.core;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.limit.TokenBucket;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Bounds the dials that peers make us do by naming others in a PRUNE: in all, and into each
 * network, so that nobody has us knock at addresses of its choice for long. Thread-safe.
 */
public final class PeerExchangeBudget {
  private static final int PEERS_A_MINUTE = 8;
  private static final int HOSTS_A_NETWORK = 4;
  private static final long MINUTE_MS = 60_000;

  /** A peer with more of them counts for several. */
  private static final int ADDRESSES_A_PEER = 8;

  private final TokenBucket peers;
  private final Map<IpPrefix, Integer> byNetwork = new HashMap<>();
  private long sinceMs;

  public PeerExchangeBudget(long nowMs) {
    this.peers = new TokenBucket(PEERS_A_MINUTE, PEERS_A_MINUTE / 60.0, nowMs);
    this.sinceMs = nowMs;
  }

  /** Whether one more record may be opened. */
  public synchronized boolean tryVerify(long nowMs) {
    return peers.take(nowMs);
  }

  /** Whether the addresses of an opened record may be dialed. */
  public synchronized boolean tryDial(List<Multiaddr> addresses, long nowMs) {
    if (nowMs - sinceMs >= MINUTE_MS) {
      sinceMs = nowMs;
      byNetwork.clear();
    }
    boolean may =
        peers.take(Math.min((addresses.size() - 1) / ADDRESSES_A_PEER, PEERS_A_MINUTE - 1), nowMs);
    for (InetAddress host :
        addresses.stream().flatMap(address -> address.ip().stream()).distinct().toList()) {
      may =
          may
              && (host.isLoopbackAddress()
                  || byNetwork.merge(IpPrefix.siteOf(host), 1, Integer::sum) <= HOSTS_A_NETWORK);
    }
    return may;
  }
}
