package io.kaiku.netty.connection;

import static org.assertj.core.api.Assertions.assertThat;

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
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.testing.AdmissionGate;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.Wait;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * The byte pipe below a connection may be a substream of another one, as with a relay: it is
 * upgraded like a socket, and nothing above can tell but by {@link Connection#limited}.
 */
class RelayedConnectionTest implements SubstreamContract {
  private static final Multiaddr RELAYED = Multiaddr.of("/memory/1/p2p-circuit");
  private static NettyTransports netty;

  @BeforeAll
  static void start() {
    netty =
        NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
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
  public Multiaddr anywhere() {
    return Multiaddr.of("/memory/0");
  }

  /** A connection inside a substream of one in memory. */
  @Override
  public HostPair pair() {
    HostPair carrying = HostPair.of(transports(), anywhere());
    Substream here = carrying.open(TransportHost.KEEP);
    TransportHost dialer = carrying.dialer();
    TransportHost listener = carrying.listener();
    CompletableFuture<Connection> answered = new CompletableFuture<>();
    Inbound inbound =
        AdmissionGate.OPEN.then(
            connection -> {
              connection.accept(listener.answering());
              answered.complete(connection);
            });
    netty.circuits(listener.identity(), "").accept(listener.nextKept(), RELAYED, true, inbound);
    Dial dial = Dial.to(RELAYED).expecting(listener.peerId());
    PendingDial calling = netty.circuits(dialer.identity(), "").dial(here, dial, true);
    Connection connection = Wait.value(calling.connection());
    connection.accept(dialer.answering());
    Wait.value(answered);
    return new HostPair(dialer, listener, connection);
  }

  @Test
  void itIsLimitedAndTheRestIsAsEver() {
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
