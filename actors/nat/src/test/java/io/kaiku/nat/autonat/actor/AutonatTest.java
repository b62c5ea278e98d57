package io.kaiku.nat.autonat.actor;

import static io.kaiku.nat.NatPeers.address;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.nat.NatPeers;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.reach.Port;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the AutoNAT client and server over real connections. */
class AutonatTest {
  /** These peers do not run identify, so they must not wait for it. */
  static final String OVERRIDES =
      "kaiku.node.identify-timeout = 1ms\nkaiku.autonat.private-addresses = on\n";

  private static final String OTHER_HOST = "127.0.0.2";

  @RegisterExtension final NatPeers peers = new NatPeers();

  /** The second address is on another host than the client's connection, so it needs dial data. */
  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1", OTHER_HOST})
  void anUnreachableAddressIsNotAdvertised(String host) throws IOException {
    try (Socket closedPort = bindWithoutListening(host, 0)) {
      Multiaddr unreachable = addressOf(closedPort);
      PeerHandle server = peer();
      PeerHandle client = peer("kaiku.node.announce = [\"" + unreachable + "\"]", NatPeers.TCP);
      assertThat(client.self().advertisedAddresses()).containsExactly(unreachable);

      Wait.value(client.swarm().dial(address(server)));

      Wait.untilAsserted(() -> assertThat(client.self().advertisedAddresses()).isEmpty());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {NatPeers.TCP, "/ip4/127.0.0.1/udp/0/quic-v1"})
  void aReachableAddressIsConfirmed(String listen) {
    PeerHandle server = peer();
    PeerHandle client = peer("", listen);

    Wait.value(client.swarm().dial(address(server)));

    awaitReachable(client);
    assertThat(client.self().advertisedAddresses()).isEqualTo(client.self().listenAddresses());
  }

  @ParameterizedTest
  @CsvSource({"autonat/client, autonat/server", "autonat/server, autonat/client"})
  void aCrashedChildRestartsAlone(String child, String sibling) {
    PeerHandle crashed = peer();
    PeerHandle other = peer();

    peers.crashAlone(crashed, child, sibling);
    Wait.value(crashed.swarm().dial(address(other)));

    awaitReachable(crashed);
    awaitReachable(other);
  }

  @Test
  void version1DialsTheClientsHostInsteadOfTheRequestedOne() throws IOException {
    PeerHandle server = peer();
    PeerHandle client = peer();
    Wait.value(client.swarm().dial(address(server)));
    Multiaddr own = client.self().listenAddresses().getFirst();
    FramedStream stream = open(client, server, AutonatV1.ID);

    try (Socket requested = bindWithoutListening(OTHER_HOST, Port.numberOf(own))) {
      stream.write(AutonatV1.encodeRequest(client.id(), addressOf(requested)));

      AutonatMessage response =
          Wait.value(stream.read(bytes -> AutonatV1.decodeResponse(bytes, own)));
      assertThat(response).isEqualTo(new AutonatMessage.Response(AutonatMessage.Outcome.OK, 0));
    }
  }

  @Test
  void anUnknownNonceIsRejected() {
    PeerHandle client = peer();
    PeerHandle server = peer();
    Wait.value(server.swarm().dial(address(client)));
    FramedStream stream = open(server, client, AutonatMessage.DIAL_BACK);

    stream.write(AutonatMessage.encodeDialBack(42));

    assertThat(Wait.value(stream.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void dialDataInTinyChunksIsRejected() throws IOException {
    PeerHandle server = peer();
    PeerHandle client = peer();
    Wait.value(client.swarm().dial(address(server)));
    FramedStream stream = open(client, server, AutonatMessage.DIAL_REQUEST);
    try (Socket requested = bindWithoutListening(OTHER_HOST, 0)) {
      stream.write(new AutonatMessage.Request(List.of(addressOf(requested)), 1).encode());
      Wait.value(stream.read());

      Bytes tiny = new AutonatMessage.DataResponse(1).encode();
      IntStream.range(0, 50_000).forEach(i -> stream.write(tiny));

      assertThat(Wait.value(stream.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
  }

  @Test
  void dialDataIsSentOnlyOncePerRequest() {
    PeerHandle server = peers.start(NatPeers.config(OVERRIDES));
    CompletableFuture<FramedStream> requested = new CompletableFuture<>();
    var unused =
        server
            .swarm()
            .handle(
                List.of(AutonatMessage.DIAL_REQUEST),
                substream -> {
                  FramedStream inbound = new FramedStream(substream, AutonatMessage.MAX_BYTES);
                  inbound.read().thenAccept(request -> requested.complete(inbound));
                });
    Wait.value(peer().swarm().dial(address(server)));
    FramedStream stream = Wait.value(requested);

    Bytes dataRequest = new AutonatMessage.DataRequest(0, 100_000).encode();
    IntStream.range(0, 1_000).forEach(i -> stream.write(dataRequest));

    for (int chunk = 0; chunk < 25; chunk++) {
      Wait.value(stream.read());
    }
    assertThatThrownBy(() -> Wait.value(stream.read())).hasMessageContaining("ended");
  }

  private void awaitReachable(PeerHandle client) {
    Multiaddr own = client.self().listenAddresses().getFirst();
    Wait.untilAsserted(
        () -> assertThat(client.self().verdicts()).containsExactly(Map.entry(own, true)));
  }

  private PeerHandle peer() {
    return peer("", NatPeers.TCP);
  }

  private PeerHandle peer(String overrides, String listen) {
    Config config = NatPeers.config(OVERRIDES + overrides);
    AutonatSettings settings = AutonatSettings.parse(config.getConfig("kaiku.autonat"));
    return peers.start(
        NatPeers.newIdentity(),
        config,
        listen,
        List.of(new AutonatServerModule(settings), new AutonatClientModule(settings)));
  }

  static FramedStream open(PeerHandle from, PeerHandle to, String protocol) {
    return new FramedStream(
        Wait.value(from.swarm().openConnected(to.id(), List.of(protocol))),
        AutonatMessage.MAX_BYTES);
  }

  /** Occupies a port on which connections are refused. */
  private static Socket bindWithoutListening(String host, int port) throws IOException {
    Socket socket = new Socket();
    socket.bind(new InetSocketAddress(host, port));
    return socket;
  }

  private static Multiaddr addressOf(Socket socket) {
    return Multiaddr.of(socket.getLocalAddress(), Protocol.TCP, socket.getLocalPort());
  }
}
