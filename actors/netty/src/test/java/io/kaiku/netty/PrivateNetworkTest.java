package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.RawYamuxPeer;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.wire.pnet.NetworkKey;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A peer without the pre-shared key receives a 24-byte nonce from a member, and nothing else. */
@ExtendWith(LeakRecorder.Check.class)
class PrivateNetworkTest {
  private static final Multiaddr ANY_ADDRESS = Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  private static final NetworkKey OLD = NetworkKey.generate(new SplittableRandom(1));
  private static final NetworkKey NEW = NetworkKey.generate(new SplittableRandom(2));

  private final Queue<String> incidents = new ConcurrentLinkedQueue<>();
  private final NettyTransports netty =
      NettyTransports.start(
          NettyConfig.defaults(),
          DnsConfig.defaults(),
          (name, remote, detail) -> incidents.add(name));

  private volatile List<NetworkKey> keys = List.of(OLD);

  @AfterEach
  void stop() {
    Wait.value(netty.close());
  }

  @Test
  void membersCanConnect() {
    keys = List.of(NEW, OLD);
    try (TransportHost listener = host(1, keys);
        TransportHost dialer = host(2, List.of(OLD))) {
      Connection connection = dialer.dial(listener.listen(ANY_ADDRESS), listener.peerId());
      assertEchoes(connection, 1 << 20);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void outsidersCannotConnect(boolean haveAnotherKey) {
    try (TransportHost member = host(1, List.of(OLD));
        TransportHost outsider = host(2, haveAnotherKey ? List.of(NEW) : List.of())) {
      assertRefused(outsider, member.listen(ANY_ADDRESS));
      Wait.until("the incident is reported", () -> incidents.contains("upgrade.foreign_network"));
      assertRefused(member, outsider.listen(ANY_ADDRESS));
    }
  }

  @Test
  void outsiderReceivesOnlyTheNonce() {
    try (TransportHost member = host(1, List.of(OLD))) {
      int port = portOf(member.listen(ANY_ADDRESS));
      Bytes hello = RawYamuxPeer.line("/multistream/1.0.0").concat(RawYamuxPeer.line("/noise"));
      try (RawYamuxPeer peer = RawYamuxPeer.connect(port)) {
        peer.sendRaw(hello.concat(hello));
        assertThat(peer.awaitClose()).isLessThanOrEqualTo(24);
      }
      Wait.until("the incident is reported", () -> incidents.contains("upgrade.foreign_network"));
    }
  }

  @Test
  void connectionSurvivesKeyRotationUntilItsKeyIsRevoked() {
    try (TransportHost listener =
            new TransportHost(1, identity -> netty.tcp(identity, "", () -> keys));
        TransportHost dialer = host(2, List.of(OLD))) {
      Listener at = listener.listen(ANY_ADDRESS);
      Connection connection = dialer.dial(at, listener.peerId());
      keys = List.of(NEW, OLD);
      assertEchoes(connection, 1_000);

      keys = List.of(NEW);
      connection.ping();
      Wait.value(connection.closed());
      assertThat(Wait.value(listener.nextInbound().closed()).detail())
          .contains("network key has been revoked");
      assertRefused(dialer, at);
    }
  }

  private static void assertEchoes(Connection connection, int size) {
    Substream echo = Wait.value(connection.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reader = HashingSubscriber.all(echo.inbound());
    ChunkPublisher.random(7, size, 1_000).subscribe(echo.outbound());
    assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(7, size, 1_000));
  }

  private static void assertRefused(TransportHost dialer, Listener at) {
    Multiaddr remote = at.addresses().getFirst();
    assertThat(Wait.failure(dialer.transport().dial(Dial.to(remote)).connection()))
        .isInstanceOf(TransportException.HandshakeFailed.class)
        .hasMessageContaining("its network key");
  }

  private TransportHost host(int number, List<NetworkKey> hostKeys) {
    return new TransportHost(number, identity -> netty.tcp(identity, "", () -> hostKeys));
  }

  private static int portOf(Listener listener) {
    return listener.addresses().getFirst().port(Protocol.TCP).orElseThrow();
  }
}
