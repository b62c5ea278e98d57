package io.kaiku.node;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection.Stats;
import io.kaiku.kernel.net.Transport;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Peerbook;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SteppedAlarm;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.DataDirectory;
import io.kaiku.node.storage.DataDirectoryFormat;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.LocalPeer;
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
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.slf4j.LoggerFactory;

/**
 * A handle to a running peer, for code outside of its actors. It also owns the state that survives
 * restarts of those actors.
 *
 * <p>Thread-safe. After the peer has stopped, its asynchronous operations fail instead of waiting.
 */
public final class PeerHandle {

  final PeerSettings settings;
  final Slot<Peerbook.Update> peerstoreActor;
  final Slot<SwarmActor.Command> swarmActor;
  final SwarmState swarmState;

  private final ActorRef<PeerSupervisor.Command> supervisor;
  private final Optional<Notes.Book> dataDirectory;
  private final String peerTag;
  private final Tools tools;
  private final Optional<CertificateModule> certificates;
  private final Map<ProtocolModule<?>, Slot<?>> modules = new LinkedHashMap<>();
  private final Map<String, Counters> counters = new ConcurrentHashMap<>();
  private final Map<String, CompletableFuture<Void>> attached = new ConcurrentHashMap<>();
  private final List<Runnable> metricRemovers;
  private final CompletableFuture<Done> stopped = new CompletableFuture<>();

  PeerHandle(
      PeerSettings settings, ActorSystem<?> system, ActorRef<PeerSupervisor.Command> supervisor) {
    this.settings = settings;
    this.certificates = certificateModuleOf(settings);
    this.supervisor = supervisor;
    this.peerTag = Metrics.peerTag(settings.identity().peerId());
    this.dataDirectory = settings.config().dataFolder().map(PeerHandle::openDataDirectory);
    AnchoredClock clock = AnchoredClock.system();
    this.tools =
        new Tools(
            clock,
            new SecureRandom(),
            countersOf("swarm"),
            SteppedAlarm.on((delayMs, task) -> schedule(system, delayMs, task)),
            new RateLimitedLog(LoggerFactory.getLogger("io.kaiku.remote"), clock),
            datastoreOf("swarm"));
    this.swarmActor = new Slot<>(system.deadLetters());
    this.peerstoreActor = new Slot<>(system.deadLetters());
    Peerbook peerstore = new Peerbook(peerstoreActor::tell, tools.alarms());
    try {
      this.swarmState =
          new SwarmState(
              SwarmWiring.settings(settings),
              certificates
                  .map(
                      module ->
                          module.start(
                              settings.identity(), settings.config(), membership().listed(), tools))
                  .orElse(null),
              tools,
              peerstore,
              swarmActor::tell);
      tools.log().setNames(peer -> Authorizers.of(swarm()).serviceOf(peer));
      for (ProtocolModule<?> module : settings.modules()) {
        modules.put(module, new Slot<>(system.deadLetters()));
        module.transport(context(module)).ifPresent(swarmState::addTransport);
      }
    } catch (RuntimeException e) {
      release();
      throw e;
    }
    this.metricRemovers = registerMetrics(swarmState, settings.config(), peerTag);
  }

  /** A peer that is configured with certificates must never start without checking them. */
  private static Optional<CertificateModule> certificateModuleOf(PeerSettings settings) {
    Optional<CertificateModule> module =
        settings.modules().stream()
            .filter(CertificateModule.class::isInstance)
            .map(CertificateModule.class::cast)
            .findFirst();
    if (module.isEmpty() && settings.config().swarm().access().membership().usesCertificates()) {
      throw new IllegalArgumentException(
          "kaiku.trust is set, but the peer has no module that checks certificates; start it with"
              + " Peer.builder()");
    }
    return module;
  }

  private void release() {
    certificates.ifPresent(CertificateModule::stop);
    counters.values().forEach(Counters::remove);
    dataDirectory.ifPresent(Notes.Book::close);
  }

  private static List<Runnable> registerMetrics(SwarmState swarm, PeerConfig config, String peer) {
    Map<String, String> tags = Map.of("peer", peer);
    return List.of(
        Metrics.gauge(MetricNames.CONNECTIONS, tags, () -> swarm.connections().all().size()),
        Metrics.gauge(MetricNames.CONNECTIONS_MAX, tags, config.swarm().connections()::high),
        Metrics.gauge(MetricNames.SUBSTREAMS, tags, () -> swarm.sum(Stats::substreamsOpen)),
        Metrics.sampledCounterOfBytes(
            MetricNames.TRAFFIC,
            Map.of("peer", peer, "direction", "in"),
            () -> swarm.admission().closedBytesIn() + swarm.sum(Stats::bytesIn)),
        Metrics.sampledCounterOfBytes(
            MetricNames.TRAFFIC,
            Map.of("peer", peer, "direction", "out"),
            () -> swarm.admission().closedBytesOut() + swarm.sum(Stats::bytesOut)),
        Metrics.gauge(MetricNames.PEERS, tags, () -> swarm.connections().peers().size()));
  }

