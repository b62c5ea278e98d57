package io.kaiku.gossipsub.core;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.limit.TokenBucket;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Rate-limits the dials that peer exchange in PRUNEs can trigger, in total and per IP network, so
 * that an attacker cannot use this peer to flood addresses of its choice. Thread-safe.
 */
public final class PeerExchangeBudget {
  private static final int PEERS_PER_MINUTE = 8;
  private static final int HOSTS_PER_NETWORK = 4;
  private static final long MINUTE_MS = 60_000;

  /** The number of addresses that one permit covers. A larger record costs several permits. */
  private static final int ADDRESSES_PER_PEER = 8;

  private final TokenBucket peers;
  private final Map<IpPrefix, Integer> byNetwork = new HashMap<>();
  private long windowStartMs;

  public PeerExchangeBudget(long nowMs) {
    this.peers = new TokenBucket(PEERS_PER_MINUTE, PEERS_PER_MINUTE / 60.0, nowMs);
    this.windowStartMs = nowMs;
  }

  /** Takes a permit to verify one signed record, and returns whether one was available. */
  public synchronized boolean tryVerify(long nowMs) {
    return peers.take(nowMs);
  }

  /**
   * Takes the permits to dial the addresses of a record, and returns whether they were available.
   */
  public synchronized boolean tryDial(List<Multiaddr> addresses, long nowMs) {
    if (nowMs - windowStartMs >= MINUTE_MS) {
      windowStartMs = nowMs;
      byNetwork.clear();
    }
    boolean allowed =
        peers.take(
            Math.min((addresses.size() - 1) / ADDRESSES_PER_PEER, PEERS_PER_MINUTE - 1), nowMs);
    for (InetAddress host :
        addresses.stream().flatMap(address -> address.ip().stream()).distinct().toList()) {
      allowed =
          allowed
              && (host.isLoopbackAddress()
                  || byNetwork.merge(IpPrefix.siteOf(host), 1, Integer::sum) <= HOSTS_PER_NETWORK);
    }
    return allowed;
  }
}
