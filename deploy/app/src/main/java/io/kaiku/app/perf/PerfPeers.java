package io.kaiku.app.perf;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;

/** Starts peers with default settings that listen only on loopback. */
public final class PerfPeers {

  private static final long START_TIMEOUT_S = 60;

  private PerfPeers() {}

  public static Peer listening() {
    return listening(CommandPeer.LOOPBACK);
  }

  public static Peer listening(String address) {
    return CommandFutures.await(
        Peer.builder().open().listen(address).start(), "starting a peer", START_TIMEOUT_S);
  }

  public static String address(Peer peer) {
    return peer.addresses().getFirst().toString();
  }
}
