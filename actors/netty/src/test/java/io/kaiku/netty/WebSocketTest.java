package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.RawYamuxPeer;
import io.kaiku.netty.testing.TestCertificate;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.wire.pnet.NetworkKey;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** WebSocket listeners: port sharing, certificates, and clients that are browsers or malformed. */
@ExtendWith(LeakRecorder.Check.class)
class WebSocketTest {
  private static final Multiaddr ANY_ADDRESS = Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  private static final String REQUEST =
      """
      GET / HTTP/1.1\r
      Host: here\r
      Connection: keep-alive, Upgrade\r
      Upgrade: websocket\r
      Sec-WebSocket-Version: 13\r
      Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r
      """;

  private final Queue<String> incidents = new ConcurrentLinkedQueue<>();
  private final CountingGate gate = new CountingGate();
  private List<NetworkKey> keys = List.of();
  private NettyTransports netty;
  private TransportHost host;

  @TempDir private Path directory;

  @AfterEach
  void stop() {
    host.close();
    Wait.until("all permits are released", gate::allReleased);
    Wait.value(netty.close());
  }

  /** The first bytes identify the encapsulation. In a private network they are random. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onePortAcceptsAllEncapsulations(boolean isPrivate) throws Exception {
    keys = isPrivate ? List.of(NetworkKey.generate(new SplittableRandom(1))) : List.of();
    use(TimeoutConfig.defaults(), TestCertificate.of("localhost").write(directory));
    List<Listener> listeners = listen("", "/ws", "/tls/ws");
    try (TransportHost dialer =
        new TransportHost(2, identity -> netty.tcp(identity, "", () -> keys))) {
      for (Listener listener : listeners) {
        Connection connection = dialer.dial(listener, host.peerId());
        assertThat(Wait.value(connection.ping())).isPositive();
        assertThat(connection.facts().transport())
            .isEqualTo(listener.equals(listeners.getFirst()) ? "tcp" : "ws");
        Connection remote = host.nextInbound();
        assertThat(remote.facts().localAddress()).isEqualTo(connection.remoteAddress());
      }
      Wait.value(listeners.getFirst().close());
      Wait.value(dialer.dial(listeners.getLast(), host.peerId()).ping());
    }
    assertThat(incidents).isEmpty();
  }

  /** Both listens fail, and can be retried. */
  @Test
  void portInUseFailsEveryEncapsulation() throws Exception {
    use(TimeoutConfig.defaults(), WebSocketConfig.defaults());
    Inbound inbound = gate.toInbound(host::accept);
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Multiaddr plain = Multiaddr.of("/ip4/127.0.0.1/tcp/" + other.getLocalPort());
      for (int i = 0; i < 3; i++) {
        var one = host.transport().listen(plain, inbound);
        var two = host.transport().listen(plain.encapsulate(Multiaddr.of("/ws")), inbound);
        assertThat(Wait.failure(one)).isInstanceOf(TransportException.ListenFailed.class);
        assertThat(Wait.failure(two)).hasMessageContaining("/ws: Address already in use");
      }
    }
  }

  @Test
  void plainHttpRequestGetsUpgradeRequired() throws Exception {
    use(TimeoutConfig.defaults(), WebSocketConfig.defaults());
    int port = portOf(listen("", "/ws"));
    HttpResponse<String> response =
        HttpClient.newHttpClient()
            .send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/page")).build(),
                HttpResponse.BodyHandlers.ofString());
    assertThat(response.statusCode()).isEqualTo(426);
    assertThat(response.headers().firstValue("upgrade")).contains("websocket");
    assertThat(response.body()).contains("libp2p");
    Wait.until("the permit is released", gate::allReleased);
    assertThat(incidents).isEmpty();
  }

  @Test
  void secureListenerRequiresACertificate() {
    assertThat(refusal(WebSocketConfig.defaults()))
        .contains("kaiku.netty.websocket.certificate-file", "needs a certificate");
  }

  @ParameterizedTest
  @CsvSource({
    "/tls/sni/localhost/ws, ''",
    "/tls/ws, ''",
    "/tls/sni/example.org/ws, example.org",
  })
  void dialerVerifiesTheServerName(String suffix, String refusal) throws Exception {
    use(TimeoutConfig.defaults(), TestCertificate.of("localhost").write(directory));
    int port = portOf(listen("/wss"));
    Dial dial = Dial.to(Multiaddr.of("/ip4/127.0.0.1/tcp/" + port + suffix));
    if (refusal.isEmpty()) {
      assertThat(Wait.value(host.transport().dial(dial).connection()).remotePeer())
          .isEqualTo(host.peerId());
    } else {
      assertThat(Wait.failure(host.transport().dial(dial).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class)
          .hasMessageContaining("certificate is not trusted")
          .hasMessageContaining(refusal);
      assertThat(incidents).contains("upgrade.untrusted_certificate");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/tls/ws", "/wss", "/tls/sni/localhost/ws"})
  void listenAddressCarriesTheNameAsSni(String suffix) throws Exception {
    use(TimeoutConfig.defaults(), TestCertificate.of("localhost").write(directory));
    Multiaddr named = Multiaddr.of("/dns4/localhost/tcp/0" + suffix);
    Listener listener = Wait.value(host.transport().listen(named, gate.toInbound(host::accept)));
    assertThat(listener.addresses().getFirst().toString())
        .startsWith("/ip4/127.0.0.1/tcp/")
        .endsWith("/tls/sni/localhost/ws");
  }

  @Test
  void secureDialToAPlainListenerFails() {
    use(TimeoutConfig.defaults(), WebSocketConfig.defaults());
    Multiaddr secure = Multiaddr.of("/ip4/127.0.0.1/tcp/" + portOf(listen("")) + "/tls/ws");
    assertThat(Wait.failure(host.transport().dial(Dial.to(secure)).connection()))
        .hasMessageContaining("failed: the remote peer closed the connection;");
  }

  @Test
  void renewedCertificateIsReloaded() throws Exception {
    WebSocketConfig files = TestCertificate.of("one").write(directory);
    use(TimeoutConfig.defaults(), files);
    int port = portOf(listen("/tls/ws"));
    assertThat(presentedSubject(port)).isEqualTo("CN=one");

    TestCertificate.of("two").write(directory);
    assertThat(presentedSubject(port)).isEqualTo("CN=two");

    Files.writeString(files.certificate().orElseThrow(), "nonsense");
    assertThat(presentedSubject(port)).isEqualTo("CN=two");
    assertThat(presentedSubject(port)).isEqualTo("CN=two");
    assertThat(incidents).containsOnlyOnce("listener.certificate_unusable");
  }

  @ParameterizedTest
  @CsvSource({
    "certificate.pem, there is no file",
    "key.pem, there is no file",
  })
  void errorNamesTheMissingFile(String name, String message) throws Exception {
    WebSocketConfig files = TestCertificate.of("localhost").write(directory);
    Files.delete(directory.resolve(name));
    assertThat(refusal(files)).contains(message).contains(name);
  }

  @Test
  void mismatchedOrEncryptedKeyIsRejected() throws Exception {
    WebSocketConfig files = TestCertificate.of("localhost").write(directory);
    Path key = files.key().orElseThrow();
    Files.writeString(key, TestCertificate.of("another").bundle().getPrivateKeyPEM());
    assertThat(refusal(files)).contains("belongs to another certificate");
    Files.writeString(key, Files.readString(key).replace("PRIVATE", "ENCRYPTED PRIVATE"));
    assertThat(refusal(files)).contains("has a password", key.toString());
  }

  static Stream<Bytes> violations() {
    Bytes opened = Bytes.utf8(REQUEST + "\r\n");
    return Stream.of(
        Bytes.utf8(REQUEST + "X: " + "x".repeat(9_000) + "\r\n\r\n"),
        Bytes.utf8("GET " + "/".repeat(9_000) + " HTTP/1.1\r\n\r\n"),
        Bytes.utf8("GET nonsense\r\n\r\n"),
        Bytes.wrap(new byte[100]),
        opened.concat(Bytes.fromHex("820113")),
        opened.concat(Bytes.fromHex("81810000000013")),
        opened.concat(Bytes.fromHex("09810000000013")),
        opened.concat(Bytes.fromHex("82ffffffffffffffffff00000000")));
  }

  @ParameterizedTest
  @MethodSource("violations")
  void malformedWebSocketClosesTheConnection(Bytes sent) {
    use(TimeoutConfig.defaults(), WebSocketConfig.defaults());
    try (RawYamuxPeer peer = RawYamuxPeer.connect(portOf(listen("/ws")))) {
      peer.sendRaw(sent);
      peer.awaitClose();
    }
    assertThat(incidents).containsExactly("upgrade.malformed_websocket");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "GET", REQUEST, REQUEST + "\r\n"})
  void incompleteHandshakeTimesOut(String partial) {
    use(new TimeoutConfig(5_000, 300, 10_000, 2_000, 15_000), WebSocketConfig.defaults());
    try (RawYamuxPeer peer = RawYamuxPeer.connect(portOf(listen("", "/ws")))) {
      peer.sendRaw(Bytes.utf8(partial));
      peer.awaitClose();
    }
    assertThat(incidents).containsExactly("upgrade.timeout");
  }

  /** Returns the subject of the certificate that a listener presents. */
  private static String presentedSubject(int port) throws Exception {
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
    try (var socket = (SSLSocket) tls.getSocketFactory().createSocket("127.0.0.1", port)) {
      var first = (X509Certificate) socket.getSession().getPeerCertificates()[0];
      return first.getSubjectX500Principal().getName();
    }
  }

  private String refusal(WebSocketConfig files) {
    if (host != null) {
      stop();
    }
    use(TimeoutConfig.defaults(), files);
    Multiaddr address = ANY_ADDRESS.encapsulate(Multiaddr.of("/tls/ws"));
    Throwable failure =
        Wait.failure(host.transport().listen(address, gate.toInbound(connection -> {})));
    assertThat(failure).isInstanceOf(UnusableFileException.class);
    return failure.getMessage();
  }

  /** Listens on one port with each of these address suffixes. */
  private List<Listener> listen(String... suffixes) {
    Inbound inbound = gate.toInbound(host::accept);
    List<Listener> listeners = new ArrayList<>();
    Multiaddr base = ANY_ADDRESS;
    for (String suffix : suffixes) {
      Multiaddr address = suffix.isEmpty() ? base : base.encapsulate(Multiaddr.of(suffix));
      listeners.add(Wait.value(host.transport().listen(address, inbound)));
      base = Multiaddr.of("/ip4/127.0.0.1/tcp/" + portOf(listeners));
    }
    return listeners;
  }

  private static int portOf(List<Listener> listeners) {
    return listeners.getFirst().addresses().getFirst().port(Protocol.TCP).orElseThrow();
  }

  private void use(TimeoutConfig timeouts, WebSocketConfig files) {
    netty =
        NettyTransports.start(
            NettyConfigs.with(timeouts, files),
            DnsConfig.defaults(),
            (name, remote, detail) -> incidents.add(name));
    host = new TransportHost(1, identity -> netty.tcp(identity, "", () -> keys));
  }
}
