package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.natlab.HostLayout.Host;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The services and relays on a {@link HostLayout}. */
final class DeliveryCluster extends LabCluster<Host> {
  static final int EVENT_BYTES = 128;

  final HostLayout layout;
  final DeliveryHistory history;
  private final String settings;
  private final Map<Host, PeerProcess> relays = new LinkedHashMap<>();

  /**
   * Creates a cluster without processes.
   *
   * @param directory the directory for histories and logs
   * @param settings the settings of all services, in HOCON
   */
  DeliveryCluster(HostLayout layout, Path directory, String settings) {
    super(directory);
    this.layout = layout;
    this.history = new DeliveryHistory(this);
    this.settings = settings;
  }

  /** Starts the processes that are not running, and waits until all services are connected. */
  void complete() {
    for (Host host : layout.relays()) {
      // The default limit of 128 KiB for a circuit is meant for hole punching, not for events.
      relays.computeIfAbsent(
          host, unused -> Lab.kaiku(host.namespace(), "relay --json --unlimited"));
    }
    layout.services().stream().filter(host -> !isRunning(host)).forEach(this::start);
    awaitNone("the services are ready and connected", this::unconnected);
  }

  /** Starts a service with a new key, in a JVM with default options and a 1 GiB heap. */
  void start(Host host) {
    List<String> seeds =
        layout.seeds().stream()
            .filter(seed -> !seed.equals(host))
            .map(seed -> seed.address() + ":4001")
            .toList();
    var bus = new BusSetup(host.dataCentre(), "0.0.0.0:4001", seeds, null, settings);
    List<String> options = List.of("-Xmx1g", "-XX:+ExitOnOutOfMemoryError");
    start(
        host,
        host.namespace(),
        options,
        new Service.Setup(Service.Recording.BUFFERED, EVENT_BYTES, List.of(bus)),
        "omit-keys",
        "watch-network",
        "watch-repairs",
        host.equals(layout.publisher()) ? "await-subscribers 1" : "subscribe");
  }

  /** Returns whether a service runs, and its topic's {@code ready()} has completed. */
  boolean isReady(Host host) {
    return isRunning(host) && on(host).isIdle();
  }

  void killRelay(Host host) {
    Objects.requireNonNull(relays.remove(host)).kill();
  }

  WorkerHandle publisher() {
    return on(layout.publisher());
  }

  /** Returns the subscribers that are ready and have not been killed. */
  List<WorkerHandle> subscribers() {
    return layout.subscribers().stream().filter(this::isReady).map(this::on).toList();
  }

  @Override
  public void close() {
    super.close();
    relays.values().forEach(PeerProcess::kill);
  }

  /** Describes each connection, subscription or relay reservation that is still missing. */
  private List<String> unconnected() {
    List<String> missing = new ArrayList<>();
    for (Host host : layout.services()) {
      if (on(host).get("relays") < relays.size()) {
        missing.add(host + " has " + on(host).get("relays") + " relays");
      }
      for (Host other : layout.services()) {
        if (!other.equals(host) && !knows(host, other)) {
          missing.add(host + " lacks " + other);
        }
      }
    }
    return missing;
  }

  /** Returns whether a service is connected to another, and knows that service's subscription. */
  private boolean knows(Host host, Host other) {
    String id = on(other).text("peerId");
    return isReady(other)
        && on(host).text("neighbours").contains(id)
        && (other.equals(layout.publisher()) || on(host).text("subscribers").contains(id));
  }
}
