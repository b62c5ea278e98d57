package io.kaiku.nat;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.protocol.ProtocolModule;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Starts peers on the loopback interface, and stops them after each test. */
public final class NatPeers implements AfterEachCallback {
  public static final String TCP = "/ip4/127.0.0.1/tcp/0";

  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.load());
  private final NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
  private final List<PeerHandle> peers = new ArrayList<>();

  @Override
  public void afterEach(ExtensionContext context) {
    peers.forEach(peer -> Wait.value(peer.stop()));
    kit.shutdownTestKit();
    Wait.value(transports.close());
  }

  /** Returns the default configuration with overrides. */
  public static Config config(String overrides) {
    return ConfigFactory.parseString(overrides).withFallback(ConfigFactory.load());
  }

  public static Identity newIdentity() {
    return Identity.generate(KeyType.ED25519, new SecureRandom());
  }

  /** Starts a peer with a new identity that listens on TCP. */
  public PeerHandle start(Config config, ProtocolModule<?>... modules) {
    return start(newIdentity(), config, TCP, List.of(modules));
  }

  public PeerHandle start(
      Identity identity, Config config, String listen, List<ProtocolModule<?>> modules) {
    PeerConfig parsed = PeerConfig.parse(config).withListen(List.of(Multiaddr.of(listen)));
    peers.add(
        Wait.value(
            PeerSupervisor.start(
                kit.system(), new PeerSettings(identity, parsed, transports, modules))));
    return peers.getLast();
  }

  /** Crashes an actor, waits for its replacement, and asserts that its sibling is unaffected. */
  public void crashAlone(PeerHandle peer, String path, String siblingPath) {
    ActorRef victim = awaitActor(peer, path);
    ActorRef sibling = awaitActor(peer, siblingPath);

    victim.tell(Kill.getInstance(), ActorRef.noSender());

    Wait.untilAsserted(() -> assertThat(awaitActor(peer, path)).isNotEqualTo(victim));
    assertThat(awaitActor(peer, siblingPath)).isEqualTo(sibling);
  }

  private ActorRef awaitActor(PeerHandle peer, String path) {
    var selection =
        Adapter.toClassic(kit.system()).actorSelection("/system/kaiku-" + peer.id() + "-*/" + path);
    return kit.createTestProbe()
        .awaitAssert(TIMEOUT, () -> Wait.value(selection.resolveOne(Duration.ofSeconds(1))));
  }

  /** Returns the listen address of a peer, with its PeerId. */
  public static Multiaddr address(PeerHandle peer) {
    return peer.self().listenAddresses().getFirst().withPeerId(peer.id());
  }
}
