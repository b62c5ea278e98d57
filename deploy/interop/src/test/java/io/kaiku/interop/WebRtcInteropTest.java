package io.kaiku.interop;

import static io.kaiku.interop.ListenerBenchmark.request;
import static io.kaiku.interop.PeerProcess.is;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportHost;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.SubmissionPublisher;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the WebRTC Direct listener against real dialers, where the matrix cannot. */
@Tag("long")
class WebRtcInteropTest {
  private static final int MIB = 1 << 20;

  private final List<String> incidents = new CopyOnWriteArrayList<>();
  private final NettyTransports netty =
      NettyTransports.start(
          NettyConfigs.with(new TimeoutConfig(50_000, 50_000, 50_000, 2_000, 15_000)),
          DnsConfig.defaults(),
          (name, remote, detail) -> incidents.add(name + ": " + detail));
  private final TransportHost kaiku =
      new TransportHost(
          1,
          identity ->
              netty.optional(identity, "").stream()
                  .filter(transport -> transport.name().equals("webrtc-direct"))
                  .findFirst()
                  .orElseThrow());
  private final String address =
      kaiku.listen(Multiaddr.of(PeerProcess.LOCAL_WEBRTC)).addresses().getFirst()
          + "/p2p/"
          + kaiku.peerId();

  @BeforeAll
  static void buildPeers() throws IOException, InterruptedException {
    String script = Interop.deploy().resolve("interop/build").toString();
    assertThat(new ProcessBuilder(script, "go", "browser").inheritIO().start().waitFor()).isZero();
  }

  @AfterEach
  void close() {
    kaiku.close();
    Wait.value(netty.close());
    assertThat(incidents)
        .noneMatch(
            incident -> incident.matches("(?s).*(violation|malformed_frame|internal_error).*"));
  }

  @Test
  void goDialsWithVersion2() {
    try (var go =
        PeerProcess.foreign("go", "dial", address, "echo", "--bytes", "99999", "--webrtc", "2")) {
      assertThat(go.await("result", is("result")).path("bytes").asInt()).isEqualTo(99_999);
    }
  }

  /** The stream IDs pass 1,023, which was once a limit of Chromium. */
  @ParameterizedTest
  @ValueSource(strings = {"go", "browser"})
  void theListenerOpensSubstreamsPingsAndNoticesADialerThatLeaves(String language) {
    try (var dialer = PeerProcess.foreign(language, "listen", "--seed", address)) {
      Connection connection = kaiku.nextInbound();
      assertThat(connection.remotePeer()).hasToString(dialer.peerId());

      for (int batch = 0; batch < 60; batch++) {
        assertEchoes(connection, 10, 100);
      }
      assertEchoes(connection, 1, MIB);
      assertThat(Wait.value(connection.ping())).isPositive();
      Wait.until("all have ended", () -> connection.stats().substreamsOpen() == 0);

      dialer.command("quit");
      assertThat(Wait.value(connection.closed()).byRemote()).isTrue();
    }
  }

  /** go uses a new stream ID for each, and does not repeat a reset request that was rejected. */
  @Test
  void thousandsOfSubstreamsOfGoLeaveNothingBehindOnALossyPath() throws IOException {
    try (var path = new LossyUdpProxy(address, 0.005);
        var go = PeerProcess.foreign("go", "bench")) {
      go.await("ready", is("ready"));

      request(go, "requests " + path.address() + " 3000 32", "took");

      Connection connection = kaiku.nextInbound();
      Wait.until("the memory is released", () -> netty.bufferedBytes() == 0);
      assertThat(connection.stats().substreamsInbound()).isGreaterThanOrEqualTo(3_000);
      assertThat(connection.isClosed()).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"go", "browser"})
  void echoesAtTwoPercentLoss(String language) throws IOException {
    try (var path = new LossyUdpProxy(address, 0.02);
        var dialer =
            PeerProcess.foreign(language, "dial", path.address(), "echo", "--bytes", "2000000")) {
      assertThat(dialer.await("result", is("result")).path("bytes").asInt()).isEqualTo(2_000_000);
    }
  }

  @Test
  void aBrowserIsBackPressuredAndItsResetsArrive() {
    try (var browser = PeerProcess.foreign("browser", "listen", "--seed", address)) {
      Connection connection = kaiku.nextInbound();
      browser.await("its connection", is("connected"));
      browser.command("flood " + kaiku.peerId() + " " + TransportHost.KEEP + " " + 16 * MIB);
      Substream flood = kaiku.nextKept();

      assertThat(Wait.value(flood.closed()).code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      assertThat(connection.stats().bytesIn()).isLessThan(8 * MIB);
      assertEchoes(connection, 1, 100_000);

      browser.command("reset " + kaiku.peerId() + " " + TransportHost.KEEP);
      Substream doomed = kaiku.nextKept();
      try (SubmissionPublisher<Bytes> open = new SubmissionPublisher<>()) {
        open.subscribe(doomed.outbound());
        open.submit(Bytes.utf8("x"));
        assertThat(Wait.value(doomed.closed()).by()).isEqualTo(End.By.PEER);
      }
    }
  }

  private static void assertEchoes(Connection connection, int substreams, int size) {
    List<HashingSubscriber> readers = new ArrayList<>();
    for (int i = 0; i < substreams; i++) {
      Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
      readers.add(HashingSubscriber.all(echo.inbound()));
      ChunkPublisher.random(2, size, 10_000).subscribe(echo.outbound());
    }
    for (HashingSubscriber reader : readers) {
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(2, size, 10_000));
    }
  }
}
