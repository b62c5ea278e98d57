package io.kaiku.node;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection.Stats;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.swarm.Peerbook;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.node.swarm.SwarmActor;
import io.kaiku.node.swarm.SwarmState;
import io.kaiku.swarm.dial.DialConfig;
import io.kaiku.swarm.limits.Limits;
import io.kaiku.swarm.peers.DialableAddresses;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.LoggerFactory;

/**
 * A running peer, for those outside of its actors, with everything that is older than they are and
 * survives them. Thread-safe; everything is still answered after a stop, with failures.
 */
public final class PeerHandle {
  static final String DATA_FOLDER = "kaiku.node.data-folder";

  final PeerSettings settings;
  final Slot<Peerbook.Update> peerstoreActor;
  final Slot<SwarmActor.Command> swarmActor;
  final SwarmState hub;
  private final ActorRef<PeerSupervisor.Command> supervisor;
  private final Optional<Notes.Book> notes;
  private final Tools tools;
  private final Map<ProtocolModule<?>, Slot<?>> modules = new LinkedHashMap<>();
  private final Map<String, Counters> counters = new ConcurrentHashMap<>();
  private final List<Runnable> gauges;
  private final CompletableFuture<Done> stopped = new CompletableFuture<>();

  PeerHandle(
      PeerSettings settings, ActorSystem<?> system, ActorRef<PeerSupervisor.Command> supervisor) {
    this.settings = settings;
    this.supervisor = supervisor;
    this.notes = settings.config().dataFolder().map(PeerHandle::open);
    AnchoredClock clock = AnchoredClock.system();
    RateLimitedLog log = new RateLimitedLog(LoggerFactory.getLogger("io.kaiku.remote"), clock);
    this.tools =
        new Tools(
            clock,
            new SecureRandom(),
            countersOf("swarm"),
            (delayMs, task) -> alarm(system, delayMs, task),
            log,
            notesOf("swarm"));
    this.swarmActor = new Slot<>(system.deadLetters());
    this.peerstoreActor = new Slot<>(system.deadLetters());
    Peerbook peerbook = new Peerbook(peerstoreActor::tell, tools.alarms());
    this.hub = SwarmState.of(settings, tools, peerbook, swarmActor::tell);
    for (ProtocolModule<?> module : settings.modules()) {
      modules.put(module, new Slot<>(system.deadLetters()));
      module.transport(context(module)).ifPresent(hub.transports()::add);
    }
    Map<String, String> tag = Map.of("peer", shortId());
    this.gauges =
        List.of(
            Metrics.gauge(MetricNames.CONNECTIONS, tag, () -> hub.table().connections().size()),
            Metrics.gauge(
                MetricNames.CONNECTIONS_MAX,
                tag,
                () -> settings.config().swarm().connections().high()),
            Metrics.gauge(MetricNames.SUBSTREAMS, tag, () -> hub.sum(Stats::substreamsOpen)),
            Metrics.sampledCounterOfBytes(
                MetricNames.TRAFFIC,
                Map.of("peer", shortId(), "direction", "in"),
                () -> hub.intake().closedBytesIn() + hub.sum(Stats::bytesIn)),
            Metrics.sampledCounterOfBytes(
                MetricNames.TRAFFIC,
                Map.of("peer", shortId(), "direction", "out"),
                () -> hub.intake().closedBytesOut() + hub.sum(Stats::bytesOut)),
            Metrics.gauge(MetricNames.PEERS, tag, () -> hub.table().peers().size()));
  }

  /** Our own PeerId. */
  public PeerId id() {
    return self().id();
  }

  /** Who the peer is and what it says of itself. */
  public LocalPeer self() {
    return hub.self();
  }

  /** Connections and substreams. */
  public Swarm swarm() {
    return hub.as("user");
  }

  /** How much of its limits the peer uses, and of those that it shares with others. */
  public List<Limits.Use> limits() {
    return Stream.concat(hub.intake().limits().stream(), settings.transports().memory().stream())
        .toList();
  }

  /** What is known of other peers. */
  public Peerbook peerstore() {
    return hub.peerstore();
  }

  /**
   * All addresses behind a name, whose names may stand for further ones; those that cannot be
   * looked up are left out.
   */
  public CompletionStage<List<Multiaddr>> behind(Multiaddr name) {
    DialConfig.Names names = settings.config().swarm().dial().names();
    return behind(name, names.maxAddresses(), names.maxDepth());
  }

