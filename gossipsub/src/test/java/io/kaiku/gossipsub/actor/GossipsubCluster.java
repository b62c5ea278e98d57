package io.kaiku.gossipsub.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.config.PekkoSettings;
import io.kaiku.node.protocol.ProtocolModule;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Complete gossipsub peers in one actor system, connected by loopback TCP. */
final class GossipsubCluster implements AutoCloseable {

  /**
   * The node settings. The peers do not run identify, so their protocols are probed after the
   * identify timeout.
   */
  private static final Config NODE =
      ConfigFactory.parseString("kaiku.node.identify-timeout = 20ms");

  /**
   * The gossipsub settings: frequent heartbeats, and an acknowledgement timeout that a busy host
   * does not reach.
   */
  private static final String DEFAULTS = "timing.heartbeat = 100ms, publish.min-ack-timeout = 5s";

  private final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "gossip", PekkoSettings.config());
  private final NodeTransports transports = NodeTransports.start(ConfigFactory.empty());
  private final List<PeerHandle> peers = new ArrayList<>();

  /** A peer with its publish-subscribe API. */
  record Node(PeerHandle handle, PubSub pubSub) {}

  /** Starts a gossipsub peer whose identity is derived from its number. */
  Node start(int number, String... settings) {
    Config config =
        ConfigFactory.parseString(String.join("\n", settings))
            .withFallback(ConfigFactory.parseString(DEFAULTS))
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.gossipsub"));
    GossipsubModule module = new GossipsubModule(GossipsubSettings.parse(config));
    PeerHandle handle = startPlain(number, module);
    return new Node(handle, module.pubSub(handle));
  }

  /** Starts a peer with only the given protocol modules. */
  PeerHandle startPlain(int number, ProtocolModule<?>... modules) {
    Bytes seed = Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array());
    PeerConfig config =
        PeerConfig.parse(NODE).withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    PeerSettings settings =
        new PeerSettings(Identity.ed25519(seed), config, transports, List.of(modules));
    PeerHandle handle = Wait.value(PeerSupervisor.start(system, settings));
    peers.add(handle);
    return handle;
  }

  static void connect(PeerHandle from, PeerHandle to) {
    Wait.value(from.swarm().dial(to.self().listenAddresses().getFirst().withPeerId(to.id())));
  }

  /** Sends a raw message, such as {@code Kill}, to the router's actor. */
  void sendToRouter(PeerHandle peer, Object message) {
    Adapter.toClassic(system)
        .actorSelection("/system/kaiku-" + peer.id() + "-*/gossipsub")
        .tell(message, ActorRef.noSender());
  }

  @Override
  public void close() {
    for (PeerHandle peer : peers) {
      Wait.value(peer.stop());
    }
    system.terminate();
    Wait.value(system.getWhenTerminated());
    Wait.value(transports.close());
  }
}
