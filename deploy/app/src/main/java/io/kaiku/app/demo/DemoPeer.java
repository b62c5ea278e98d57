package io.kaiku.app.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ChildJvm;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One peer of the demo across restarts: its current process, and the deliveries that it is expected
 * to receive. Confined to the demo's main thread, except for {@link #process}.
 */
final class DemoPeer {
  /**
   * The JVM options of a peer's process. They suppress the warnings about lost connections when all
   * peers exit together, and favour the start-up time of six JVMs over their peak speed.
   */
  static final List<String> JVM_OPTIONS =
      List.of("-Dkaiku.log=ERROR", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");

  /** The name of the file that contains the admin token. */
  static final String TOKEN_FILE = "token";

  final String name;

  /** The border node of this peer's data centre, or null if this peer is that node. */
  final @Nullable DemoPeer border;

  private final String dataCentre;

  /** The current process. */
  volatile DemoPeerProcess process;

  private final List<String> arguments;
  private final Path tokenFile;
  private final BiConsumer<DemoPeerProcess, JsonNode> faultRequests;

  /** The first process, whose addresses are reused after a restart. */
  private final DemoPeerProcess first;

  private DemoStats earlierStats = DemoStats.ZERO;
  private boolean killed;
  private boolean active;
  private long expectedDeliveries;

  /** The number of injected faults that are still active. */
  private int faults;

  /** The number of active faults that disconnect this service from its border node. */
  private int borderCuts;

  /** The number of events that the current process was asked to publish. */
  private long assigned;

  private DemoPeer(
      String dataCentre,
      @Nullable DemoPeer border,
      Path directory,
      List<String> extraArguments,
      BiConsumer<DemoPeerProcess, JsonNode> faultRequests)
      throws IOException {
    this.name = dataCentre + (border == null ? "-1" : "-2");
    this.dataCentre = dataCentre;
    this.border = border;
    this.arguments = new ArrayList<>(List.of("demo-member", "--json"));
    arguments.addAll(List.of("--data-centre", dataCentre, "--name", name));
    arguments.addAll(List.of("--key", directory.resolve(name + ".key").toString()));
    this.tokenFile = directory.resolve(TOKEN_FILE);
    arguments.addAll(border == null ? List.of("--as-border") : List.of("--seed", border.address()));
    this.faultRequests = faultRequests;
    this.first = startProcess(extraArguments);
    this.process = first;
  }

  /**
   * Starts the border node of a data centre.
   *
   * @param directory where it stores its key, so that it keeps its PeerId across restarts
   * @param faultRequests receives the fault requests from its web console
   */
  static DemoPeer startBorder(
      String dataCentre,
      Path directory,
      BiConsumer<DemoPeerProcess, JsonNode> faultRequests,
      List<String> extraArguments)
      throws IOException {
    return new DemoPeer(dataCentre, null, directory, extraArguments, faultRequests);
  }

  /** Starts a service that has this border node as its seed. */
  DemoPeer startService(Path directory) throws IOException {
    return new DemoPeer(dataCentre, this, directory, List.of(), faultRequests);
  }

  private DemoPeerProcess startProcess(List<String> extraArguments) throws IOException {
    var all = new ArrayList<>(arguments);
    all.addAll(extraArguments);
    if (all.contains("--admin")) {
      all.addAll(List.of("--admin-token-file", tokenFile.toString()));
    }
    return DemoPeerProcess.start(name, ChildJvm.command(JVM_OPTIONS, all), faultRequests);
  }

  /** Returns the peer's address, blocking until it listens. */
  String address() {
    return first.address.join();
  }

  String id() {
    return address().replaceFirst(".*/", "");
  }

  /** Returns the URL of the web console, if this peer serves it. */
  Optional<URI> consoleUrl() {
    return first.consoleUrl.state() == Future.State.SUCCESS
        ? Optional.of(URI.create(first.consoleUrl.join()))
        : Optional.empty();
  }

  /**
   * Activates the peer: it is expected to receive all events of other peers from this number on.
   */
  void activate(long next) {
    active = true;
    process.send("take " + next);
  }

  /** Returns whether the peer is expected to receive events. */
  boolean isActive() {
    return active;
  }

  /** Returns whether the peer has a process that has not joined yet. */
  boolean isStarting() {
    return !active && !killed;
  }

  /** Returns whether the peer is active, and has a path to the other data centres. */
  boolean canPublish() {
    return active && !lacksBorder();
  }

  private boolean lacksBorder() {
    return border != null && (!border.active || borderCuts > 0);
  }

  /** Asks the peer to publish an event with the demo's next number. */
  void publish(long number, String event, boolean isWarmUp) {
    assigned++;
    process.send((isWarmUp ? DemoPeerCommand.WARM_UP : "publish") + " " + number + " " + event);
  }

  /** Returns whether the peer has an event whose publish has not completed. */
  boolean isPublishing() {
    return process.stats.published() < assigned;
  }

  /** Records that another peer has published an event. */
  void expectDelivery() {
    expectedDeliveries += active ? 1 : 0;
  }

  /**
   * Returns the number of expected deliveries. While the peer is down, that is the number already
   * delivered or missed.
   */
  long expectedDeliveries() {
    return active ? expectedDeliveries : deliveredOrMissed();
  }

  /** Returns the number of expected deliveries that have not happened. */
  long undelivered() {
    return Math.max(0, expectedDeliveries() - stats().delivered());
  }

  /**
   * Returns the number of outstanding deliveries, or 0 during a fault, so that publishing does not
   * wait for this peer.
   */
  long outstandingDeliveries() {
    return active && !hasFault() ? expectedDeliveries - deliveredOrMissed() : 0;
  }

  /**
   * Records that the peer has been slowed down, or disconnected from its border node or another.
   */
  void beginFault(boolean cutsBorder) {
    faults++;
    borderCuts += cutsBorder ? 1 : 0;
  }

  void endFault(boolean cutsBorder) {
    faults--;
    borderCuts -= cutsBorder ? 1 : 0;
  }

  boolean hasFault() {
    return faults > 0 || lacksBorder();
  }

  private long deliveredOrMissed() {
    var report = stats();
    return report.delivered() + report.missed();
  }

  /** Returns the statistics of all of this peer's processes. */
  DemoStats stats() {
    return earlierStats.plus(process.stats);
  }

  /**
   * Deactivates the peer before it is killed. It gets no more events to publish, because their
   * outcome would be unknown.
   */
  void deactivate() {
    active = false;
    killed = true;
  }

  /** Starts a new process, after the previous one has exited. */
  void restart(List<String> extraArguments) throws IOException {
    expectedDeliveries = expectedDeliveries();
    assigned = 0;
    earlierStats = stats();
    process = startProcess(extraArguments);
    killed = false;
  }

  /** Returns whether the process has exited unexpectedly. */
  boolean hasCrashed() {
    return !killed && !process.isAlive();
  }
}
