package io.kaiku.streams.testing;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.observe.BusObserver;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * The buses of a test or a test class, which share an actor system and stop together. As a
 * registered extension, it stops them after each test.
 */
public final class TestBuses implements AutoCloseable, AfterEachCallback {
  /**
   * Makes a publisher wait for acknowledgements, so that {@code received()} names every responsive
   * peer however slow the machine is.
   */
  public static final String ACKNOWLEDGEMENTS = "kaiku.gossipsub.publish.min-ack-timeout = 30s\n";

  /** Admits every peer, and enforces no rights. */
  public static final String OPEN = "kaiku.node.access = open\n";

  /** Lets a peer of the default network delete, reset and change. */
  public static final String ADMIN = "kaiku.trust.home-service = admin\n";

  /** A busy machine must not cut a test's shutdown task short. */
  private static final String PATIENT_PHASES =
      "pekko.coordinated-shutdown { default-phase-timeout = 1m, phases.cluster-shutdown.timeout ="
          + " 1m }";

  private final ActorSystem<Void> system =
      ActorSystem.create(
          Behaviors.empty(),
          "buses",
          ConfigFactory.parseString(PATIENT_PHASES).withFallback(ConfigFactory.load()));
  private final List<EventBus> started = new CopyOnWriteArrayList<>();

  public ActorSystem<Void> system() {
    return system;
  }

  /** Starts a bus on the in-memory transport that is connected to some others. */
  public EventBus start(String dataCentre, String hocon, EventBus... neighbours) {
    return inMemory(EventBus.builder().dataCentre(dataCentre).config(hocon), neighbours);
  }

  /** Starts a bus with an observer. */
  public EventBus start(
      String dataCentre, String hocon, BusObserver observer, EventBus... neighbours) {
    return inMemory(
        EventBus.builder().dataCentre(dataCentre).config(hocon).observer(observer), neighbours);
  }

  private EventBus inMemory(EventBusBuilder builder, EventBus... neighbours) {
    EventBus bus = start(builder.listen("/memory/0"));
    for (EventBus neighbour : neighbours) {
      Wait.value(bus.peer().connect(neighbour.peer().addresses().getFirst()));
    }
    return bus;
  }

  /** Starts a bus of the network "test" that listens on TCP. */
  public EventBus onLoopback(String dataCentre, String hocon, String... seeds) {
    return start(
        EventBus.builder()
            .network("test")
            .dataCentre(dataCentre)
            .listen("127.0.0.1:0")
            .seeds(seeds)
            .config(hocon));
  }

  /** Starts a bus with any options. */
  public EventBus start(EventBusBuilder builder) {
    builder.peer().system(system);
    EventBus bus = builder.startBlocking();
    started.add(bus);
    return bus;
  }

  /** Returns the TCP address of a bus as {@code host:port}. */
  public static String hostAndPort(EventBus bus) {
    return "127.0.0.1:" + bus.peer().addresses().getFirst().port(Protocol.TCP).orElseThrow();
  }

  /** Stops the buses that have been started. */
  public void stopAll() {
    // Consumers need their keepers for a last commit.
    started.stream()
        .filter(bus -> !bus.peer().runtime().durableModule().isKeeper())
        .map(EventBus::stop)
        .toList()
        .forEach(Wait::value);
    started.stream().map(EventBus::stop).toList().forEach(Wait::value);
    started.clear();
  }

  @Override
  public void afterEach(ExtensionContext context) {
    stopAll();
  }

  @Override
  public void close() {
    stopAll();
    system.terminate();
  }
}
