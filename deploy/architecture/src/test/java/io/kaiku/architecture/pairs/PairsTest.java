package io.kaiku.architecture.pairs;

import static io.kaiku.architecture.pairs.Network.addressOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.nats.NatsGateway;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.internal.spi.PeerAccess;
import io.kaiku.swarm.dial.DialPlan;
import io.kaiku.swarm.dial.DialPolicy;
import io.nats.client.Nats;
import io.nats.client.Options;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tries each delivery mode over each way to connect, in both directions, with and without a policy.
 * {@code deploy/compat/run --full} has the cells of release 1.0, and {@code JetStreamTest} the
 * gateway's refusal of a topic in publisher order.
 */
@Tag("long")
class PairsTest {
  private static final List<String> EVENTS = List.of("first", "second", "third");

  private enum Way {
    DIRECT,
    RELAY,
    LIMITED_RELAY,
    PROXY,
    UPLINK,
    GATEWAY
  }

  private record Ends(Party hub, Party client) {}

  @TestFactory
  Stream<DynamicContainer> eachCellWorksOrIsRefusedWithItsCause(@TempDir Path directory) {
    return Stream.of(Way.values())
        .flatMap(
            way ->
                Stream.of(false, true)
                    .map(
                        hasPolicy ->
                            rowOf(
                                way,
                                new Network(directory.resolve(way + "-" + hasPolicy), hasPolicy))));
  }

  private static DynamicContainer rowOf(Way way, Network network) {
    List<DynamicTest> cells = new ArrayList<>();
    try (network) {
      Ends ends = connect(way, network);
      for (Mode mode : Mode.values()) {
        for (boolean isUp : List.of(true, false)) {
          var cell = new FutureTask<>(() -> check(way, mode, isUp, ends));
          cell.run();
          cells.add(DynamicTest.dynamicTest(mode.topic(isUp), cell::get));
        }
      }
    } catch (Exception e) {
      throw new AssertionError("the network of " + way + " has failed", e);
    }
    return DynamicContainer.dynamicContainer(
        way + (network.hasPolicy ? " with a policy" : ""), cells);
  }

  private static boolean check(Way way, Mode mode, boolean isUp, Ends ends) throws Exception {
    String topic = mode.topic(isUp);
    Party receiver = isUp ? ends.hub : ends.client;
    BlockingQueue<String> inbox = new LinkedBlockingQueue<>();
    if (way == Way.UPLINK && !isUp && mode != Mode.REQUEST) {
      assertThatThrownBy(() -> receiver.receive(mode, topic, inbox::add))
          .isInstanceOf(KaikuException.TopicRefused.class)
          .hasMessageContaining("uplink");
      return false;
    }
    receiver.receive(mode, topic, inbox::add);
    Party sender = isUp ? ends.client : ends.hub;
    if (way == Way.LIMITED_RELAY && mode == Mode.REQUEST) {
      assertThatThrownBy(() -> sender.send(mode, topic, "refused"))
          .hasMessageContaining("a relay that limits time and bytes");
      return false;
    }
    for (String event : EVENTS) {
      sender.send(mode, topic, event);
      assertThat(inbox.poll(Network.TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isEqualTo(event);
    }
    return true;
  }

  private static Ends connect(Way way, Network network) throws Exception {
    if (way == Way.RELAY || way == Way.LIMITED_RELAY) {
      return throughRelay(network, way == Way.LIMITED_RELAY);
    }
    EventBus hub = network.start(network.hub());
    PeerBuilder client = network.peer("client");
    return new Ends(
        new BusParty(hub, false),
        switch (way) {
          case GATEWAY -> throughGateway(network, hub);
          case UPLINK -> new BusParty(network.start(client.uplink(addressOf(hub))), true);
          case PROXY ->
              new BusParty(
                  network.start(client.proxy(startProxy(network)).seeds(addressOf(hub))), false);
          default -> new BusParty(network.start(client.seeds(addressOf(hub))), false);
        });
  }

  /** The client dials nothing but the relay and its circuits. */
  private static Ends throughRelay(Network network, boolean isLimited) throws Exception {
    EventBus relay =
        network.start(
            network
                .peer("relay")
                .listen("127.0.0.1:0")
                .relay(true)
                .config(isLimited ? "" : "relay.serve { max-duration = 0, max-bytes = 0 }"));
    EventBus hub = network.start(network.hub().relays(addressOf(relay)));
    String circuit = addressOf(relay) + "/p2p-circuit/p2p/" + hub.peer().id();
    OptionalInt port = relay.peer().addresses().getFirst().port(Protocol.TCP);
    var onlyTheRelay =
        new DialPolicy() {
          @Override
          public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
            return DialPolicy.super.rank(candidates).stream()
                .filter(step -> step.address().port(Protocol.TCP).equals(port))
                .toList();
          }
        };
    EventBus client =
        network.start(
            network
                .peer("client")
                .dialPolicy(onlyTheRelay)
                .config("reach.hole-punching.enabled = off")
                .seeds(circuit));
    Swarm swarm = PeerAccess.handleOf(client.peer()).swarm();
    Wait.until(
        "the client is connected through the relay", () -> swarm.peer(hub.peer().id()).isPresent());
    network.closing(
        () ->
            assertThat(swarm.connections(hub.peer().id()))
                .allMatch(connection -> connection.relayed() && connection.limited() == isLimited));
    return new Ends(new BusParty(hub, false), new BusParty(client, false));
  }

  private static Party throughGateway(Network network, EventBus hub) throws Exception {
    NatsGateway gateway =
        network.closing(
            NatsGateway.builder(hub)
                .listen("0")
                .requests("request-down")
                .tokens(token -> Optional.of(network.hasPolicy ? "client" : ""))
                .start());
    return new NatsParty(
        network.closing(
            Nats.connect(
                Options.builder()
                    .server(gateway.urls().getFirst().toString())
                    .token("token".toCharArray())
                    .connectionTimeout(Network.TIMEOUT)
                    .build())));
  }

  private static String startProxy(Network network) throws IOException {
    int port;
    try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    Process proxy =
        new ProcessBuilder("microsocks", "-i", "127.0.0.1", "-p", "" + port)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    network.closing(proxy::destroy);
    return "socks5://127.0.0.1:" + port;
  }
}
