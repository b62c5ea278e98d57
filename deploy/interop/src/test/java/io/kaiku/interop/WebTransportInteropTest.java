package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.webtransport.WebTransportProvider;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.SubmissionPublisher;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks the WebTransport listener against real clients, where the matrix cannot: it controls the
 * listener's substreams and its clock.
 */
@Tag("long")
@ParameterizedClass
@ValueSource(strings = {"browser", "go-0.36"})
class WebTransportInteropTest {
  private static final String STALL = "/stall/1.0.0";
  private static final int MIB = 1 << 20;

  /** Short enough for clients to accept the certificates of the next periods already. */
  private static final Duration PERIOD = Duration.ofMinutes(10);

  private static NettyTransports netty;

  @Parameter private String language;

  private volatile Instant now = Instant.now();
  private TransportHost kaiku;
  private Listener listener;
  private PeerProcess client;
  private Connection connection;

  @BeforeAll
  static void start() throws IOException, InterruptedException {
    String script = Interop.deploy().resolve("interop/build").toString();
    assertThat(new ProcessBuilder(script, "browser", "go-0.36").inheritIO().start().waitFor())
        .isZero();
    netty =
        NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterAll
  static void stop() {
    Wait.value(netty.close());
  }

  @BeforeEach
  void connect() {
    kaiku =
        new TransportHost(
            1,
            identity ->
                WebTransportProvider.create(netty.environment(identity, ""), PERIOD, () -> now));
    listener = kaiku.listen(Multiaddr.of(PeerProcess.LOCAL_WEBTRANSPORT));
    client = PeerProcess.foreign(language, "listen", "--seed", address().toString());
    connection = kaiku.nextInbound();
    assertThat(connection.remotePeer()).hasToString(client.peerId());
    assertEchoes();
  }

  @AfterEach
  void close() {
    client.close();
    kaiku.close();
  }

  @Test
  void resetsAndPingsPassInBothDirections() {
    client.command("reset " + kaiku.peerId() + " " + TransportHost.KEEP);
    Substream theirs = kaiku.nextKept();
    try (SubmissionPublisher<Bytes> open = new SubmissionPublisher<>()) {
      open.subscribe(theirs.outbound());
      open.submit(Bytes.utf8("x"));
      End end = Wait.value(theirs.closed());
      assertThat(end.byRemote()).isTrue();
      assertThat(end.finished()).isFalse();
    }

    Substream ours = Wait.value(connection.open(List.of(STALL)));
    client.await("the stalled substream", is("stalled"));
    ours.reset(ErrorCode.GATED);
    assertThat(Wait.value(connection.ping())).isPositive();
    client.command("drain");
    // go reports a code outside WebTransport's range with another text.
    assertThat(client.await("the reset", is("aborted").and(about(STALL))).path("error").asText())
        .isEqualTo(language.equals("browser") ? "Received RESET_STREAM." : "stream reset");

    // Each of these is reset before the client has read its header.
    for (int i = 0; i < 20; i++) {
      Wait.value(connection.openKnown(TransportHost.ECHO)).reset(ErrorCode.NO_ERROR);
    }
    assertEchoes();
  }

  @Test
  void aStalledReaderBlocksOnlyItsWriter() {
    long size = 48L * MIB;
    client.command("flood " + kaiku.peerId() + " " + TransportHost.KEEP + " " + size);
    Substream theirs = kaiku.nextKept();
    client.await("a blocked write", is("blocked"));
    assertEchoes();
    assertThat(client.events(is("flooded"))).isEmpty();
    assertThat(netty.bufferedBytes()).isLessThan(MIB);
    HashingSubscriber reader = HashingSubscriber.all(theirs.inbound());
    ChunkPublisher.of().subscribe(theirs.outbound());
    Wait.value(reader.hash());
    assertThat(reader.size()).isEqualTo(size);

    Substream ours = Wait.value(connection.open(List.of(STALL)));
    client.await("the stalled substream", is("stalled"));
    ChunkPublisher writer = ChunkPublisher.random(1, size, 50_000);
    writer.subscribe(ours.outbound());
    long before;
    do {
      before = writer.sent();
      assertEchoes();
    } while (writer.sent() > before);
    assertThat(writer.sent()).isBetween(1L, size / 2);
    assertThat(request("drain", "drained").path("bytes").asLong()).isEqualTo(size);
  }

  @Test
  void anAddressOutlivesOneRotationAndConnectionsOutliveAll() {
    List<Multiaddr> addresses = new ArrayList<>(List.of(address()));
    for (int rotation = 1; rotation <= 3; rotation++) {
      now = now.plus(PERIOD);
      addresses.add(address());

      assertThat(addresses).doesNotHaveDuplicates();
      assertThat(Wait.value(connection.ping())).isPositive();
      request("first " + addresses.get(rotation - 1), "answered");
      request("first " + addresses.get(rotation), "answered");
    }

    client.command("first " + addresses.get(1));
    client.await("the failure of an expired address", is("error"));
  }

  /**
   * QUIC, HTTP/3's settings, CONNECT and Noise take one each. The page adds one each to close the
   * Noise stream, to negotiate and to echo; go adds identify, the echo and its close.
   */
  @Test
  void theFirstResponseTakesAtMostSevenRoundTrips() {
    try (UdpProxy proxy = new UdpProxy(listener)) {
      // Acknowledgements add to the count if the processes are slow compared with this delay.
      proxy.delay(400);
      int port = address().port(Protocol.UDP).orElseThrow();
      String through =
          address().toString().replace("/udp/" + port, "/udp/" + proxy.socketAddress().getPort());

      request("first " + through, "answered");

      assertThat(proxy.roundTrips()).isBetween(5, 7);
    }
  }

  @Test
  void theListenerReceivesTheCloseOfASession() {
    request("hangup " + kaiku.peerId(), "hungup");

    assertThat(Wait.value(connection.closed()).by()).isEqualTo(End.By.PEER);
  }

  private Multiaddr address() {
    return listener.addresses().getFirst().withPeerId(kaiku.peerId());
  }

  private void assertEchoes() {
    Substream echo = Wait.value(connection.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reader = HashingSubscriber.all(echo.inbound());
    ChunkPublisher.random(2, 100_000, 10_000).subscribe(echo.outbound());
    assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(2, 100_000, 10_000));
  }

  /** Sends a command, and returns its response. Fails if that is an error. */
  private JsonNode request(String command, String response) {
    JsonNode event = client.request(command, is(response).or(is("error")));
    assertThat(event.path("event").asText()).as("%s", event).isEqualTo(response);
    return event;
  }

  private static Predicate<JsonNode> about(String protocol) {
    return event -> event.path("protocol").asText().equals(protocol);
  }
}
