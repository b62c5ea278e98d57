package io.kaiku.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Inbound.Permit;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.SwarmWiring;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import org.junit.jupiter.api.Test;

/**
 * Tests adding an IP range to the deny list while a connection in that range is in its handshake.
 */
class GateReloadTest {
  private final TestSwarm swarm = new TestSwarm();

  @Test
  void inboundConnectionIsRejectedWhenItsHandshakeCompletes() {
    StubConnection connection = StubConnection.from(Keys.of(1));
    Permit permit = swarm.admission.admit(connection.remoteAddress(), () -> {}).orElseThrow();
    denyNetwork();

    swarm.admission.connected(connection, permit);

    assertThat(swarm.connections.peers()).isEmpty();
    assertThat(connection.ended().code()).isEqualTo(ErrorCode.GATED);
  }

  @Test
  void outboundConnectionIsRejectedWhenItsHandshakeCompletes() {
    StubConnection connection =
        new StubConnection(Keys.of(1), Direction.OUTBOUND, false, "/ip4/192.0.2.1/tcp/4001");
    denyNetwork();

    assertThatThrownBy(() -> swarm.admission.admitOutbound(connection).toCompletableFuture().join())
        .hasCauseInstanceOf(SwarmException.NotAllowed.class);
    assertThat(swarm.connections.peers()).isEmpty();
  }

  private void denyNetwork() {
    String setting = "kaiku.swarm.gater.deny-networks = [\"192.0.2.0/24\"]";
    swarm.admission.reload(
        SwarmWiring.accessPolicy(PeerConfig.parse(ConfigFactory.parseString(setting))));
  }
}
