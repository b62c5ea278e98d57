package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.SiteSteps.BORDER;
import static io.kaiku.streams.bus.SiteSteps.addressOf;
import static io.kaiku.streams.bus.SiteSteps.awaitCall;
import static io.kaiku.streams.bus.SiteSteps.call;
import static io.kaiku.streams.bus.SiteSteps.echoWhile;
import static io.kaiku.streams.bus.SiteSteps.serve;
import static io.kaiku.streams.bus.SiteSteps.statusOf;
import static io.kaiku.streams.bus.SiteSteps.swarmOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Connection;
import io.kaiku.streams.bus.FaultyLink.Fault;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the dedicated paths of busy circuits, over sockets on the loopback interface. */
class DedicatedPathsTest {
  private static final String TCP = "/ip4/127.0.0.1/tcp/0";
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";
  private static final long PROOF_BYTES = 1 << 20;

  /** Keeps a circuit busy, and leaves the processors to the tests that run beside this one. */
  private static final int BUSY_BYTES_PER_SECOND = 1 << 20;

  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @AutoClose private final FaultyLink link = new FaultyLink();
  private final AtomicBoolean isRunning = new AtomicBoolean(true);
  private EventBus euBorder;
  private EventBus usBorder;
  private EventBus eu;
  private EventBus us;
  private Connection connection;
  private CompletionStage<Long> echoed;

  DedicatedPathsTest() throws IOException {}

  @Test
  void aBusyCircuitMovesToSocketsOfItsOwnWhichEndWithIt() {
    startSites("", "");
    assertThat(connection.facts().security()).isEqualTo("/tls/1.0.0");
    assertThat(paths()).containsOnly(0);

    echoed = echoWhile(us, eu, isRunning, 100 << 20, BUSES);
    awaitDedicatedTraffic();

    assertThat(paths()).allMatch(count -> count >= 1);
    assertIntact();
    Wait.value(us.stop());
    Wait.until(
        "no path is left",
        () ->
            statusOf(euBorder).dedicatedPaths()
                    + statusOf(usBorder).dedicatedPaths()
                    + statusOf(eu).dedicatedPaths()
                == 0);
  }

  @ParameterizedTest
  @EnumSource(names = {"CLOSE", "DISCARD"})
  void aCircuitReturnsToTheSharedLinkWhenItsSocketFails(Fault fault) {
    startSites("", "");
    flood();
    awaitDedicatedTraffic();

    link.fault = fault;

    Wait.until("the path has ended", () -> statusOf(eu).dedicatedPaths() == 0);
    assertIntact();
  }

  @Test
  void aCircuitSurvivesASocketThatFallsSilentDuringTheMove() {
    link.fault = Fault.DISCARD_LATER;
    startSites("", "");
    flood();

    Wait.until("the move has been lost", () -> link.discarded.get() > 0);

    assertIntact();
  }

  @Test
  void aCircuitStaysOnTheSharedLinkUntilSocketsCanBeOpened() {
    link.fault = Fault.CLOSE;
    startSites("", "");
    flood();
    Wait.until("a socket has been refused", () -> link.dedicatedSockets.get() > 0);
    assertThat(call(us, "shared")).isEqualTo("shared!");

    link.fault = Fault.NONE;

    awaitDedicatedTraffic();
    assertIntact();
  }

  @Test
  void alteredBytesEndTheConnectionAndAreNeverDelivered() {
    startSites("", "");
    flood();
    awaitDedicatedTraffic();

    link.fault = Fault.ALTER;

    assertThatThrownBy(() -> Wait.value(echoed)).hasMessageNotContaining("expected");
    Wait.value(connection.closed());
    awaitCall(us);
  }

  @Test
  void aTokenIsValidOnce() throws IOException {
    startSites("", "");
    flood();
    awaitDedicatedTraffic();
    byte[] used = link.greeting;
    int sockets = link.dedicatedSockets.get();
    link.fault = Fault.DISCARD;
    Wait.until("another token is expected", () -> link.dedicatedSockets.get() > sockets);

    int port = addressOf(euBorder).port(Protocol.TCP).orElseThrow();
    try (var replay = new Socket(InetAddress.getLoopbackAddress(), port)) {
      replay.getOutputStream().write(used);
      replay.shutdownOutput();

      assertThat(replay.getInputStream().readAllBytes()).asString().doesNotContain("/kaiku/socket");
    }
    assertIntact();
  }

  @Test
  void aPathEndsWhenABorderNodeNoLongerAdmitsItsService() {
    startSites("", "");
    flood();
    awaitDedicatedTraffic();

    swarmOf(usBorder).gate(gater -> gater.deny(us.peer().id()));

    assertThatThrownBy(() -> Wait.value(echoed)).hasMessageNotContaining("expected");
    Wait.until("no path is left", () -> paths().stream().allMatch(count -> count == 0));
  }