  /** Returns the PeerId of this peer. */
  public PeerId id() {
    return self().id();
  }

  /** Returns the identity, addresses and protocols of this peer. */
  public LocalPeer self() {
    return swarmState.self();
  }

  /** Returns the swarm, which dials peers, and opens and accepts substreams. */
  public Swarm swarm() {
    return swarmState.swarmFor("user");
  }

  /**
   * Returns the current usage of this peer's resource limits, and of the memory limit that it
   * shares with other peers on the same transports.
   */
  public List<Limits.Use> limits() {
    return Stream.concat(
            swarmState.admission().limits().stream(), settings.transports().memory().stream())
        .toList();
  }

  /** Returns the data directory, if this peer has one. */
  public Optional<Path> dataFolder() {
    return settings.config().dataFolder();
  }

  /** Returns whether the peer admits any host, because it has no credentials and no list. */
  public boolean isOpen() {
    return settings.config().swarm().access().isOpen();
  }

  /** Returns the peerstore. */
  public Peerbook peerstore() {
    return swarmState.peerstore();
  }

  /**
   * Resolves a DNS multiaddr recursively, within the limits of {@code kaiku.swarm.dial}. Any other
   * address resolves to itself.
   *
   * @return the addresses; names that cannot be resolved are omitted, so the stage never fails
   */
  public CompletionStage<List<Multiaddr>> behind(Multiaddr name) {
    DialConfig.Names names = settings.config().swarm().dial().names();
    return resolve(name, names.maxAddresses(), names.maxDepth());
  }

  private CompletionStage<List<Multiaddr>> resolve(Multiaddr name, int limit, int depth) {
    if (!DialableAddresses.hasDnsName(name)) {
      return CompletableFuture.completedFuture(List.of(name));
    }
    if (depth == 0) {
      return CompletableFuture.completedFuture(List.of());
    }
    return swarm()
        .names()
        .resolve(name, limit)
        .thenCompose(
            found -> {
              CompletionStage<List<Multiaddr>> all = CompletableFuture.completedFuture(List.of());
              for (Multiaddr next : found) {
                all =
                    all.thenCombine(
                        resolve(next, limit, depth - 1),
                        (some, more) ->
                            Stream.concat(some.stream(), more.stream()).limit(limit).toList());
              }
              return all;
            })
        .exceptionally(failure -> List.of());
  }

  /** Returns the peer's clock, random source, counters, scheduler and log. */
  public Tools tools() {
    return tools;
  }

  /**
   * Returns the reference through which messages are sent to the actor of a module.
   *
   * @throws IllegalArgumentException if the peer was not started with that module
   */
  @SuppressWarnings("unchecked") // each actor reference has the message type of its module
  public <X> Slot<X> protocol(ProtocolModule<X> module) {
    Slot<?> slot = modules.get(module);
    if (slot == null) {
      throw new IllegalArgumentException(
          "the peer was not started with this instance of the module " + module.name());
    }
    return (Slot<X>) slot;
  }

