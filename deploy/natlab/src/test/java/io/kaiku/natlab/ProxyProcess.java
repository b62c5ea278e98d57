package io.kaiku.natlab;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/** A peer that dials on command, through the proxy that its argument names, if there is one. */
public final class ProxyProcess {
  private ProxyProcess() {}

  /**
   * Runs the peer. Each input line is an address or a PeerId to connect to, identify and ping. It
   * is also the name of the event with the result.
   */
  public static void main(String[] arguments) {
    PeerBuilder builder =
        Peer.builder()
            .dhtClient()
            .config("kaiku.swarm.dial.timeout = 20s, kaiku.netty.dns.timeout = 1s");
    if (arguments.length > 0) {
      // Kamon would look up the name of this host; see the manual's page on proxies.
      System.setProperty("kamon.environment.host", "localhost");
      builder.proxy(arguments[0]);
    }
    Peer peer = builder.startBlocking();
    Lab.handleCommands(
        words -> {
          var unused =
              visit(peer, words[0])
                  .exceptionally(failure -> Map.of("error", String.valueOf(failure.getMessage())))
                  .thenAccept(result -> Lab.emit(words[0], result));
        });
  }

  private static CompletionStage<Map<String, String>> visit(Peer peer, String target) {
    CompletionStage<PeerId> connected =
        target.contains("/") || target.contains(":")
            ? peer.connect(target)
            : peer.connect(Multiaddr.of("/p2p/" + target).peerId().orElseThrow());
    return connected.thenCompose(
        remote ->
            peer.identify(remote)
                .thenCombine(
                    peer.ping(remote, 1, Duration.ZERO, each -> {}),
                    (identification, pings) ->
                        Map.of(
                            "pongs", "" + pings.answered(),
                            "addresses", identification.addresses().toString(),
                            "observed",
                                identification
                                    .observed()
                                    .address()
                                    .map(Multiaddr::toString)
                                    .orElse(""))));
  }
}
