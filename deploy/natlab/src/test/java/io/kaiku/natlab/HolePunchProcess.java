package io.kaiku.natlab;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * The process of one site in the {@link HolePunchMatrix}. It runs one peer per transport, using
 * only the public API.
 *
 * <p>Each argument is the comma-separated seeds of one peer, which listens on the seeds' transport.
 * Each input line has the index of a peer and an address for it to dial.
 */
public final class HolePunchProcess {
  private static final String ECHO = "/echo/1.0.0";

  private HolePunchProcess() {}

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    List<Peer> peers = Arrays.stream(arguments).map(HolePunchProcess::start).toList();
    Lab.emitChanges(
        "reserved",
        () ->
            peers.stream()
                .filter(peer -> !peer.reach().relays().isEmpty())
                .<Map<String, ?>>map(
                    peer ->
                        Map.of(
                            "index",
                            peers.indexOf(peer),
                            "id",
                            peer.id().toString(),
                            "nat",
                            natOf(peer)))
                .toList());
    Lab.handleCommands(words -> dial(peers.get(Integer.parseInt(words[0])), words[1]));
  }

  private static Peer start(String seeds) {
    Peer peer =
        Peer.builder()
            .config(
                "kaiku.peers.target-degree = 1, kaiku.relay.auto-relays = 0,"
                    + " kaiku.autonat.serve.enabled = off")
            .listen(
                seeds.contains("/udp/") ? "/ip4/0.0.0.0/udp/4001/quic-v1" : "/ip4/0.0.0.0/tcp/4001")
            .seeds(seeds.split(","))
            .relays(seeds.split(",")[0])
            .startBlocking();
    var unused = peer.accept(stream -> stream.publisher().subscribe(stream.subscriber()), ECHO);
    return peer;
  }

  /** Returns the kind of NAT that a peer has found, or an empty string. */
  static String natOf(Peer peer) {
    return peer.reach().ports().stream().map(port -> port.nat().toString()).findFirst().orElse("");
  }

  /** Sends a byte, and waits for its echo. */
  static void awaitEcho(PeerSubstream echo, Peer peer) {
    Service.await(
        Source.single(ByteString.fromString("?"))
            .via(echo.flow())
            .runWith(Sink.head(), peer.system()));
  }

  private static void dial(Peer peer, String address) {
    PeerId other = peer.connect(address).toCompletableFuture().join();
    boolean direct = peer.reach().direct(other).toCompletableFuture().join();
    var echo = peer.openLimited(other, ECHO).toCompletableFuture().join();
    awaitEcho(echo, peer);
    var attempts = peer.reach().punches().stream().filter(one -> one.peer().equals(other)).toList();

    Lab.emit(
        "dialed",
        Map.of(
            "address",
            address,
            "direct",
            direct && !echo.limited(),
            "failed",
            attempts.stream().filter(one -> one.outcome() == Upgrades.Outcome.FAILED).count(),
            "ms",
            attempts.isEmpty() ? 0 : attempts.getFirst().tookMs(),
            "attempts",
            attempts.toString()));
  }
}
