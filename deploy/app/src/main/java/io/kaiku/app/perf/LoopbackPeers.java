package io.kaiku.app.perf;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;

/** Peers as a user starts them, on loopback only. */
public final class LoopbackPeers {

  private static final long START_S = 60;

  private LoopbackPeers() {}

  public static Peer listening() {
    return listening(CommandPeer.LOOPBACK);
  }

  public static Peer listening(String address) {
    return CommandFutures.await(Peer.builder().listen(address).start(), "starting a peer", START_S);
  }

  public static String address(Peer peer) {
    return peer.addresses().getFirst().toString();
  }
}
