package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.TransportHost;
import java.net.Inet4Address;
import org.junit.jupiter.api.Test;

class EpollTransportTest extends TcpContract {
  EpollTransportTest() {
    super(IoEngine.EPOLL);
  }

  /**
   * As in other libp2p implementations, {@code 0.0.0.0} and {@code ::} can listen on the same port.
   */
  @Test
  void listenerAcceptsOnlyItsAddressFamily() {
    try (TransportHost listener = host(1);
        TransportHost dialer = host(2)) {
      Listener ip4 = listener.listen(Multiaddr.of("/ip4/0.0.0.0/tcp/0"));
      int port = ip4.addresses().getFirst().port(Protocol.TCP).orElseThrow();
      Multiaddr ip6Loopback = Multiaddr.of("/ip6/::1/tcp/" + port);
      assertThat(ip4.addresses()).allMatch(EpollTransportTest::isIp4);
      assertThat(Wait.failure(dialer.transport().dial(Dial.to(ip6Loopback)).connection()))
          .isInstanceOf(TransportException.Refused.class);

      Listener ip6 = listener.listen(Multiaddr.of("/ip6/::/tcp/" + port));
      assertThat(ip6.addresses()).contains(ip6Loopback).noneMatch(EpollTransportTest::isIp4);
      Wait.value(
          dialer.transport().dial(Dial.to(ip6Loopback).expecting(listener.peerId())).connection());
    }
  }

  private static boolean isIp4(Multiaddr address) {
    return address.ip().orElseThrow() instanceof Inet4Address;
  }
}
