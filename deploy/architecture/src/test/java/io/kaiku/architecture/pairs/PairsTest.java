package io.kaiku.architecture.pairs;

import static io.kaiku.architecture.pairs.Fleet.addressOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.nats.NatsGateway;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.swarm.dial.DialPlan;
import io.kaiku.swarm.dial.DialPolicy;
import io.nats.client.Nats;
import io.nats.client.Options;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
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
 * Tries each delivery mode, tables, entities and timers over each way to connect, in both
 * directions, with and without a policy, and both within a site and through border nodes. {@code
 * deploy/compat/run --full} has the cells of the last release.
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
    SERIAL_LINK,
    GATEWAY
  }

  /**
   * @param crossesBorders whether the client is in us, and border nodes separate it from eu
   */
  private record Row(Way way, boolean crossesBorders, boolean hasPolicy) {}

  /**
   * @param hub the other end of most cells, which is in eu
   * @param otherSite the other end of a replicated topic, which is not in the site of the client
   */
  private record Ends(Party hub, Party otherSite, Party client) {}

  @TestFactory
  Stream<DynamicContainer> eachCellWorksOrIsRefusedWithItsCause(@TempDir Path directory) {
    List<Row> rows = new ArrayList<>();
    for (Way way : Way.values()) {
      for (boolean hasPolicy : List.of(false, true)) {
        rows.add(new Row(way, false, hasPolicy));
        // The peers of a site must reach its border nodes without a relay, and a neighbour is one.
        if (way != Way.RELAY && way != Way.LIMITED_RELAY && way != Way.SERIAL_LINK) {
          rows.add(new Row(way, true, hasPolicy));
        }
      }
    }
    return rows.stream().map(row -> cellsOf(row, directory.resolve("row-" + rows.indexOf(row))));
  }

  private static DynamicContainer cellsOf(Row row, Path directory) {
    List<DynamicTest> cells = new ArrayList<>();
    try (var log = new CapturedLog(Level.WARN, "io.kaiku.streams.internal.peer");
        var fleet = new Fleet(directory, row.hasPolicy)) {
      Ends ends = row.crossesBorders ? acrossBorders(row.way, fleet) : withinSite(row.way, fleet);
      // The protocol of NATS has no way to ask for an entity or a timer.
      for (Mode mode : EnumSet.range(Mode.LIVE, row.way == Way.GATEWAY ? Mode.TABLE : Mode.TIMER)) {
        for (boolean isUp : List.of(true, false)) {
          var cell = new FutureTask<>(() -> check(row, mode, isUp, ends));
          cell.run();

          cells.add(DynamicTest.dynamicTest(mode.topic(isUp) + " of " + row, cell::get));
        }
      }
      assertThat(log.lines()).noneMatch(line -> line.contains("-up has keepers"));
    } catch (Exception e) {
      throw new AssertionError("the fleet of " + row + " has failed", e);
    }
    return DynamicContainer.dynamicContainer(row.toString(), cells);
  }

  private static boolean check(Row row, Mode mode, boolean isUp, Ends ends) throws Exception {
    Way way = row.way;
    String topic = mode.topic(isUp);
    Party other = mode == Mode.REPLICATED ? ends.otherSite : ends.hub;
    Party receiver = isUp ? other : ends.client;
    BlockingQueue<String> inbox = new LinkedBlockingQueue<>();
    if (way == Way.UPLINK && isUp && (mode == Mode.TABLE || mode == Mode.TIMER)) {
      assertThatThrownBy(() -> ends.client.send(mode, topic, "refused"))
          .isInstanceOf(KaikuException.TopicRefused.class)
          .hasMessageContaining("use a peer without an uplink");
      return false;
    }
    if (way == Way.UPLINK && !isUp && !mode.isCall()) {
      assertThatThrownBy(() -> receiver.receive(mode, topic, inbox::add))
          .isInstanceOf(KaikuException.TopicRefused.class)
          .hasMessageContaining("uplink");
      return false;
    }
    receiver.receive(mode, topic, inbox::add);
    Party sender = isUp ? ends.client : other;
    if (way == Way.LIMITED_RELAY && mode.isCall()) {
      assertThatThrownBy(() -> sender.send(mode, topic, "refused"))
          .hasMessageContaining("a relay that limits time and bytes");
      return false;
    }
    if (way == Way.UPLINK && row.crossesBorders && mode == Mode.REQUEST) {
      // A device is not connected to the other site, so a new offer needs a moment to arrive.
      Wait.untilAsserted(() -> sender.send(mode, topic, "probe"));
      inbox.clear();
    }
    for (String event : EVENTS) {
      sender.send(mode, topic, event);
      assertThat(inbox.poll(Fleet.TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isEqualTo(event);
    }
    return true;
  }

  private static Ends withinSite(Way way, Fleet fleet) throws Exception {
    EventBusBuilder eu = fleet.hub("eu");
    EventBus relay = null;
    if (way == Way.RELAY || way == Way.LIMITED_RELAY) {
      EventBusBuilder builder = fleet.peer("relay", "eu").listen("127.0.0.1:0");
      builder
          .peer()
          .relay(true)
          .config(way == Way.RELAY ? "kaiku.relay.serve { max-duration = 0, max-bytes = 0 }" : "");
      relay = fleet.start(builder);
      eu.peer().relays(addressOf(relay));
    }
    EventBusBuilder device = fleet.peer("client", "eu");
    if (way == Way.SERIAL_LINK) {
      fleet.lay(eu, device);
    }
    EventBus hub = fleet.start(eu);
    EventBus us = fleet.start(fleet.hub("us").seeds(addressOf(hub)));
    Fleet.declareTopics(hub);
    Party client =
        relay != null
            ? throughRelay(fleet, relay, hub, way == Way.LIMITED_RELAY)
            : way == Way.SERIAL_LINK
                ? fleet.party(fleet.start(device), false)
                : connect(way, fleet, "eu", hub);
    return new Ends(fleet.party(hub, false), fleet.party(us, false), client);
  }

  private static Ends acrossBorders(Way way, Fleet fleet) throws Exception {
    String euBorder = addressOf(fleet.border("eu"));
    String usBorder = addressOf(fleet.border("us", euBorder));
    EventBus hub = fleet.start(fleet.hub("eu").seeds(euBorder));
    EventBus us = fleet.start(fleet.hub("us").seeds(usBorder));
    Fleet.declareTopics(hub);
    Party client = connect(way, fleet, "us", us);
    Swarm swarm = hub.peer().runtime().handle().swarm();
    fleet.closing(
        () ->
            assertThat(swarm.connections(us.peer().id()))
                .isNotEmpty()
                .allMatch(connection -> SiteAddress.is(connection.remoteAddress())));
    return new Ends(fleet.party(hub, false), fleet.party(hub, false), client);
  }

  /** Connects the client to the hub of its site. */
  private static Party connect(Way way, Fleet fleet, String site, EventBus hub) throws Exception {
    if (way == Way.GATEWAY) {
      return throughGateway(fleet, hub);
    }
    EventBusBuilder client = fleet.peer("client", site);
    switch (way) {
      case UPLINK -> client.peer().uplink(addressOf(hub));
      case PROXY ->
          client
              .peer()
              .proxy(startProxy(fleet))
              .config("kaiku.swarm.dial.dns.allow-private = on")
              .seeds(addressOf(hub));
      default -> client.seeds(addressOf(hub));
    }
    return fleet.party(fleet.start(client), way == Way.UPLINK);
  }

  /** The client dials nothing but the relay and its circuits. */
  private static Party throughRelay(Fleet fleet, EventBus relay, EventBus hub, boolean isLimited)
      throws IOException {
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
    EventBusBuilder builder = fleet.peer("client", "eu");
    builder
        .peer()
        .dialPolicy(onlyTheRelay)
        .config("kaiku.reach.hole-punching.enabled = off")
        .seeds(addressOf(relay) + "/p2p-circuit/p2p/" + hub.peer().id());
    EventBus client = fleet.start(builder);
    Swarm swarm = client.peer().runtime().handle().swarm();
    Wait.until(
        "the client is connected through the relay", () -> swarm.peer(hub.peer().id()).isPresent());
    fleet.closing(
        () ->
            assertThat(swarm.connections(hub.peer().id()))
                .allMatch(connection -> connection.relayed() && connection.limited() == isLimited));
    return fleet.party(client, false);
  }

  private static Party throughGateway(Fleet fleet, EventBus hub) throws Exception {
    NatsGateway gateway =
        fleet.closing(
            NatsGateway.builder(hub)
                .listen("0")
                .requests("request-down")
                .tokens(token -> Optional.of(fleet.hasPolicy ? "client" : ""))
                .start());
    return new NatsParty(
        fleet.closing(
            Nats.connect(
                Options.builder()
                    .server(gateway.urls().getFirst().toString())
                    .token("token".toCharArray())
                    .connectionTimeout(Fleet.TIMEOUT)
                    .build())));
  }

  private static String startProxy(Fleet fleet) throws IOException {
    int port = FreePorts.next();
    Process proxy =
        new ProcessBuilder("microsocks", "-i", "127.0.0.1", "-p", "" + port)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    fleet.closing(proxy::destroy);
    return "socks5://127.0.0.1:" + port;
  }
}
