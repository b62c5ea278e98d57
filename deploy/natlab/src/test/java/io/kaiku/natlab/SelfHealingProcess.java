package io.kaiku.natlab;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Standby;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * The process of one site in {@link SelfHealingCase}. It runs one peer in each of two networks,
 * which differ only in that the control network has no standby.
 */
public final class SelfHealingProcess {
  private static final String ECHO = "/echo/1.0.0";
  private static final String SETTINGS =
      """
      kaiku.standby { takeover-after = 4s, step-down-after = 2s, drain-time = 10s }
      kaiku.streams.seed.max-backoff = 1s
      """;

  private final Peer healing;
  private final Peer control;
  private final AtomicLong echoed = new AtomicLong();

  private long reportsWithoutRelay;

  private SelfHealingProcess(String kind, String seedHost) {
    boolean isRelay = kind.equals("relay");
    healing =
        builder("healing", 4001, isRelay, seedHost).standby(kind.equals("standby")).startBlocking();
    control = builder("control", 4002, isRelay, seedHost).system(healing.system()).startBlocking();
    for (Peer peer : List.of(healing, control)) {
      var unused = peer.accept(stream -> stream.publisher().subscribe(stream.subscriber()), ECHO);
    }
  }

  /** Runs a {@code relay}, {@code standby} or {@code client} with the seed on the given host. */
  public static void main(String[] arguments) {
    var process = new SelfHealingProcess(arguments[0], arguments[1]);
    Lab.emit(
        "ready",
        Map.of(
            "peerId",
            process.healing.id().toString(),
            "controlId",
            process.control.id().toString()));
    Lab.emitStates(process::state);
    Lab.handleCommands(process::call);
  }

  private static PeerBuilder builder(String network, int port, boolean isRelay, String seedHost) {
    return Peer.builder()
        .config(SETTINGS)
        .network(network)
        .listen("0.0.0.0:" + port)
        .seeds("/ip4/" + seedHost + "/tcp/" + port)
        .relay(isRelay);
  }

  private Map<String, ?> state() {
    List<String> relays = relaysOf(healing);
    reportsWithoutRelay += relays.isEmpty() ? 1 : 0;
    String standby =
        healing.standbys().stream()
            .filter(one -> one.peer().equals(healing.id()) && one.role().equals("relay"))
            .map(Standby::state)
            .map(Object::toString)
            .findFirst()
            .orElse("");
    return Map.of(
        "standby", standby,
        "relays", relays,
        "controlRelays", relaysOf(control),
        "reportsWithoutRelay", reportsWithoutRelay,
        "echoed", echoed.get());
  }

  private static List<String> relaysOf(Peer peer) {
    return peer.reach().relays().stream().map(PeerId::toString).toList();
  }

  /** Handles {@code NETWORK PEERID}: finds the peer by its ID alone, and keeps an echo running. */
  private void call(String[] words) {
    Peer peer = words[0].equals("control") ? control : healing;
    PeerId other = Multiaddr.of("/p2p/" + words[1]).peerId().orElseThrow();
    String failure = "";
    try {
      PeerSubstream echo = peer.openLimited(other, ECHO).toCompletableFuture().join();
      var unused =
          Source.tick(Duration.ZERO, Duration.ofMillis(200), ByteString.fromString("?"))
              .via(echo.flow())
              .runForeach(bytes -> echoed.addAndGet(bytes.size()), peer.system());
    } catch (CompletionException e) {
      failure = String.valueOf(e.getCause());
    }
    Lab.emit("called", Map.of("failure", failure));
  }
}
