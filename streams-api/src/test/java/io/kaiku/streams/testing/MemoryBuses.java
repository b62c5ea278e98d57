package io.kaiku.streams.testing;

import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.internal.spi.PeerAccess;
import io.kaiku.streams.observe.BusObserver;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Buses on the in-memory transport that share an actor system, for one test class. */
public final class MemoryBuses implements AutoCloseable {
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

  /** Starts a bus that is connected to some others. */
  public EventBus start(String dataCentre, String hocon, EventBus... neighbours) {
    return start(EventBus.builder().dataCentre(dataCentre).config(hocon), neighbours);
  }

  /** Starts a bus with an observer. */
  public EventBus start(
      String dataCentre, String hocon, BusObserver observer, EventBus... neighbours) {
    return start(
        EventBus.builder().dataCentre(dataCentre).config(hocon).observer(observer), neighbours);
  }

  private EventBus start(EventBusBuilder builder, EventBus... neighbours) {
    builder.listen("/memory/0");
    builder.peer().system(system);
    EventBus bus = builder.startBlocking();
    started.add(bus);
    for (EventBus neighbour : neighbours) {
      Poll.done(bus.peer().connect(neighbour.peer().addresses().getFirst()));
    }
    return bus;
  }

  /** Stops the buses that have been started. */
  public void stopAll() {
    // Consumers need their keepers for a last commit.
    started.stream()
        .filter(bus -> !PeerAccess.durableOf(bus.peer()).isKeeper())
        .map(EventBus::stop)
        .toList()
        .forEach(Poll::done);
    started.stream().map(EventBus::stop).toList().forEach(Poll::done);
    started.clear();
  }

  @Override
  public void close() {
    stopAll();
    system.terminate();
  }
}
