package io.kaiku.node.protocol;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.swarm.Swarm;

/**
 * The services of the local peer that a protocol module may use. All of them are thread-safe and
 * survive restarts of the module's actor.
 *
 * @param name the name of the module
 * @param self the identity, addresses and protocols of the local peer
 * @param swarm dials peers, and opens and accepts substreams
 * @param peerstore the addresses, keys and protocols of known peers
 * @param tools the clock, random source, counters, scheduler, log and datastore
 */
public record ProtocolContext(
    String name, LocalPeer self, Swarm swarm, Peerbook peerstore, Tools tools) {

  /** Returns the PeerId of the local peer. */
  public PeerId localPeer() {
    return self.id();
  }
}