  private CompletionStage<List<Multiaddr>> behind(Multiaddr name, int most, int depth) {
    if (!DialableAddresses.hasDnsName(name)) {
      return CompletableFuture.completedFuture(List.of(name));
    }
    if (depth == 0) {
      return CompletableFuture.completedFuture(List.of());
    }
    return hub.names()
        .resolve(name, most)
        .thenCompose(
            found -> {
              CompletionStage<List<Multiaddr>> all = CompletableFuture.completedFuture(List.of());
              for (Multiaddr next : found) {
                all =
                    all.thenCombine(
                        behind(next, most, depth - 1),
                        (some, more) ->
                            Stream.concat(some.stream(), more.stream()).limit(most).toList());
              }
              return all;
            })
        .exceptionally(unknown -> List.of());
  }

  /** Clock, randomness, counters and logs. */
  public Tools tools() {
    return tools;
  }

  /**
   * The actor of a module that the peer was started with.
   *
   * @throws IllegalArgumentException if it was not
   */
  @SuppressWarnings(
      "unchecked") // the slot was made for the module, so its type is that of the module
  public <X> Slot<X> protocol(ProtocolModule<X> module) {
    Slot<?> slot = modules.get(module);
    if (slot == null) {
      throw new IllegalArgumentException("the peer was started without " + module.name());
    }
    return (Slot<X>) slot;
  }

  /** Has the limits and the lists of the gater hold that these settings have; others stay. */
  public void reload(PeerConfig changed) {
    hub.intake().reload(changed.swarm().access());
  }

  /**
   * Reads the files that say who may join, which otherwise is done every few seconds, and closes
   * the connections of those who may not any more. Blocks.
   *
   * @throws UnusableFileException if one cannot be used: then what it said before still holds
   */
  public void reloadMembers() {
    membership().reload();
    swarm().gate(unchanged -> {});
  }

  /** The same for files that may be about to change; what is wrong with them is logged. */
  void lookForMembers() {
    if (membership().look()) {
      swarm().gate(unchanged -> {});
    }
  }

  private Membership membership() {
    return settings.config().swarm().access().membership();
  }

  /**
   * Stops the peer in order: no new connections, protocols say goodbye, connections are closed with
   * {@code SHUTDOWN}, all within the deadlines of the configuration. Idempotent.
   *
   * @return {@link #stopped()}
   */
  public CompletionStage<Done> stop() {
    supervisor.tell(new PeerSupervisor.Stop());
    return stopped();
  }

  /** Completes when the peer has stopped, exceptionally if that was not asked for. */
  public CompletionStage<Done> stopped() {
    return stopped.copy();
  }

  ProtocolContext context(ProtocolModule<?> module) {
    String name = module.name();
    Tools own =
        new Tools(
            tools.clock(),
            tools.random(),
            countersOf(name),
            tools.alarms(),
            tools.log(),
            notesOf(name));
    return new ProtocolContext(name, self(), hub.as(name), peerstore(), own);
  }

  /** The peer has ended, as it was asked to or not. */
  void ended(boolean asked) {
    modules.values().forEach(Slot::close);
    hub.ended();
    gauges.forEach(Runnable::run);
    counters.values().forEach(Counters::remove);
    notes.ifPresent(Notes.Book::close);
    if (asked) {
      stopped.complete(Done.getInstance());
    } else {
      stopped.completeExceptionally(
          new IllegalStateException("the peer " + id() + " has stopped unasked; see the log"));
    }
  }

  /** Once the system has ended every deadline has passed. */
  private static Registration alarm(ActorSystem<?> system, long delayMs, Runnable task) {
    try {
      Cancellable scheduled =
          system
              .scheduler()
              .scheduleOnce(Duration.ofMillis(delayMs), task, system.executionContext());
      return scheduled::cancel;
    } catch (IllegalStateException ended) {
      task.run();
      return () -> {};
    }
  }

  /** The same for every incarnation of a module. */
  private Counters countersOf(String module) {
    return counters.computeIfAbsent(module, name -> Metrics.events(shortId(), name));
  }

  private static Notes.Book open(Path folder) {
    try {
      return DataDirectory.open(folder);
    } catch (NoClassDefFoundError absent) {
      throw new UnusableFileException(
          DATA_FOLDER,
          "a data folder needs a library that Kaiku does not bring along",
          "add the dependency com.h2database:h2-mvstore:2.5.252",
          absent);
    }
  }

  /** What a module keeps for the next life of the peer. */
  Notes notesOf(String module) {
    return notes.map(book -> book.of(module)).orElse(Notes.NONE);
  }

  private String shortId() {
    return Metrics.peerTag(settings.identity().peerId());
  }
}
