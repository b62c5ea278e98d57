package io.kaiku.identify.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.TransportFactory;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolModule;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;

/** Runs real peers over loopback TCP in one actor system. */
final class LoopbackPeers implements AutoCloseable {

  private final ActorTestKit kit;
  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final List<PeerHandle> peers = new ArrayList<>();

  LoopbackPeers() {
    this(ConfigFactory.empty());
  }

  /** Creates the actor system with these settings in place of the defaults. */
  LoopbackPeers(Config overrides) {
    kit = ActorTestKit.create(overrides.withFallback(ConfigFactory.load()));
  }

  /** Starts a peer with these modules and an identity derived from {@code number}. */
  PeerHandle start(int number, ProtocolModule<?>... modules) {
    var seed = Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array());
    var config = PeerConfig.load().withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    var settings =
        new PeerSettings(
            Identity.ed25519(seed),
            config,
            (identity, network, keys) ->
                new TransportFactory.Transports(
                    List.of(netty.tcp(identity, network, keys)), netty.resolver()),
            List.of(modules));
    var peer = Wait.value(PeerSupervisor.start(kit.system(), settings));
    peers.add(peer);
    return peer;
  }

  static Connection connect(PeerHandle from, PeerHandle to) {
    var address = to.self().listenAddresses().getFirst().withPeerId(to.id());
    return Wait.value(from.swarm().dial(address));
  }

  /** Waits until {@code peer}'s view of {@code other} meets the condition. */
  PeerState awaitPeer(PeerHandle peer, PeerId other, Predicate<PeerState> condition) {
    return Wait.present(
        "the awaited state of " + other, () -> peer.swarm().peer(other).filter(condition));
  }

  ActorTestKit kit() {
    return kit;
  }

  @Override
  public void close() {
    for (PeerHandle peer : peers) {
      Wait.value(peer.stop());
    }
    kit.shutdownTestKit();
    Wait.value(netty.close());
  }
}