  /**
   * Starts an actor below the root actor of this running peer, which supervises it like a module.
   *
   * @param name names the actor and tags its counters
   * @param behavior called for each start and restart of the actor
   * @param until stops the actor when it completes
   * @return completes when the actor has stopped, at the latest with the peer
   * @throws IllegalStateException if an actor of this name is still attached
   */
  public <X> CompletionStage<Void> attach(
      String name,
      Props props,
      Function<ProtocolContext, Behavior<X>> behavior,
      CompletionStage<?> until) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    if (attached.putIfAbsent(name, ended) != null) {
      throw new IllegalStateException("this peer already runs " + name);
    }
    Behavior<X> fresh = Behaviors.setup(actor -> behavior.apply(context(name)));
    supervisor.tell(new PeerSupervisor.Attach<>(name, props, fresh, until, ended));
    var unused = stopped.whenComplete((done, failure) -> ended.complete(null)); // if it is too late
    return ended.thenRun(() -> attached.remove(name));
  }

  /**
   * Creates transports that authenticate as another identity and declare no network name. They use
   * this peer's proxy and network key, but their connections do not join the swarm. The caller must
   * close them.
   */
  public List<Transport> newTransports(Identity identity) {
    return settings.transports().create(identity, "", membership()::keys).all();
  }

  /**
   * Applies the resource limits and the gater lists of a new configuration, and closes the
   * connections that the lists no longer allow. All other settings are ignored.
   */
  public void reload(PeerConfig changed) {
    swarmState.admission().reload(SwarmWiring.accessPolicy(changed));
  }

  /**
   * Rereads the network key file, the member list and the files of {@code kaiku.trust} now, and
   * disconnects peers that are no longer members. The peer also does this by itself every five
   * seconds. Blocks on file I/O.
   *
   * @throws UnusableFileException if a file is unreadable or invalid; its previous content stays in
   *     effect, and the other files are applied
   */
  public void reloadMembers() {
    try {
      membership().reload(certificateFiles());
    } catch (UnusableFileException e) {
      applyMembers(false);
      throw e;
    }
    applyMembers(true);
  }

  private void applyMembers(boolean throwsProblems) {
    try {
      certificates.ifPresent(module -> module.refresh(membership().listed(), throwsProblems));
    } finally {
      swarm().gate(unchanged -> {});
    }
  }

  /**
   * Rereads the network key file and the member list, and disconnects peers that are no longer
   * members. Unlike {@link #reloadMembers}, it tolerates half-written files and logs errors instead
   * of throwing.
   */
  void pollMembers() {
    boolean hasList = membership().poll(certificateFiles());
    certificates.ifPresent(module -> module.refresh(membership().listed(), false));
    if (hasList) {
      swarm().gate(unchanged -> {});
    }
  }

  private List<WatchedFile<?>> certificateFiles() {
    return certificates.map(CertificateModule::files).orElse(List.of());
  }

  private Membership membership() {
    return settings.config().swarm().access().membership();
  }

  /**
   * Starts a graceful shutdown. The peer stops accepting connections, lets its protocols flush, and
   * closes its connections with the code {@code SHUTDOWN}, all within the timeouts of {@link
   * PeerConfig.Shutdown}. Idempotent.
   *
   * @return {@link #stopped()}
   */
  public CompletionStage<Done> stop() {
    supervisor.tell(new PeerSupervisor.Stop());
    return stopped();
  }

  /**
   * Returns a stage that completes when the peer has stopped. It fails if the peer stopped without
   * a call of {@link #stop}, for example because its actor system terminated.
   */
  public CompletionStage<Done> stopped() {
    return stopped.copy();
  }

  ProtocolContext context(ProtocolModule<?> module) {
    return context(module.name());
  }

  private ProtocolContext context(String name) {
    Tools moduleTools =
        new Tools(
            tools.clock(),
            tools.random(),
            countersOf(name),
            tools.alarms(),
            tools.log(),
            datastoreOf(name));
    return new ProtocolContext(name, self(), swarmState.swarmFor(name), peerstore(), moduleTools);
  }

  /** Releases the peer's resources after its root actor has stopped. */
  void onStopped(boolean requested) {
    attached.values().forEach(ended -> ended.complete(null));
    modules.values().forEach(Slot::close);
    swarmState.onStopped();
    metricRemovers.forEach(Runnable::run);
    release();
    if (requested) {
      stopped.complete(Done.getInstance());
    } else {
      stopped.completeExceptionally(
          new IllegalStateException("the peer " + id() + " has stopped unexpectedly; see the log"));
    }
  }

  /**
   * Schedules a task. If the actor system has terminated, runs the task at once, so that operations
   * still time out instead of waiting forever.
   */
  private static Registration schedule(ActorSystem<?> system, long delayMs, Runnable task) {
    try {
      Cancellable scheduled =
          system
              .scheduler()
              .scheduleOnce(Duration.ofMillis(delayMs), task, system.executionContext());
      return scheduled::cancel;
    } catch (IllegalStateException terminated) {
      task.run();
      return () -> {};
    }
  }

  /** Returns the counters of a module, which are kept across restarts of its actor. */
  private Counters countersOf(String module) {
    return counters.computeIfAbsent(module, name -> Metrics.events(peerTag, name));
  }

  private static Notes.Book openDataDirectory(Path directory) {
    try {
      return DataDirectory.open(directory);
    } catch (NoClassDefFoundError missing) {
      throw new UnusableFileException(
          DataDirectoryFormat.SETTING,
          "a data directory needs an optional library that is not on the class path",
          "add the dependency com.h2database:h2-mvstore:2.6.260",
          missing);
    }
  }

  Notes datastoreOf(String module) {
    return dataDirectory.map(directory -> directory.of(module)).orElse(Notes.NONE);
  }
}
