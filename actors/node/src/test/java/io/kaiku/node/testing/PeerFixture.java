package io.kaiku.node.testing;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.TransportFactory;
import io.kaiku.node.config.PekkoSettings;
import io.kaiku.node.protocol.ProtocolModule;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Real peers in one ActorSystem, over the in-memory transport with real handshakes. */
public final class PeerFixture implements AutoCloseable {

  public final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "peers", PekkoSettings.config());
  public final NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
  private final Config settings;
  private final List<PeerHandle> running = new ArrayList<>();

  /** Creates a fixture whose peers use the given HOCON settings. */
  public PeerFixture(String settings) {
    this.settings = ConfigFactory.parseString(settings);
  }

  /** Starts a peer that listens in memory. */
  public PeerHandle start(Identity identity, ProtocolModule<?>... modules) {
    return start(identity, "/memory/0", transports, modules);
  }

  /** Starts a peer that listens on the given address and uses the given transports. */
  public PeerHandle start(
      Identity identity, String listen, TransportFactory on, ProtocolModule<?>... modules) {
    PeerHandle peer = Wait.value(starting(identity, listen, on, modules));
    running.add(peer);
    return peer;
  }

  /** Starts a peer without waiting for it. */
  public CompletableFuture<PeerHandle> starting(
      Identity identity, String listen, ProtocolModule<?>... modules) {
    return starting(identity, listen, transports, modules);
  }

  private CompletableFuture<PeerHandle> starting(
      Identity identity, String listen, TransportFactory on, ProtocolModule<?>... modules) {
    PeerConfig config = PeerConfig.parse(settings).withListen(List.of(Multiaddr.of(listen)));
    PeerSettings peer = new PeerSettings(identity, config, on, List.of(modules));
    return PeerSupervisor.start(system, peer).toCompletableFuture();
  }

  /** Returns the first listen address of a peer, with its PeerId. */
  public static Multiaddr address(PeerHandle peer) {
    return peer.self().listenAddresses().getFirst().withPeerId(peer.id());
  }

  /** Connects one peer to another. */
  public static void connect(PeerHandle from, PeerHandle to) {
    Wait.value(from.swarm().dial(address(to)).toCompletableFuture());
  }

  @Override
  public void close() {
    running.forEach(
        peer -> Wait.value(peer.stop().handle((done, cause) -> "").toCompletableFuture()));
    system.terminate();
    Wait.value(system.getWhenTerminated().toCompletableFuture());
    Wait.value(transports.close().toCompletableFuture());
  }
}
