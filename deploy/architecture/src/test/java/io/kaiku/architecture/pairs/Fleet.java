package io.kaiku.architecture.pairs;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.net.ByteLink;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.internal.spi.KeeperGroups;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** The sites eu and us, each with a hub that keeps topics and serves uplinks. */
final class Fleet implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofMinutes(1);

  private static final String LINE = "cable:921600";

  /** Each service has only the rights that its cells need. */
  private static final String POLICY =
      """
      hub     may keep, manage, publish, subscribe, call, serve *
      hub     may consume * as *
      hub     may act-for client
      client  may publish live-up, group-up, durable-up, replicated-up
      client  may publish table-up, timer-up, timer-down
      client  may consume timer-down
      client  may subscribe live-down, table-down
      client  may consume group-down, durable-down, replicated-down as workers
      client  may call request-up, entity-up
      client  may serve request-down, entity-down
      relay   may subscribe nothing
      border  may serve kaiku.border
      """;

  private final TestBuses buses = new TestBuses();
  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private final TestServices services;
  private final Path directory;
  private final String policy;
  final boolean hasPolicy;

  Fleet(Path directory, boolean hasPolicy) throws IOException, MalformedException {
    this.directory = directory;
    this.hasPolicy = hasPolicy;
    this.services = new TestServices(buses, directory);
    this.policy = services.policySetting(POLICY);
  }

  EventBusBuilder hub(String site) throws IOException {
    EventBusBuilder hub =
        peer("hub", site).listen("127.0.0.1:0").dataFolder(directory.resolve("data-" + site));
    hub.peer().uplinkRelay(true).config("kaiku.durable.catalogue { enabled = on, managers = all }");
    if (site.equals("eu")) {
      hub.peer().keepOrdered("durable-up", "durable-down");
    }
    return hub;
  }

  /** Starts the border node of a site. */
  EventBus border(String site, String... seeds) throws IOException {
    String address = "/ip4/127.0.0.1/tcp/" + FreePorts.next();
    return start(
        peer("border", site)
            .listen(address)
            .seeds(seeds)
            .config("kaiku.border { enabled = on, allow-open-network = on }")
            .config("kaiku.node.announce = [\"" + address + "\"]"));
  }

  /** Returns a peer that does not listen, so that a hub cannot dial it in another way. */
  EventBusBuilder peer(String service, String site) throws IOException {
    String trust = hasPolicy ? services.settingsOf(service) + policy : "";
    // The first publish to a topic waits this long for a site that has no subscriber.
    return EventBus.builder()
        .listen()
        .dataCentre(site)
        .config("kaiku {" + trust + "gossipsub.publish.min-ack-timeout = 3s }");
  }

  /**
   * Creates the replicated topics and the tables. The other durable ones are in the settings of the
   * hub of eu.
   */
  static void declareTopics(EventBus eu) {
    Wait.until("both hubs are known", () -> new KeeperGroups(eu.peer()).status("").size() == 2);
    for (boolean isUp : new boolean[] {true, false}) {
      Wait.value(
          eu.catalogue()
              .declare(TopicDefinition.of(Mode.REPLICATED.topic(isUp)).withSites("eu", "us")));
      for (Mode mode : List.of(Mode.TABLE, Mode.TIMER)) {
        Wait.value(eu.catalogue().declare(TopicDefinition.table(mode.topic(isUp))));
      }
    }
  }

  Party party(EventBus bus, boolean isDevice) {
    return new BusParty(bus, isDevice, buses.system());
  }

  /** Joins a device to its neighbour by a line, which is a pair of sockets. */
  void lay(EventBusBuilder neighbour, EventBusBuilder device) throws IOException {
    var cable = closing(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
    neighbour.peer().link("cable", () -> endOf(cable.accept())).devices(LINE);
    device
        .peer()
        .link("cable", () -> endOf(new Socket(cable.getInetAddress(), cable.getLocalPort())))
        .neighbour(LINE);
  }

  private static ByteLink.Streams endOf(Socket socket) throws IOException {
    socket.setTcpNoDelay(true);
    return new ByteLink.Streams(socket.getInputStream(), socket.getOutputStream());
  }

  EventBus start(EventBusBuilder builder) {
    return closing(buses.start(builder));
  }

  <T extends AutoCloseable> T closing(T resource) {
    resources.push(resource);
    return resource;
  }

  static String addressOf(EventBus bus) {
    return bus.peer().addresses().getFirst().withPeerId(bus.peer().id()).toString();
  }

  @Override
  public void close() {
    try (buses) {
      for (AutoCloseable resource : resources) {
        resource.close();
      }
    } catch (Exception e) {
      throw new IllegalStateException("a part of the fleet has not closed", e);
    }
  }
}
