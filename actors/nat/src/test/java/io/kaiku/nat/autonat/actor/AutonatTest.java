package io.kaiku.nat.autonat.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.carrier.FramedStream;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Peers learn from those who dial them where they are reached. */
class AutonatTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /** Nobody identifies anybody here. */
  private static final Config SETTINGS =
      ConfigFactory.parseString("kaiku.node.identify-deadline = 1ms")
          .withFallback(ConfigFactory.load());

  private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.load());
  private final NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
  private final List<PeerHandle> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.forEach(peer -> await(peer.stop()));
    kit.shutdownTestKit();
    await(transports.close());
  }

  /** Nobody is at the port 1; it is another host, so it has to be paid for. */
  @ParameterizedTest
  @ValueSource(strings = {"/ip4/127.0.0.1/tcp/1", "/ip4/127.0.0.2/tcp/1"})
  void whereNobodyReachesUsIsNotTold(String nowhere) {
    PeerHandle server = peer("");
    PeerHandle client = peer("kaiku.node.announce = [\"" + nowhere + "\"]");
    assertThat(client.self().advertisedAddresses()).containsExactly(Multiaddr.of(nowhere));

    await(client.swarm().dial(address(server)));

    kit.createTestProbe()
        .awaitAssert(
            PATIENCE,
            () -> {
              assertThat(client.self().advertisedAddresses()).isEmpty();
              return client;
            });
  }

  /** It is dialed, and hears the number that it has given. */
  @ParameterizedTest
  @ValueSource(strings = {"/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"})
  void whereOthersReachUsIsKnown(String listen) {
    PeerHandle server = peer("");
    AutonatClientModule module = new AutonatClientModule(settings(SETTINGS));
    PeerHandle client = peer(SETTINGS, listen, module);

    await(client.swarm().dial(address(server)));

    Multiaddr there = client.self().listenAddresses().getFirst();
    kit.createTestProbe()
        .awaitAssert(
            PATIENCE,
            () -> {
              assertThat(client.self().verdicts()).containsExactly(Map.entry(there, true));
              return client;
            });
    assertThat(client.self().advertisedAddresses()).containsExactly(there);
  }

  /** The host that it names is replaced by its own, so nobody else is dialed. */
  @Test
  void theFirstVersionDialsTheHostThatAsks() {
    PeerHandle server = peer("");
    PeerHandle client = peer("");
    await(client.swarm().dial(address(server)));
    Multiaddr own = client.self().listenAddresses().getFirst();
    FramedStream opening =
        new FramedStream(
            await(client.swarm().openConnected(server.id(), List.of(AutonatV1.ID))), 10_000);

    opening.write(
        AutonatV1.question(
            client.id(), Multiaddr.of(own.toString().replace("127.0.0.1", "127.0.0.9"))));

    AutonatMessage answer = await(opening.read(bytes -> AutonatV1.readAnswer(bytes, own)));
    assertThat(answer).isEqualTo(new AutonatMessage.Response(AutonatMessage.Outcome.REACHED, 0));
  }

  /** Case AN2. */
  @Test
  void aNonceThatWeHaveNotGivenIsNotTaken() {
    PeerHandle client = peer("");
    PeerHandle liar = peer("");
    await(liar.swarm().dial(address(client)));
    FramedStream opening =
        new FramedStream(
            await(liar.swarm().openConnected(client.id(), List.of(AutonatMessage.DIAL_BACK))), 100);

    opening.write(AutonatMessage.nonce(42));

    assertThat(await(opening.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void dataInTinyPiecesIsNotTaken() {
    PeerHandle server = peer("");
    PeerHandle client = peer("");
    await(client.swarm().dial(address(server)));
    List<String> request = List.of(AutonatMessage.REQUEST);
    FramedStream opening =
        new FramedStream(await(client.swarm().openConnected(server.id(), request)), 10_000);
    Multiaddr other = Multiaddr.of("/ip4/127.0.0.2/tcp/1");
    opening.write(new AutonatMessage.Request(List.of(other), 1).encoded());
    await(opening.read());

    Bytes tiny = new AutonatMessage.Data(1).encoded();
    IntStream.range(0, 50_000).forEach(i -> opening.write(tiny));

    assertThat(await(opening.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  /** However often somebody asks for it. */
  @Test
  void dataIsSentOnce() {
    PeerConfig config =
        PeerConfig.parse(SETTINGS).withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    Identity identity = Identity.generate(KeyType.ED25519, new SecureRandom());
    PeerHandle greedy =
        await(
            PeerSupervisor.start(
                kit.system(), new PeerSettings(identity, config, transports, List.of())));
    peers.add(greedy);
    CompletableFuture<FramedStream> asked = new CompletableFuture<>();
    var unused =
        greedy
            .swarm()
            .handle(
                List.of(AutonatMessage.REQUEST),
                substream -> {
                  FramedStream opening = new FramedStream(substream, 10_000);
                  opening.read().thenAccept(question -> asked.complete(opening));
                });
    await(peer("").swarm().dial(address(greedy)));
    FramedStream opening = await(asked);

    Bytes wanted = new AutonatMessage.DataWanted(0, 100_000).encoded();
    IntStream.range(0, 1_000).forEach(i -> opening.write(wanted));

    for (int i = 0; i < 25; i++) {
      await(opening.read());
    }
    assertThatThrownBy(() -> await(opening.read())).hasMessageContaining("ended");
  }

  private PeerHandle peer(String settings) {
    Config all = ConfigFactory.parseString(settings).withFallback(SETTINGS);
    return peer(all, "/ip4/127.0.0.1/tcp/0", new AutonatClientModule(settings(all)));
  }

  private PeerHandle peer(Config all, String listen, AutonatClientModule module) {
    PeerConfig config = PeerConfig.parse(all).withListen(List.of(Multiaddr.of(listen)));
    PeerSettings parts =
        new PeerSettings(
            Identity.generate(KeyType.ED25519, new SecureRandom()),
            config,
            transports,
            List.of(new AutonatServerModule(settings(all)), module));
    PeerHandle peer = await(PeerSupervisor.start(kit.system(), parts));
    peers.add(peer);
    return peer;
  }

  private static AutonatSettings settings(Config all) {
    return AutonatSettings.parse(
        ConfigFactory.parseString("private-addresses = on")
            .withFallback(all.getConfig("kaiku.autonat")));
  }

  private static Multiaddr address(PeerHandle peer) {
    return peer.self().listenAddresses().getFirst().withPeerId(peer.id());
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
  }
}
