package io.kaiku.swarm.limits;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import java.net.InetAddress;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;

/**
 * The connection gater: allow and deny lists of peer IDs and IP networks. It is checked before a
 * dial, when a raw connection is accepted, and once the remote peer is authenticated. Thread-safe.
 *
 * <p>An empty allow list allows everything that is not denied. For networks the longest matching
 * prefix wins, so a host can be allowed inside a denied network.
 */
public final class Gater {
  private final Set<PeerId> deniedPeers = new LinkedHashSet<>();
  private final Set<PeerId> allowedPeers = new LinkedHashSet<>();
  private final Set<IpPrefix> allowedNetworks = new LinkedHashSet<>();
  private final Set<IpPrefix> deniedNetworks = new LinkedHashSet<>();

  /** Denies connections to and from a peer. The caller must close existing connections. */
  public synchronized void deny(PeerId peer) {
    deniedPeers.add(peer);
  }

  public synchronized void undeny(PeerId peer) {
    deniedPeers.remove(peer);
  }

  /** Adds a peer to the allow list. While that list is not empty, all other peers are refused. */
  public synchronized void allow(PeerId peer) {
    allowedPeers.add(peer);
  }

  /**
   * Removes a peer from the allow list. Once the list is empty, every peer that is not denied may
   * connect.
   */
  public synchronized void unallow(PeerId peer) {
    allowedPeers.remove(peer);
  }

  /** Denies connections to and from a network, and removes it from the allow list. */
  public synchronized void deny(IpPrefix network) {
    deniedNetworks.add(network);
    allowedNetworks.remove(network);
  }

  /**
   * Adds a network to the allow list, and removes it from the deny list. While the allow list is
   * not empty, addresses outside it are refused.
   */
  public synchronized void allow(IpPrefix network) {
    allowedNetworks.add(network);
    deniedNetworks.remove(network);
  }

  /** Removes a network from both lists. */
  public synchronized void forget(IpPrefix network) {
    allowedNetworks.remove(network);
    deniedNetworks.remove(network);
  }

  /**
   * Checks that connections to and from a peer are allowed.
   *
   * @throws RefusedException if the peer is denied, or is missing from a non-empty allow list
   */
  public synchronized void check(PeerId peer) throws RefusedException {
    if (deniedPeers.contains(peer)) {
      throw refused("the peer " + peer + " is denied by kaiku.swarm.gater.deny-peers");
    }
    if (!allowedPeers.isEmpty() && !allowedPeers.contains(peer)) {
      throw refused("the peer " + peer + " is not in kaiku.swarm.gater.allow-peers");
    }
  }

  /**
   * Checks that connections to and from an address are allowed. An address without an IP always is.
   *
   * @throws RefusedException if the address is denied, or is outside a non-empty allow list
   */
  public synchronized void check(Multiaddr address) throws RefusedException {
    Optional<InetAddress> ip = address.ip();
    if (ip.isEmpty() || (allowedNetworks.isEmpty() && deniedNetworks.isEmpty())) {
      return;
    }
    String host = ip.get().getHostAddress();
    for (int length = 8 * ip.get().getAddress().length; length >= 0; length--) {
      IpPrefix network = IpPrefix.of(ip.get(), length);
      if (allowedNetworks.contains(network)) {
        return;
      }
      if (deniedNetworks.contains(network)) {
        throw refused("the address " + host + " is denied by kaiku.swarm.gater.deny-networks");
      }
    }
    if (!allowedNetworks.isEmpty()) {
      throw refused("the address " + host + " is not in kaiku.swarm.gater.allow-networks");
    }
  }

  private static RefusedException refused(String detail) {
    return new RefusedException("kaiku.swarm.gater", new Reason(ErrorCode.GATED, detail));
  }
}
