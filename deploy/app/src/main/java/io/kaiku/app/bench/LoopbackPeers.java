package io.kaiku.app.bench;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;

/** Peers as a user starts them, on loopback only. */
final class LoopbackPeers {

  private static final long START_S = 60;

  private LoopbackPeers() {}

  static Peer listening() {
    return listening(CommandPeer.LOOPBACK);
  }

  static Peer listening(String address) {
    return CommandFutures.await(Peer.builder().listen(address).start(), "starting a peer", START_S);
  }

  static String address(Peer peer) {
    return peer.addresses().getFirst().toString();
  }
}
