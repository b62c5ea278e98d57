package io.kaiku.keepergroup;

import io.kaiku.durable.actor.GroupLogProvider;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.TransportFactory;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Runs the provider on real peers over loopback TCP. */
final class LoopbackKeepers implements AutoCloseable {
  private final ActorTestKit kit = ActorTestKit.create();
  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final List<PeerHandle> peers = new ArrayList<>();
  private final List<TestKeeper> keepers = new ArrayList<>();

  private record RaftModule(CompletableFuture<ProtocolContext> started)
      implements ProtocolModule<String> {
    @Override
    public String name() {
      return "raft";
    }

    @Override
    public List<String> protocols() {
      return List.of(GroupLogProvider.PROTOCOL);
    }

    @Override
    public Behavior<String> behavior(ProtocolContext context) {
      started.complete(context);
      return Behaviors.ignore();
    }
  }

  /** Starts a peer, and connects it to the earlier ones. */
  ProtocolContext startPeer() {
    var module = new RaftModule(new CompletableFuture<>());
    var config = PeerConfig.load().withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0")));
    PeerHandle peer =
        Wait.value(
            PeerSupervisor.start(
                kit.system(),
                new PeerSettings(
                    TestKeeper.identity(peers.size()),
                    config,
                    (identity, network, keys) ->
                        new TransportFactory.Transports(
                            List.of(netty.tcp(identity, network, keys)), netty.resolver()),
                    List.of(module))));
    for (PeerHandle other : peers) {
      Wait.value(
          peer.swarm().dial(other.self().listenAddresses().getFirst().withPeerId(other.id())));
    }
    peers.add(peer);
    return Wait.value(module.started);
  }

  /** Starts three peers, and forms a group of them. */
  List<TestKeeper> startGroup(Path root) {
    for (PeerId id : TestGroup.PEERS) {
      var keeper = new TestKeeper(id);
      keeper.attach(
          GroupLogProvider.find()
              .orElseThrow()
              .factory(
                  root.resolve(id.toString()),
                  Optional.empty(),
                  startPeer(),
                  member -> null,
                  keeper::wake)
              .open(TestKeeper.GROUP, keepers.isEmpty(), 0));
      keeper.log.allow(Set.copyOf(TestGroup.PEERS));
      keepers.add(keeper);
      TestKeeper.setVoters(keepers, keepers);
    }
    return keepers;
  }

  PeerHandle peerOf(TestKeeper keeper) {
    return peers.get(keepers.indexOf(keeper));
  }

  @Override
  public void close() {
    try (var threads = Executors.newCachedThreadPool()) {
      keepers.forEach(keeper -> threads.execute(keeper.log::close));
    }
    peers.forEach(peer -> Wait.value(peer.stop()));
    kit.shutdownTestKit();
    Wait.value(netty.close());
  }
}
