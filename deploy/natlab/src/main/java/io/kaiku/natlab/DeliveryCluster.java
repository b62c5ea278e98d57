package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import io.kaiku.natlab.HostLayout.Host;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/**
 * The processes on a {@link HostLayout}. They run until they are killed or the cluster is closed.
 */
final class DeliveryCluster implements AutoCloseable {
  private static final Duration CONNECT_TIMEOUT = Duration.ofMinutes(2);

  final HostLayout layout;

  private final Path directory;
  private final String settings;
  private final List<Service> started = new ArrayList<>();
  private final Map<Host, Service> latest = new LinkedHashMap<>();
  private final Map<Host, PeerProcess> relays = new LinkedHashMap<>();

  /**
   * Creates a cluster without processes.
   *
   * @param directory the directory for histories and logs
   * @param settings the settings of all services, in HOCON
   */
  DeliveryCluster(HostLayout layout, Path directory, String settings) {
    this.layout = layout;
    this.directory = directory;
    this.settings = settings;
  }

  /** Starts the processes that are not running, and waits until all services are connected. */
  void complete() {
    for (Host host : layout.relays()) {
      // The default limit of 128 KiB for a circuit is meant for hole punching, not for events.
      relays.computeIfAbsent(
          host, unused -> Lab.kaiku(host.namespace(), "relay", "--json", "--unlimited"));
    }
    for (Host host : layout.services()) {
      if (!latest.containsKey(host) || on(host).isKilled()) {
        start(host);
      }
    }
    boolean connected = await(CONNECT_TIMEOUT, () -> unconnected().isEmpty());
    Lab.require(connected, "the services did not become ready and connected: " + unconnected());
  }

  /** Starts a service with a new key. */
  void start(Host host) {
    int number = 1 + (int) started.stream().filter(other -> other.host.equals(host)).count();
    String name = number == 1 ? host.name() : host.name() + "." + number;
    int publisher = host.equals(layout.publisher()) ? number : 0;
    var service = new Service(host, name, publisher, directory, settings, layout.seeds());
    started.add(service);
    latest.put(host, service);
  }

  void killRelay(Host host) {
    Objects.requireNonNull(relays.remove(host)).kill();
  }

  /** Returns the latest service on a host. */
  Service on(Host host) {
    return Objects.requireNonNull(latest.get(host));
  }

  Service publisher() {
    return on(layout.publisher());
  }

  /** Returns the subscribers that are ready and have not been killed. */
  List<Service> subscribers() {
    return layout.subscribers().stream()
        .map(this::on)
        .filter(service -> service.isReady() && !service.isKilled())
        .toList();
  }

  /** Returns all services so far, including the killed ones, in the order of their start. */
  List<Service> started() {
    return List.copyOf(started);
  }

  /**
   * Follows the states of the services until a condition holds, and returns false after the
   * timeout. The states of eu-1, which is never frozen or killed, set the pace.
   */
  boolean await(Duration timeout, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    do {
      on(layout.subscribers().getFirst()).update(Duration.ofMillis(200));
      latest.values().forEach(service -> service.update(Duration.ZERO));
      if (condition.getAsBoolean()) {
        return true;
      }
    } while (System.nanoTime() - startNanos < timeout.toNanos());
    return false;
  }

  @Override
  public void close() {
    started.forEach(Service::kill);
    relays.values().forEach(PeerProcess::kill);
  }

  /** Describes each connection, subscription or relay reservation that is still missing. */
  private List<String> unconnected() {
    List<String> missing = new ArrayList<>();
    for (Service service : latest.values()) {
      if (service.get("relays") < relays.size()) {
        missing.add(service.name + " has " + service.get("relays") + " relays");
      }
      for (Service other : latest.values()) {
        if (other != service && !service.knows(other)) {
          missing.add(service.name + " lacks " + other.name);
        }
      }
    }
    return missing;
  }
}
