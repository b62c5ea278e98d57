package io.kaiku.kernel.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.PortUnreachableException;
import java.net.SocketException;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

class TransportExceptionTest {
  @Test
  void theRemedyForAnOptionalTransportNamesItsArtifact() {
    String host = "/ip4/127.0.0.1/udp/1";

    assertThat(
            new TransportException.Unsupported(Multiaddr.of(host + "/quic-v1/webtransport"))
                .remedy())
        .contains("kaiku-webtransport");
    assertThat(new TransportException.Unsupported(Multiaddr.of(host + "/webrtc-direct")).remedy())
        .contains("kaiku-webrtc");
    assertThat(new TransportException.Unsupported(Multiaddr.of(host)).remedy())
        .isEqualTo(TransportException.Unsupported.REMEDY);
  }

  @Test
  void aMissingRouteIsRecognizedInAnyLanguage() {
    var unreachable = new SocketException("Das Netzwerk ist nicht erreichbar");

    assertThat(hasNoRoute(unreachable)).isTrue();
    assertThat(hasNoRoute(new CompletionException(unreachable))).isTrue();
    assertThat(hasNoRoute(new NoRouteToHostException())).isTrue();
  }

  @Test
  void otherFailuresAreNotAMissingRoute() {
    assertThat(hasNoRoute(new ConnectException("Connection refused"))).isFalse();
    assertThat(hasNoRoute(new PortUnreachableException())).isFalse();
    assertThat(hasNoRoute(new BindException("Address already in use"))).isFalse();
    assertThat(hasNoRoute(new IOException("the relay refused the circuit"))).isFalse();
  }

  private static boolean hasNoRoute(Throwable cause) {
    return new TransportException.Refused(Multiaddr.of("/ip6/::1/tcp/1"), cause).hasNoRoute();
  }
}
