package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.SiteSteps.BORDER;
import static io.kaiku.streams.bus.SiteSteps.addressOf;
import static io.kaiku.streams.bus.SiteSteps.awaitCall;
import static io.kaiku.streams.bus.SiteSteps.awaitLinks;
import static io.kaiku.streams.bus.SiteSteps.awaitPath;
import static io.kaiku.streams.bus.SiteSteps.call;
import static io.kaiku.streams.bus.SiteSteps.echoWhile;
import static io.kaiku.streams.bus.SiteSteps.serve;
import static io.kaiku.streams.bus.SiteSteps.statusOf;
import static io.kaiku.streams.bus.SiteSteps.swarmOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.CircuitStatus;
import io.kaiku.border.core.Hop;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.LoadBalancer;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import io.kaiku.swarm.dial.DialPolicy;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests sites that are connected by border nodes, over TCP on the loopback interface. */
class BorderNodesTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  private final Map<PeerId, String> sites = new ConcurrentHashMap<>();

  /** Each dial of a peer by its ID, with the addresses that the dialer was given. */
  private final Queue<DialRecord> dials = new ConcurrentLinkedQueue<>();

  private record DialRecord(String fromSite, PeerId to, List<Multiaddr> addresses) {}

  @Test
  void servicesOfTwoSitesUseEachOtherAndNeverDialEachOthersAddresses() {
    EventBus euBorder = start("eu", BORDER);
    EventBus usBorder = start("us", BORDER, euBorder);
    EventBus eu = start("eu", "", euBorder);
    EventBus us = start("us", "", usBorder);
    // Its seed is no border node, and it has no label.
    EventBus tool = start("", "", us);
    Queue<String> events = new ConcurrentLinkedQueue<>();
    var unusedConsumer =
        eu.topic("news", Codec.utf8()).subscribe(event -> events.add(event.value()));
    serve(eu);

    awaitCall(us);
    awaitCall(tool);
    Wait.until("us knows the subscriber", () -> !us.peer().topic("news").peers().peers().isEmpty());
    Wait.value(us.topic("news", Codec.utf8()).publish("hello"));
    Wait.until("the event has crossed", () -> events.contains("hello"));

    assertThat(swarmOf(us).connections(eu.peer().id()))
        .extracting(Connection::remoteAddress)
        .containsOnly(SiteAddress.of("eu"));
    assertThat(statusOf(tool).site()).isEqualTo("us");
    assertThat(statusOf(eu).paths()).containsExactly(new BorderStatus.SitePath("us", List.of()));
    assertThat(eu.peer().addresses()).noneMatch(SiteAddress::is);
    assertThat(eu.peer().reach().punches()).isEmpty();
    assertThat(dials)
        .filteredOn(dial -> sites.get(dial.to).equals("eu") != dial.fromSite.equals("eu"))
        .isNotEmpty()
        .allSatisfy(dial -> assertThat(dial.addresses).allMatch(SiteAddress::is));
  }

  @Test
  void connectionsCallsAndSubstreamsSurviveTheReplacementOfEveryBorderNode() {
    EventBus eu1 = start("eu", BORDER);
    List<EventBus> borders = new ArrayList<>(List.of(eu1, start("eu", BORDER, eu1)));
    borders.add(start("us", BORDER, eu1));
    borders.add(start("us", BORDER, eu1));
    EventBus eu = start("eu", "", eu1);
    EventBus us = start("us", "", borders.get(2));
    serve(eu);
    awaitCall(us);
    Connection connection = swarmOf(us).connections(eu.peer().id()).getFirst();
    var isRunning = new AtomicBoolean(true);
    var calls = new AtomicInteger();
    CompletionStage<Long> echoed = echoWhile(us, eu, isRunning, 1 << 20, BUSES);
    var caller =
        CompletableFuture.runAsync(
            () -> {
              while (isRunning.get()) {
                assertThat(call(us, "x")).isEqualTo("x!");
                calls.incrementAndGet();
              }
            },
            Thread::startVirtualThread);

    for (int i = 0; i < borders.size(); i++) {
      EventBus service = i < 2 ? eu : us;
      awaitLinks(service, 2);
      EventBus old = borders.get(i);
      // Closing its connections first leaves it no time to pass on what it holds.
      Swarm swarm = swarmOf(old);
      swarm
          .peers()
          .forEach(peer -> swarm.disconnect(peer.peer(), new Reason(ErrorCode.NO_ERROR, "")));
      Wait.value(old.stop());
      awaitLinks(service, 1);
      int before = calls.get();
      Wait.until("calls continue", () -> calls.get() > before + 10 || caller.isDone());
      borders.set(i, start(i < 2 ? "eu" : "us", BORDER, borders.get(i ^ 1)));
    }

    isRunning.set(false);
    Wait.value(caller);
    assertThat(Wait.value(echoed)).isPositive();
    assertThat(connection.isClosed()).isFalse();
  }

  @Test
  void aSiteIsReachedAgainAfterAllItsBorderNodesWereRecreatedWithNewKeysAndAddresses() {
    EventBus euBorder = start("eu", BORDER);
    EventBus usBorder = start("us", BORDER, euBorder);
    EventBus eu = start("eu", "", euBorder);
    EventBus us = start("us", "", usBorder);
    serve(us);
    awaitCall(eu);
    Connection connection = swarmOf(eu).connections(us.peer().id()).getFirst();

    Wait.value(usBorder.stop());
    connection.close(ErrorCode.NO_ERROR, "the outage has outlasted the circuit");
    Wait.until("eu has lost us", () -> statusOf(eu).paths().isEmpty());
    us.peer().seeds(addressOf(start("us", BORDER, euBorder)).toString());

    awaitCall(eu);
    assertThat(swarmOf(eu).connections(us.peer().id()))
        .extracting(Connection::remoteAddress)
        .containsOnly(SiteAddress.of("us"));
  }

  @Test
  void aStoppingServiceDoesNotWaitForCircuitsWithoutAPath() {
    String patient =
        """
        kaiku.border.link-timeout = 60s
        kaiku.netty.timeouts.keep-alive = 5m
        kaiku.node.shutdown { flush-timeout = 2m, timeout = 5m }
        """;
    EventBus euBorder = start("eu", BORDER);
    EventBus eu = start("eu", patient, euBorder);
    EventBus us = start("us", "", start("us", BORDER, euBorder));
    var unused = eu.topic("news", Codec.utf8()).subscribe(event -> {});
    Wait.value(us.topic("news", Codec.utf8()).ready());
    Wait.value(euBorder.stop());
    Connection circuit = swarmOf(eu).connections(us.peer().id()).getFirst();

    Wait.value(eu.stop());

    assertThat(circuit.isClosed()).isTrue();
  }

  @Test
  void theBorderNodesOfASiteMayShareTheAddressOfALoadBalancer() throws IOException {
    try (var balancer = new LoadBalancer()) {
      String shared = "/ip4/" + balancer.address().replace(":", "/tcp/");
      String settings = BORDER + "kaiku.node.announce = [\"" + shared + "\"]";
      EventBus first = start("eu", settings);
      EventBus second = start("eu", settings, first);
      EventBus eu = start("eu", "", first);
      serve(eu);
      balancer.routeTo(addressOf(first));
      EventBus usBorder = start("us", BORDER);
      usBorder.peer().seeds(balancer.address());
      EventBus us = start("us", "", usBorder);
      awaitCall(us);
      awaitLinks(eu, 2);
      Wait.until("a dial of the second has reached the first", () -> balancer.accepted.get() > 1);

      balancer.routeTo(addressOf(second));
      awaitLinks(usBorder, 2);
      Wait.value(first.stop());

      assertThat(call(us, "second")).isEqualTo("second!");
    }
  }

  @Test
  void circuitsCrossAThirdSiteWhileALinkIsCutAndThenReturn() {
    EventBus hub = start("ap", BORDER);
    EventBus euBorder = start("eu", BORDER, hub);
    EventBus usBorder = start("us", BORDER, hub);
    EventBus eu = start("eu", "", euBorder);
    EventBus us = start("us", "", usBorder);
    serve(eu);
    awaitPath(us, "eu");
    awaitCall(us);
    Connection connection = swarmOf(us).connections(eu.peer().id()).getFirst();

    swarmOf(usBorder).gate(gater -> gater.deny(euBorder.peer().id()));
    awaitPath(us, "eu", "ap");
    assertThat(call(us, "detour")).isEqualTo("detour!");
    assertThat(statusOf(hub).circuits()).isPositive();

    swarmOf(usBorder).gate(gater -> gater.undeny(euBorder.peer().id()));
    awaitPath(us, "eu");
    Wait.until("no circuit crosses the third site", () -> statusOf(hub).circuits() == 0);
    assertThat(call(us, "back")).isEqualTo("back!");
    assertThat(connection.isClosed()).isFalse();
  }

  @Test
  void aCircuitEndsWhenItsPeerHasLeftAllBorderNodes() {
    EventBus euBorder = start("eu", BORDER);
    EventBus usBorder = start("us", BORDER, euBorder);
    EventBus eu = start("eu", "", euBorder);
    EventBus us = start("us", "", usBorder);
    serve(eu);
    awaitCall(us);
    Connection connection = swarmOf(us).connections(eu.peer().id()).getFirst();

    swarmOf(euBorder).gate(gater -> gater.deny(eu.peer().id()));

    Wait.value(connection.closed());
    // The two services may have dialed each other at the same time.
    Wait.until("no connection is left", () -> swarmOf(us).connections(eu.peer().id()).isEmpty());
    assertThatThrownBy(
            () -> Wait.value(swarmOf(us).dial(SiteAddress.of("eu").withPeerId(eu.peer().id()))))
        .hasMessageContaining("not connected to the border nodes of its site");
  }

  @Test
  void borderNodesThatJoinAFlatNetworkFindEachOtherAndInterruptNothing() {
    EventBus eu = start("eu", "");
    EventBus us = start("us", "", eu);
    serve(eu);
    awaitCall(us);
    Connection connection = swarmOf(us).connections(eu.peer().id()).getFirst();

    start("eu", BORDER + "kaiku.peers.enabled = off", eu);
    start("us", BORDER + "kaiku.peers.enabled = off", us);

    awaitPath(us, "eu");
    assertThat(swarmOf(us).connections(eu.peer().id())).first().isSameAs(connection);
    awaitCall(start("us", "", us));
  }

  @Test
  void aPeerThatDoesNotKnowBorderNodesUsesOneAsAnOrdinaryRelay() {
    EventBus border = start("eu", BORDER);
    EventBus eu = start("eu", "", border);
    awaitLinks(eu, 1);
    EventBus other = start("us", "kaiku { border.use = off, peers.enabled = off }");
    Multiaddr circuit =
        addressOf(border).encapsulate(Multiaddr.of("/p2p-circuit")).withPeerId(eu.peer().id());

    Wait.until("the border node has eu", () -> swarmOf(border).peer(eu.peer().id()).isPresent());

    assertThat(Wait.value(swarmOf(other).dial(circuit)).limited()).isFalse();
  }

  @Test
  void aBorderNodeRefusesWhatItMayNotForward() {
    EventBus border = start("eu", BORDER + "kaiku.border.max-circuits-per-peer = 1");
    EventBus one = start("eu", "", border);
    EventBus two = start("eu", "", border);
    awaitLinks(one, 1);
    awaitLinks(two, 1);
    Wait.until("both are registered", () -> swarmOf(border).peers().size() == 2);

    assertThat(request(one, border, two, border, one)).isEqualTo(CircuitStatus.MALFORMED);
    assertThat(request(one, two, one, two)).isEqualTo(CircuitStatus.DENIED);
    assertThat(request(one, border, two, one, border)).isEqualTo(CircuitStatus.DENIED);
    assertThatThrownBy(() -> request(one, border, one, border, two, border))
        .hasMessageContaining("PROTOCOL_VIOLATION");
    assertThat(request(one, border, one, border, two)).isEqualTo(CircuitStatus.OK);
    assertThat(request(one, border, one, border, two)).isEqualTo(CircuitStatus.LIMIT_EXCEEDED);
  }

  @Test
  void onlyTheLiteralRightMakesABorderNode(@TempDir Path directory) throws Exception {
    try (var buses = new TestBuses()) {
      var network = new TestServices(buses, directory);
      EventBus admin = network.start("admin", "");
      TestServices.apply(admin, "edge may serve kaiku.border");
      EventBus edge = network.start("edge", "border.enabled = on", admin);
      awaitLinks(admin, 1);

      for (String policy :
          List.of(
              "edge may serve *",
              "edge may serve kaiku.*",
              "edge may call kaiku.border\nmode audit",
              "other may serve kaiku.border\nedge may act-for other")) {
        TestServices.apply(admin, policy, edge);
        Wait.until(policy, () -> !statusOf(edge).isBorder() && statusOf(admin).links().isEmpty());
        TestServices.apply(admin, "edge may serve kaiku.border", edge);
        awaitLinks(admin, 1);
      }
    }
  }

  @Test
  void settingsThatCannotWorkAreRefused() {
    Map.of(
            TestBuses.OPEN + "kaiku.border.enabled = on",
            "kaiku.border.allow-open-network",
            BORDER + "kaiku.border.use = off",
            "kaiku.border.use",
            BORDER + "kaiku.border.max-circuits = 0",
            "kaiku.border.max-circuits",
            "kaiku.border.link-timeout = 10ms",
            "kaiku.border.link-timeout")
        .forEach(
            (settings, message) ->
                assertThatThrownBy(() -> start("eu", settings))
                    .isInstanceOf(KaikuException.Misconfigured.class)
                    .hasMessageContaining(message));
    assertThatThrownBy(() -> start("", BORDER)).hasMessageContaining("label of its site");
  }

  private EventBus start(String site, String settings, EventBus... seeds) {
    EventBusBuilder builder =
        EventBus.builder().dataCentre(site).listen("127.0.0.1:0").config(settings);
    builder.seeds(
        List.of(seeds).stream().map(seed -> addressOf(seed).toString()).toArray(String[]::new));
    builder
        .peer()
        .dialPolicy(
            new DialPolicy() {
              @Override
              public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
                dials.add(new DialRecord(site, peer, known));
                return known;
              }
            });
    EventBus bus = BUSES.start(builder);
    sites.put(bus.peer().id(), site);
    if (seeds.length > 0) {
      Wait.value(bus.peer().seeded());
    }
    return bus;
  }

  /** Sends a request for a circuit along some hops, and returns the response. */
  private static CircuitStatus request(EventBus from, EventBus to, EventBus... hops) {
    Wait.value(from.peer().connect(addressOf(to)));
    var stream =
        new FramedStream(
            Wait.value(swarmOf(from).open(to.peer().id(), List.of(CircuitPath.PROTOCOL))),
            CircuitPath.MAX_BYTES);
    Bytes request =
        new CircuitPath(List.of(hops).stream().map(bus -> new Hop(bus.peer().id(), "eu")).toList())
            .encode();
    stream.write(request);
    return Wait.value(stream.read(CircuitStatus::decode));
  }
}
