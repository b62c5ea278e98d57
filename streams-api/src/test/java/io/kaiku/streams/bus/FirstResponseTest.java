package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.netty.testing.DelayingTcpProxy;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import io.kaiku.swarm.peers.Provenance;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the round trips until the first response of a call on a new connection. */
class FirstResponseTest {

  private static final long DELAY_MS = 400;
  private static final String POLICY = "* may serve *\n* may call *\n";

  /** Leaves the proxy as the only way to the server, and the call as the only reason to dial. */
  private static final String QUIET =
      """
      peers.enabled = off
      mdns.enabled = off
      node.announce = ["/ip4/127.0.0.1/udp/1/quic-v1/webtransport"]
      """;

  @RegisterExtension final TestBuses buses = new TestBuses();
  @TempDir Path directory;
  private final AtomicInteger served = new AtomicInteger();
  private final List<AutoCloseable> proxies = new ArrayList<>();
  private TestServices services;
  private EventBus server;
  private EventBus client;

  private <P extends AutoCloseable> P keep(P proxy) {
    proxies.add(proxy);
    return proxy;
  }

  /** Peers stop slowly if their connections are delayed or silent. */
  @AfterEach
  void stop() throws Exception {
    client.peer().disconnect(server.peer().id());
    server.peer().disconnect(client.peer().id());
    for (AutoCloseable proxy : proxies) {
      if (proxy instanceof UdpProxy udp) {
        udp.delay(0);
      }
    }
    buses.stopAll();
    for (AutoCloseable proxy : proxies) {
      proxy.close();
    }
  }

  private void start(boolean isClosed, String clientSettings, String... listen) throws Exception {
    services = new TestServices(buses, directory);
    String policy = services.policySetting(POLICY);
    server =
        start(isClosed ? services.settingsOf("admin") + policy : "node.access = open\n", listen);
    client =
        start(
            (isClosed ? services.settingsOf("shop") + policy : "node.access = open\n")
                + clientSettings,
            "/memory/0");
    var unused = topicOf(server).respond(request -> request.value() + served.incrementAndGet());
  }

  private EventBus start(String settings, String... listen) {
    return buses.start(
        EventBus.builder().listen(listen).config("kaiku {\n" + QUIET + settings + "\n}"));
  }

  private static RequestTopic<String, String> topicOf(EventBus bus) {
    return bus.requests("prices", Codec.utf8(), Codec.utf8());
  }

  private Multiaddr addressOf(Protocol protocol) {
    return server.peer().runtime().handle().self().listenAddresses().stream()
        .filter(address -> address.has(protocol))
        .findFirst()
        .orElseThrow();
  }

  private void know(Multiaddr address) {
    client
        .peer()
        .runtime()
        .handle()
        .peerstore()
        .update(
            (store, nowMs) ->
                store.add(server.peer().id(), List.of(address), Provenance.SEED, nowMs));
  }

  private CompletionStage<String> call(Multiaddr via, boolean isIdempotent) {
    know(via);
    return topicOf(client)
        .request(
            "tea",
            CallOptions.defaults()
                .withTimeout(Duration.ofSeconds(50))
                .withTarget(server.id())
                .withIdempotent(isIdempotent));
  }

  /** Leaves the client with the server's credential and session. */
  private void meet(Multiaddr via) {
    Wait.value(call(via, false));
    Wait.value(client.peer().identify(server.peer().id()));
    client.peer().disconnect(server.peer().id());
    Wait.until(
        "the connection is closed",
        () -> server.peer().runtime().handle().swarm().peers().isEmpty());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void tcpTakesThree(boolean isClosed) throws Exception {
    start(isClosed, "", "/ip4/127.0.0.1/tcp/0");
    var proxy = keep(new DelayingTcpProxy(addressOf(Protocol.TCP)));
    meet(proxy.address());
    int roundTrips =
        Wait.value(call(proxy.address(), false).thenApply(response -> proxy.roundTrips()));
    assertThat(roundTrips).isEqualTo(3);
  }

  @ParameterizedTest
  @CsvSource({
    "false, off, true, 2",
    "true, off, true, 2",
    "false, on, true, 1",
    "true, on, true, 1",
    "false, on, false, 2",
    "true, on, false, 2"
  })
  void quicTakesTwoAndOneIfItMayBeReplayed(
      boolean isClosed, String resumes, boolean isIdempotent, int expected) throws Exception {
    start(isClosed, "swarm.dial.resume-sessions = " + resumes, "/ip4/127.0.0.1/udp/0/quic-v1");
    var proxy = keep(new UdpProxy(addressOf(Protocol.UDP)));
    meet(proxy.address());
    proxy.delay(DELAY_MS);
    int roundTrips =
        Wait.value(call(proxy.address(), isIdempotent).thenApply(response -> proxy.roundTrips()));
    assertThat(roundTrips).isEqualTo(expected);
    assertThat(served).hasValue(2);
  }

  @Test
  void aServerThatWasNeverSeenGetsNoRequestBeforeItsCertificate() throws Exception {
    start(true, "", "/ip4/127.0.0.1/udp/0/quic-v1");
    var proxy = keep(new UdpProxy(addressOf(Protocol.UDP)));
    proxy.delay(DELAY_MS);
    int roundTrips =
        Wait.value(call(proxy.address(), true).thenApply(response -> proxy.roundTrips()));
    assertThat(roundTrips).isEqualTo(3);
  }

  @Test
  void aRevokedPeerCannotResume() throws Exception {
    start(true, "", "/ip4/127.0.0.1/udp/0/quic-v1");
    meet(addressOf(Protocol.UDP));
    TestServices.apply(server, POLICY + "revoke peer " + client.peer().id() + "\n");
    assertThat(Wait.failure(call(addressOf(Protocol.UDP), true))).hasMessageContaining("revoked");
    assertThat(served).hasValue(1);
  }

  @Test
  void anEarlyCallMovesToTcpIfUdpIsBlocked() throws Exception {
    start(true, "", "/ip4/127.0.0.1/udp/0/quic-v1", "/ip4/127.0.0.1/tcp/0");
    var proxy = keep(new UdpProxy(addressOf(Protocol.UDP)));
    meet(proxy.address());
    proxy.cut();
    know(addressOf(Protocol.TCP));
    assertThat(Wait.value(call(proxy.address(), true))).isEqualTo("tea2");
  }

  @Test
  void anIdempotentProtocolTakesOne() throws Exception {
    start(true, "", "/ip4/127.0.0.1/udp/0/quic-v1");
    var unused = server.peer().handle("/echo/1.0.0", remote -> Flow.of(ByteString.class));
    var proxy = keep(new UdpProxy(addressOf(Protocol.UDP)));
    meet(proxy.address());
    proxy.delay(DELAY_MS);

    PeerSubstream echo =
        Wait.value(client.peer().openIdempotent(server.peer().id(), "/echo/1.0.0"));
    String echoed =
        Wait.value(
            Source.single(ByteString.fromString("tea"))
                .via(echo.flow())
                .runWith(Sink.head(), buses.system())
                .thenApply(response -> response.utf8String() + proxy.roundTrips()));
    assertThat(echoed).isEqualTo("tea1");
  }
}
