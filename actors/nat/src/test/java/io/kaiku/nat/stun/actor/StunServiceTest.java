package io.kaiku.nat.stun.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nat.NatPeers;
import io.kaiku.nat.stun.core.StunResponder;
import io.kaiku.node.PeerHandle;
import io.kaiku.reach.nat.StunMessage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Sends STUN requests to the QUIC port of a peer. */
class StunServiceTest {
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";

  @RegisterExtension final NatPeers peers = new NatPeers();
  private final SplittableRandom random = new SplittableRandom(1);

  @Test
  void thePortServesStunAndQuic() throws IOException {
    PeerHandle server = server("");
    PeerHandle dialer = peers.start(NatPeers.config(""));

    try (DatagramSocket client = client(server, "127.0.0.1")) {
      awaitOwnAddress(client);
    }
    var connection = Wait.value(dialer.swarm().dial(NatPeers.address(server)));

    assertThat(connection.remotePeer()).isEqualTo(server.id());
  }

  @Test
  void aDeniedNetworkGetsNoResponse() throws IOException {
    PeerHandle server = server("kaiku.swarm.gater.deny-networks = [\"127.0.0.2\"]");

    try (DatagramSocket allowed = client(server, "127.0.0.1");
        DatagramSocket denied = client(server, "127.0.0.2")) {
      awaitOwnAddress(allowed);
      send(denied, StunMessage.newId(random));
      awaitOwnAddress(allowed); // the server handles requests in order

      assertThatThrownBy(() -> receive(denied)).isInstanceOf(SocketTimeoutException.class);
    }
  }

  private PeerHandle server(String settings) {
    var service = new StunServiceModule(new StunResponder.Limits(1_000, 1_000));
    return peers.start(NatPeers.newIdentity(), NatPeers.config(settings), QUIC, List.of(service));
  }

  /** Returns a socket that receives only from the server's port. */
  private static DatagramSocket client(PeerHandle server, String host) throws IOException {
    Multiaddr address = NatPeers.address(server);
    var socket = new DatagramSocket(0, InetAddress.getByName(host));
    socket.connect(
        new InetSocketAddress(
            address.ip().orElseThrow(), address.port(Protocol.UDP).orElseThrow()));
    socket.setSoTimeout(100);
    return socket;
  }

  /** Retransmits a request until the response arrives, as a STUN client does. */
  private void awaitOwnAddress(DatagramSocket client) {
    Multiaddr own = Multiaddr.of(client.getLocalAddress(), Protocol.UDP, client.getLocalPort());
    Bytes id = StunMessage.newId(random);
    Wait.untilAsserted(
        () -> {
          try {
            send(client, id);
            StunMessage response = receive(client);
            while (!response.id().equals(id)) {
              response = receive(client);
            }
            assertThat(response).isEqualTo(new StunMessage.Response(id, own, Optional.empty()));
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
  }

  private static void send(DatagramSocket client, Bytes id) throws IOException {
    byte[] request = new StunMessage.Request(id).encoded().toArray();
    client.send(new DatagramPacket(request, request.length));
  }

  private static StunMessage receive(DatagramSocket client) throws IOException {
    var packet = new DatagramPacket(new byte[1_500], 1_500);
    client.receive(packet);
    return StunMessage.read(Bytes.wrap(packet.getData(), 0, packet.getLength())).orElseThrow();
  }
}
