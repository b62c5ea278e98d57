package io.kaiku.webrtc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.TransportContract;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportHost;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * The transport contract. WebRTC cannot send a connection's error code, which changes three tests.
 */
class WebRtcTransportTest extends WebRtcFixture implements TransportContract {
  private static final End CLOSED_BY_PEER = new End(End.By.PEER, ErrorCode.NO_ERROR, "");

  @Override
  public long bufferedBytes() {
    return netty.bufferedBytes();
  }

  @Override
  public String muxer() {
    return "/webrtc";
  }

  /** Any change of this hash would invalidate the address of every listener. */
  @Test
  void theCertificateDependsOnlyOnTheIdentity() {
    try (TransportHost first = new TransportHost(1, transports());
        TransportHost restarted = new TransportHost(1, transports());
        TransportHost other = new TransportHost(2, transports())) {
      assertThat(certhash(first))
          .isEqualTo(certhash(restarted))
          .isEqualTo("uEiApTbgvnKL7lZORmxWmN1dU2DrBUK6TlxBXbQlcFIfbgA");
      assertThat(certhash(other)).isNotEqualTo(certhash(first));
    }
  }

  @Test
  void theProviderIsFoundAndOnlyListens() {
    try (TransportHost host = new TransportHost(1, this::provided)) {
      Multiaddr address = host.listen(anyAddress()).addresses().getFirst();

      assertThat(host.transport().listens(address)).isTrue();
      assertThat(host.transport().dials(address)).isFalse();
      assertThat(Wait.failure(host.transport().dial(Dial.to(address)).connection()))
          .isInstanceOf(TransportException.Unsupported.class);
    }
  }

  @Test
  @Override
  public void refusedAdmissionFailsTheHandshake() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress(), new CountingGate(0), connection -> {});

      assertThat(
              Wait.failure(
                  dialer.transport().dial(Dial.to(at.addresses().getFirst())).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class)
          .hasMessageContaining("access_denied");
    }
  }

  /** A dialer cannot announce that it abandons a DTLS handshake, so only a timeout ends that. */
  @Test
  @Override
  public void cancelledDialsReleaseTheirPermits() {
    NettyTransports impatient =
        start(NettyConfigs.with(new TimeoutConfig(50_000, 2_000, 50_000, 1, 2_000)));
    try {
      cancelDialsTo(identity -> new DialingTransport(impatient.environment(identity, "")));
    } finally {
      Wait.value(impatient.close());
    }
  }

  @Test
  @Override
  public void immediateCloseDeliversItsErrorCode() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener at = listener.listen(anyAddress(), gate, next -> next.close(ErrorCode.GATED, ""));

      assertThat(Wait.value(dialer.dial(at, listener.peerId()).closed())).isEqualTo(CLOSED_BY_PEER);
      Wait.until("the permit is released", gate::allReleased);
    }
  }

  @Test
  @Override
  public void closeSendsItsErrorCode() {
    try (HostPair pair = HostPair.of(transports(), anyAddress())) {
      Connection remote = pair.listener().nextInbound();
      Substream substream = Wait.value(remote.open(List.of(TransportHost.KEEP)));

      remote.close(ErrorCode.SUPPLANTED, "another one is better");
      remote.close(ErrorCode.SHUTDOWN, "the first reason wins");

      assertThat(Wait.value(pair.connection().closed())).isEqualTo(CLOSED_BY_PEER);
      assertThat(Wait.value(remote.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
      assertThat(Wait.value(substream.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
    }
  }

  @Test
  @Override
  public void closingTheTransportClosesEverything() {
    try (HostPair pair = HostPair.of(transports(), anyAddress())) {
      Connection remote = pair.listener().nextInbound();
      Transport closed = pair.listener().transport();

      Wait.value(closed.close());

      assertThat(Wait.value(remote.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
      assertThat(Wait.value(pair.connection().closed())).isEqualTo(CLOSED_BY_PEER);
      assertThat(Wait.failure(closed.listen(anyAddress(), new CountingGate().toInbound(c -> {}))))
          .isInstanceOf(TransportException.TransportClosed.class);
    }
  }

  private Transport provided(Identity identity) {
    return netty.optional(identity, "").stream()
        .filter(transport -> transport.name().equals("webrtc-direct"))
        .findFirst()
        .orElseThrow();
  }

  private String certhash(TransportHost host) {
    Multiaddr address = host.listen(anyAddress()).addresses().getFirst();
    return address.first(Protocol.CERTHASH).orElseThrow().text();
  }
}
