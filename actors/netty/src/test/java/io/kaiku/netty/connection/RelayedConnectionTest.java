package io.kaiku.netty.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.SubstreamContract;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.testing.AdmissionGate;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportHost;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Runs the substream contract over a connection inside a substream, as through a relay. Only {@link
 * Connection#limited} distinguishes it from a direct connection.
 */
class RelayedConnectionTest implements SubstreamContract {
  private static final Multiaddr RELAYED = Multiaddr.of("/memory/1/p2p-circuit");
  private static NettyTransports netty;

  @BeforeAll
  static void start() {
    netty =
        NettyTransports.start(NettyConfigs.patient(), DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterAll
  static void stop() {
    Wait.value(netty.close());
  }

  @Override
  public Function<Identity, Transport> transports() {
    return identity -> netty.memory(identity, "");
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/memory/0");
  }

  /** Returns a connection inside a substream of an in-memory connection. */
  @Override
  public HostPair pair() {
    HostPair carrier = HostPair.of(transports(), anyAddress());
    Substream local = carrier.open(TransportHost.KEEP);
    TransportHost dialer = carrier.dialer();
    TransportHost listener = carrier.listener();
    CompletableFuture<Connection> accepted = new CompletableFuture<>();
    Inbound inbound =
        AdmissionGate.OPEN.toInbound(
            connection -> {
              connection.accept(listener.handler());
              accepted.complete(connection);
            });
    netty.circuits(listener.identity(), "").accept(listener.nextKept(), RELAYED, true, inbound);
    Dial dial = Dial.to(RELAYED).expecting(listener.peerId());
    PendingDial pending = netty.circuits(dialer.identity(), "").dial(local, dial, true);
    Connection connection = Wait.value(pending.connection());
    connection.accept(dialer.handler());
    Wait.value(accepted);
    return new HostPair(dialer, listener, connection);
  }

  @Test
  void relayedConnectionIsLimitedButOtherwiseNormal() {
    try (HostPair pair = pair()) {
      Connection.Facts facts = pair.connection().facts();
      assertThat(facts.limited()).isTrue();
      assertThat(facts.remotePeer()).isEqualTo(pair.listener().peerId());
      assertThat(facts.security()).isEqualTo("/noise");
      assertThat(facts.remoteAddress()).isEqualTo(RELAYED);
      assertThat(Wait.value(pair.connection().ping())).isPositive();
    }
  }
}
