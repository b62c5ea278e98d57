package io.kaiku.lab.bench.worker;

import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import java.util.List;

/** Checks how a worker is connected to other data centres. */
public final class CircuitCheck {
  private CircuitCheck() {}

  /** Returns whether a peer is connected to another data centre, and only through border nodes. */
  public static boolean carryAllRemoteTraffic(Peer peer) {
    String own = peer.dataCentre(peer.id());
    List<RemotePeer.Link> links =
        peer.peers().toCompletableFuture().join().stream()
            .filter(remote -> !remote.labels().dataCentre().equals(own))
            .flatMap(remote -> remote.connections().stream())
            .toList();
    return !links.isEmpty() && links.stream().allMatch(link -> SiteAddress.is(link.address()));
  }
}
