package io.kaiku.node.testing;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.SwarmWiring;
import io.kaiku.node.TransportFactory.Transports;
import io.kaiku.node.protocol.Peerbook;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.swarm.ConnectionAdmission;
import io.kaiku.node.swarm.ConnectionManager;
import io.kaiku.node.swarm.SwarmState;
import io.kaiku.swarm.peers.Peerstore;
import java.util.List;

/**
 * The swarm of a peer without its actors: the test supplies the connections, and dials never start.
 */
public final class TestSwarm {

  public final TestTools tools = new TestTools();
  public final Identity self = Keys.of(1_000);
  public final SwarmState state;
  public final ConnectionManager connections;
  public final ConnectionAdmission admission;

  public TestSwarm() {
    this("");
  }

  /**
   * Creates a swarm with the given HOCON settings that accepts the protocols of the given modules.
   */
  public TestSwarm(String settings, ProtocolModule<?>... modules) {
    PeerConfig config = PeerConfig.parse(ConfigFactory.parseString(settings));
    PeerSettings peer =
        new PeerSettings(
            self,
            config,
            (identity, network, keys) -> new Transports(List.of(), (NameResolver) null),
            List.of(modules));
    Peerstore peerstore = new Peerstore(self.peerId(), config.swarm().peerstore());
    Peerbook peerbook =
        new Peerbook(
            work -> work.apply(peerstore, tools.tools().clock().nowMs()), tools.tools().alarms());
    state =
        new SwarmState(SwarmWiring.settings(peer), null, tools.tools(), peerbook, command -> {});
    connections = state.connections();
    admission = state.admission();
  }

  /** Admits an inbound connection, as a transport would. */
  public StubConnection connect(Identity remote) {
    StubConnection connection = StubConnection.from(remote);
    admission.connected(
        connection, admission.admit(connection.remoteAddress(), () -> {}).orElseThrow());
    return connection;
  }

  /** Returns the context of a module. */
  public ProtocolContext context(String module) {
    return new ProtocolContext(
        module, state.self(), state.swarmFor(module), state.peerstore(), tools.tools());
  }
}
