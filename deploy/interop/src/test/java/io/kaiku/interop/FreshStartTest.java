package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static io.kaiku.interop.PeerProcess.join;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.config.PekkoSettings;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * go-libp2p dials a peer as soon as it has started, over each transport, and must identify it. This
 * finds races between startup, the end of a handshake and the first substream.
 *
 * <p>The system properties {@code kaiku.starts} and {@code kaiku.processes} set the number of
 * starts in this JVM and as processes of their own.
 */
@Tag("long")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class FreshStartTest {
  private static final int STARTS = Integer.getInteger("kaiku.starts", 1_000);
  private static final int PROCESSES = Integer.getInteger("kaiku.processes", 5);
  private static final String LOCAL_WS = PeerProcess.LOCAL + "/ws";

  private static String keyFile = "";

  /**
   * A transport and security protocol with which go-libp2p dials.
   *
   * @param listen the listen address of the new peer
   * @param options the options of the go-libp2p peer
   */
  private record Route(String listen, List<String> options) {
    String[] arguments() {
      return options.toArray(String[]::new);
    }

    /** Selects this route's address among those of a peer. */
    String selectAddress(List<String> addresses) {
      String prefix = listen.replace("/0/", "/[0-9]+/").replaceFirst("/0$", "/[0-9]+");
      return addresses.stream()
          .filter(a -> a.matches(prefix + "/p2p/.*"))
          .findFirst()
          .orElseThrow();
    }
  }

  @BeforeAll
  static void prepare(@TempDir Path directory) throws IOException, InterruptedException {
    if (!Files.isExecutable(Interop.deploy().resolve("interop/go/bin/peer"))) {
      String script = Interop.deploy().resolve("interop/build").toString();
      assertThat(new ProcessBuilder(script, "go").inheritIO().start().waitFor()).isZero();
    }
    String key = NetworkKey.generate(new SplittableRandom(1)).encoded();
    keyFile = Files.writeString(directory.resolve("network.key"), key).toString();
  }

  @ParameterizedTest(name = "private network: {0}")
  @ValueSource(booleans = {false, true})
  void newPeersInThisJvm(boolean privateNetwork) {
    List<Route> routes = routes(privateNetwork);
    // go-libp2p keeps one connection to a peer, so each route needs a dialer of its own.
    List<PeerProcess> dialers = new ArrayList<>();
    // Creating an actor system costs more than the rest of a start, and opens no socket.
    ActorSystem<Void> system =
        ActorSystem.create(Behaviors.empty(), "kaiku", PekkoSettings.config());
    try {
      routes.forEach(route -> dialers.add(PeerProcess.foreignListener("go", route.arguments())));
      IntStream.rangeClosed(1, STARTS)
          .parallel()
          .forEach(
              start -> {
                PeerBuilder builder = Peer.builder().system(system);
                builder.listen(listenAddresses(routes).toArray(String[]::new));
                if (privateNetwork) {
                  builder.networkKeyFile(Path.of(keyFile));
                }
                try (Peer peer = builder.startBlocking()) {
                  List<String> addresses =
                      peer.addresses().stream().map(Multiaddr::toString).toList();
                  for (int i = 0; i < routes.size(); i++) {
                    dialers.get(i).command("dial " + routes.get(i).selectAddress(addresses));
                  }
                  dialers.forEach(dialer -> awaitIdentified(dialer, peer.id().toString(), start));
                }
              });
    } finally {
      dialers.forEach(PeerProcess::close);
      system.terminate();
    }
  }

  @ParameterizedTest(name = "private network: {0}")
  @ValueSource(booleans = {false, true})
  void newProcesses(boolean privateNetwork) {
    List<Route> routes = routes(privateNetwork);
    List<String> options = new ArrayList<>();
    listenAddresses(routes).forEach(address -> options.addAll(List.of("--listen", address)));
    if (privateNetwork) {
      options.addAll(List.of("--network-key", keyFile));
    }
    for (int start = 1; start <= PROCESSES; start++) {
      List<PeerProcess> dialers = new ArrayList<>();
      try (PeerProcess node = PeerProcess.kaikuNode(options.toArray(String[]::new))) {
        List<String> addresses = new ArrayList<>();
        node.await("ready", is("ready")).path("addresses").forEach(a -> addresses.add(a.asText()));
        for (Route route : routes) {
          List<String> dial = List.of("dial", route.selectAddress(addresses), "identify");
          dialers.add(PeerProcess.foreign("go", join(dial, route.arguments())));
        }
        for (PeerProcess dialer : dialers) {
          var result = dialer.await("result of start " + start, is("result"));
          assertThat(result.path("peerId").asText()).as("%s", result).isEqualTo(node.peerId());
        }
      } finally {
        dialers.forEach(PeerProcess::close);
      }
    }
  }

  private static void awaitIdentified(PeerProcess dialer, String peerId, int start) {
    var event =
        dialer.await(
            "identify of start " + start,
            is("identified").and(e -> e.path("peerId").asText().equals(peerId)).or(is("error")));
    assertThat(event.path("event").asText())
        .as("start %d: %s", start, event)
        .isEqualTo("identified");
  }

  /** Private networks exclude QUIC, which cannot use their key. */
  private static List<Route> routes(boolean privateNetwork) {
    return privateNetwork
        ? List.of(
            new Route(PeerProcess.LOCAL, List.of("--psk", keyFile, "--security", "noise")),
            new Route(PeerProcess.LOCAL, List.of("--psk", keyFile, "--security", "tls")))
        : List.of(
            new Route(PeerProcess.LOCAL, List.of("--security", "noise")),
            new Route(PeerProcess.LOCAL, List.of("--security", "tls")),
            new Route(LOCAL_WS, List.of("--security", "noise")),
            new Route(LOCAL_WS, List.of("--security", "tls")),
            new Route(PeerProcess.LOCAL_QUIC, List.of()));
  }

  private static List<String> listenAddresses(List<Route> routes) {
    return routes.stream().map(Route::listen).distinct().toList();
  }
}
