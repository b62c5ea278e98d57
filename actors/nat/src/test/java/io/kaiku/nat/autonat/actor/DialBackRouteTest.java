package io.kaiku.nat.autonat.actor;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolModule;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What an AutoNAT server reports after a failed dial depends on its own routes. */
class DialBackRouteTest {
  private static final Config CONFIG =
      ConfigFactory.parseString(
              "kaiku.node.identify-deadline = 1ms, kaiku.autonat.private-addresses = on")
          .withFallback(ConfigFactory.load());
  private static final AutonatSettings SETTINGS =
      AutonatSettings.parse(CONFIG.getConfig("kaiku.autonat"));

  private final ActorTestKit kit = ActorTestKit.create(CONFIG);
  private final NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
  private final List<PeerHandle> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.forEach(peer -> await(peer.stop()));
    kit.shutdownTestKit();
    await(transports.close());
  }

  @Test
  void aServerWithoutARouteDoesNotVote() {
    assertThat(outcomeOfFailedDial(new AutonatServerModule(SETTINGS, host -> false)))
        .isEqualTo(Outcome.REFUSED);
  }

  @Test
  void aServerWithARouteVotesUnreachable() {
    assertThat(outcomeOfFailedDial(new AutonatServerModule(SETTINGS)))
        .isEqualTo(Outcome.NOT_REACHED);
  }

  /** Asks the server to dial an address at which another peer than the client listens. */
  private Outcome outcomeOfFailedDial(AutonatServerModule module) {
    PeerHandle server = peer(List.of(module));
    PeerHandle client = peer(List.of());
    Multiaddr wrong = peer(List.of()).self().listenAddresses().getFirst();
    await(client.swarm().dial(server.self().listenAddresses().getFirst()));
    var stream = await(client.swarm().openConnected(server.id(), List.of(AutonatMessage.REQUEST)));
    var exchange = new FramedStream(stream, AutonatMessage.MAX_BYTES);

    exchange.write(new AutonatMessage.Request(List.of(wrong), 1).encoded());

    return ((AutonatMessage.Response) await(exchange.read(AutonatMessage::decode))).outcome();
  }

  private PeerHandle peer(List<ProtocolModule<?>> modules) {
    var config = PeerConfig.parse(CONFIG).withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    var identity = Identity.generate(KeyType.ED25519, new SecureRandom());
    var settings = new PeerSettings(identity, config, transports, modules);
    peers.add(await(PeerSupervisor.start(kit.system(), settings)));
    return peers.getLast();
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(30, TimeUnit.SECONDS).join();
  }
}