  @Test
  void aBorderNodeWithARateCarriesADedicatedPathUnderItsLease() {
    startSites("kaiku.traffic.relayed.rate = 20 MB", "");
    flood();

    awaitDedicatedTraffic();
    assertIntact();
  }

  @Test
  @ResourceLock(CapturedLog.LOCK)
  void aBorderNodeAtItsLimitLeavesTheCircuitOnTheSharedLink() {
    startSites("kaiku.border.max-dedicated-paths = 0", "");
    try (var log = new CapturedLog()) {
      flood();
      log.awaitLine("stays on the shared links");
    }

    assertThat(link.dedicatedSockets).hasValue(0);
    assertIntact();
  }

  @Test
  void aServiceWithOnlyNoiseConnectsAndGetsADedicatedPath() {
    startSites("", "kaiku.netty.security = [noise]");
    flood();

    awaitDedicatedTraffic();
    assertIntact();
  }

  @Test
  void servicesThatReachTheirBorderNodesOverQuicDialThemOverTcp() {
    euBorder = start("eu", BORDER, List.of(QUIC, TCP));
    String seed = quicAddressOf(euBorder);
    usBorder = start("us", BORDER, List.of(QUIC, TCP), seed);
    eu = start("eu", "", List.of(QUIC), seed);
    us = start("us", "", List.of(QUIC), quicAddressOf(usBorder));
    connect();
    assertThat(swarmOf(us).connections(usBorder.peer().id()).getFirst().facts().transport())
        .isEqualTo("quic");

    flood();

    awaitSharedPathsLeft();
    assertIntact();
  }

  @Test
  void theSocketsOfAPrivateNetworkUseItsKey(@TempDir Path directory) throws IOException {
    Path key =
        Files.writeString(
            directory.resolve("key"), "/key/swarm/psk/1.0.0/\n/base16/\n" + "ab".repeat(32));
    String settings = "kaiku.node.network-key-file = \"" + key + "\"\n";
    startSites(settings, settings, settings);
    flood();

    awaitSharedPathsLeft();

    assertThat(link.dedicatedSockets).as("sockets that can be recognised").hasValue(0);
    assertIntact();
  }

  private void startSites(String ofEuBorder, String ofEu) {
    startSites(ofEuBorder, ofEu, "");
  }

  private void startSites(String ofEuBorder, String ofEu, String ofUs) {
    String announce = "kaiku.node.announce = [\"" + link.address() + "\"]\n";
    euBorder = start("eu", BORDER + announce + ofEuBorder, List.of(TCP));
    link.routeTo(addressOf(euBorder));
    usBorder = start("us", BORDER + ofUs, List.of(TCP), link.address());
    eu = start("eu", ofEu, List.of(TCP), addressOf(euBorder).toString());
    us = start("us", ofUs, List.of(TCP), addressOf(usBorder).toString());
    connect();
  }

  private void connect() {
    serve(eu);
    awaitCall(us);
    connection = swarmOf(us).connections(eu.peer().id()).getFirst();
  }

  private void flood() {
    echoed = echoWhile(us, eu, isRunning, BUSY_BYTES_PER_SECOND, BUSES);
  }

  private void awaitDedicatedTraffic() {
    Wait.until("the sockets carry the traffic", () -> link.dedicatedBytes.get() > PROOF_BYTES);
  }

  /** Waits until the circuit carries much more than its service's links. */
  private void awaitSharedPathsLeft() {
    Wait.until(
        "the circuit has left the links",
        () ->
            connection.stats().bytesOut()
                > PROOF_BYTES
                    + swarmOf(us).connections(usBorder.peer().id()).stream()
                        .mapToLong(each -> each.stats().bytesOut())
                        .sum());
  }

  private void assertIntact() {
    assertThat(call(us, "still")).isEqualTo("still!");
    isRunning.set(false);
    assertThat(Wait.value(echoed)).isPositive();
    assertThat(connection.isClosed()).isFalse();
  }

  private List<Integer> paths() {
    return List.of(eu, euBorder, usBorder, us).stream()
        .map(bus -> statusOf(bus).dedicatedPaths())
        .toList();
  }

  private static String quicAddressOf(EventBus bus) {
    return bus.peer().runtime().handle().self().listenAddresses().stream()
        .filter(at -> at.has(Protocol.QUIC_V1))
        .findFirst()
        .orElseThrow()
        .withPeerId(bus.peer().id())
        .toString();
  }

  private static EventBus start(
      String site, String settings, List<String> listen, String... seeds) {
    return BUSES.start(
        EventBus.builder()
            .dataCentre(site)
            .listen(listen.toArray(String[]::new))
            .config(settings)
            .seeds(seeds));
  }
}
