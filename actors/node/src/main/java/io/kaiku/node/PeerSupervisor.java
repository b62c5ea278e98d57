package io.kaiku.node;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.PeerstoreActor;
import io.kaiku.node.swarm.PeerstorePersistence;
import io.kaiku.node.swarm.SwarmActor;
import io.kaiku.swarm.peers.Peerstore;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * The root actor of a local peer. It starts and supervises the peer's actors, and shuts the peer
 * down gracefully.
 *
 * <pre>
 * PeerSupervisor
 * ├─ peerstore
 * ├─ swarm
 * │  └─ remote-&lt;PeerId&gt;   one for each peer that stays connected
 * ├─ gossipsub, …           one for each {@link ProtocolModule} that is in no group
 * └─ relay, …               one for each group of modules
 *    └─ client, …           one for each module of the group
 * </pre>
 *
 * <p>The state that these actors share is kept outside of them, in the {@link PeerHandle}. The
 * failure of an actor therefore closes no connection and no substream of the application.
 *
 * <p>A shutdown has three phases, each with a timeout in {@link PeerConfig.Shutdown}: the modules
 * flush and the application's inbound substreams end, the remote peers confirm that they have
 * received all data, and the connections close.
 */
public final class PeerSupervisor extends AbstractMatchingBehavior<PeerSupervisor.Command> {

  private static final Duration HOUSEKEEPING_INTERVAL = Duration.ofSeconds(5);

  /**
   * The longest pause of the process that is not logged. After a longer pause, remote peers may
   * have dropped messages for this peer.
   */
  private static final long MAX_PAUSE_MS = 5_000;

  /**
   * The name that represents the application's open inbound substreams in {@link #unflushed}, the
   * set of things that a shutdown still waits for.
   */
  private static final String INBOUND_SUBSTREAMS = "inbound substreams";

  private static final String UNDIALABLE_WARNING =
      "other hosts cannot dial this peer: its listen addresses {} yield only loopback addresses."
          + " On an IPv6-only host, listen on /ip6/:: instead of /ip4/0.0.0.0 (kaiku.node.listen);"
          + " otherwise check the network interfaces, or set kaiku.node.announce";

  /** A message to the supervisor. */
  public sealed interface Command {}

  /** Starts a graceful shutdown. */
  public record Stop() implements Command {}

  /** Starts a child for {@link PeerHandle#attach}. */
  record Attach<X>(
      String name,
      Props props,
      Behavior<X> behavior,
      CompletionStage<?> until,
      CompletableFuture<Void> ended)
      implements Command {}

  /** A task to run in the actor. */
  private record Task(Runnable action) implements Command {}

  private final PeerHandle peer;
  private final PeerConfig config;
  private final ActorRef<Command> self;
  private final TimerScheduler<Command> timers;
  private final CompletableFuture<PeerHandle> started;
  private final AnchoredClock clock;
  private final Supervision<Command> children;
  private final Set<String> unflushed = new LinkedHashSet<>();
  private long lastHousekeepingMs;
  private int attachedChildren;
  // Whether the peer is shutting down. The field is volatile, because the supervisors of module
  // groups read it too.
  private volatile boolean stopping;
  private boolean awaitingDrain;
  private boolean closing;
  private boolean finished;
  private Throwable startFailure =
      new IllegalStateException("the peer was stopped while it was starting");

  /**
   * Starts a peer as a system actor.
   *
   * @return completes when the peer is listening. It fails with a {@link
   *     io.kaiku.kernel.net.TransportException} if an address cannot be bound, after the addresses
   *     that were already bound have been released
   */
  public static CompletionStage<PeerHandle> start(ActorSystem<?> system, PeerSettings settings) {
    CompletableFuture<PeerHandle> started = new CompletableFuture<>();
    String name =
        "kaiku-" + settings.identity().peerId() + "-" + Long.toHexString(System.nanoTime());
    try {
      var unused = system.systemActorOf(create(settings, started), name, Props.empty());
    } catch (IllegalStateException terminated) {
      started.completeExceptionally(
          new IllegalStateException(
              "the ActorSystem " + system.name() + " has ended; start the peer on a running one",
              terminated));
    }
    return started;
  }

  /**
   * Returns the behavior of a peer's root actor, for callers that spawn the actor themselves.
   *
   * @param started completes when the peer is listening, or fails if it cannot start; see {@link
   *     #start}
   */
  public static Behavior<Command> create(
      PeerSettings settings, CompletableFuture<PeerHandle> started) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> {
                  try {
                    PeerHandle peer = new PeerHandle(settings, actor.getSystem(), actor.getSelf());
                    return new PeerSupervisor(actor, timers, peer, started);
                  } catch (UnusableFileException e) {
                    started.completeExceptionally(e);
                    return Behaviors.stopped();
                  } catch (RuntimeException | Error unexpected) {
                    started.completeExceptionally(unexpected);
                    throw unexpected;
                  }
                }));
  }

  private PeerSupervisor(
      ActorContext<Command> actor,
      TimerScheduler<Command> timers,
      PeerHandle peer,
      CompletableFuture<PeerHandle> started) {
    super(actor);
    this.peer = peer;
    this.config = peer.settings.config();
    this.self = actor.getSelf();
    this.timers = timers;
    this.started = started;
    this.clock = peer.tools().clock();

    this.children = new Supervision<>(actor, timers, Task::new, peer, () -> stopping);
    Peerstore peerstore = new Peerstore(peer.id(), config.swarm().peerstore());
    PeerstorePersistence persistence =
        PeerstorePersistence.read(peer.datastoreOf("peerstore"), peerstore);
    children.spawn(
        "peerstore",
        PeerstoreActor.create(peerstore, persistence, clock, peer.swarmState.connections()),
        peer.peerstoreActor::replace);
    children.spawn(
        "swarm",
        SwarmActor.create(peer.swarmState, children.restartStrategy()),
        peer.swarmActor::replace);
    onComplete(children.spawnModules(peer.settings.modules()), none -> listen());

    lastHousekeepingMs = clock.nowMs();
    timers.startTimerWithFixedDelay(new Task(this::housekeeping), HOUSEKEEPING_INTERVAL);
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    switch (command) {
      case Stop() -> stop();
      case Attach<?> request -> attach(request);
      case Task(Runnable action) -> action.run();
    }
    return finished ? Behaviors.stopped() : this;
  }

  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal instanceof PostStop) {
      var unusedDrain = peer.swarmState.stopAccepting();
      var unused = peer.swarmState.closeAll();
      started.completeExceptionally(startFailure);
      peer.onStopped(stopping);
    }
    return this;
  }

  private <X> void attach(Attach<X> request) {
    ActorRef<X> child =
        getContext()
            .spawn(
                Behaviors.supervise(request.behavior()).onFailure(children.restartStrategy()),
                // The name of a predecessor may still be reserved.
                request.name() + "-" + ++attachedChildren,
                request.props());
    getContext().watchWith(child, new Task(() -> request.ended().complete(null)));
    onComplete(request.until().thenRun(() -> {}), failure -> getContext().stop(child));
  }

  /** Runs {@code next} in the actor when a stage completes, with its failure or with null. */
  private void onComplete(CompletionStage<Void> stage, Consumer<@Nullable Throwable> next) {
    var unused =
        stage.whenComplete((none, failure) -> self.tell(new Task(() -> next.accept(failure))));
  }

  private void schedule(Duration delay, Runnable action) {
    timers.startSingleTimer(new Task(action), delay);
  }

  private void housekeeping() {
    clock.catchUp(System.currentTimeMillis());
    long pauseMs = clock.nowMs() - lastHousekeepingMs - HOUSEKEEPING_INTERVAL.toMillis();
    if (pauseMs > MAX_PAUSE_MS) {
      log()
          .warn(
              "this process was paused for {} s (suspended, starved of CPU, or its host slept);"
                  + " plain events from that period may be missing",
              pauseMs / 1_000);
    }
    lastHousekeepingMs = clock.nowMs();
    peer.tools().log().summarise();
    if (!config.swarm().access().membership().isOpen()) {
      var unused = Thread.ofVirtual().name("kaiku-members").start(peer::pollMembers);
    }
  }

  private void listen() {
    if (!stopping) {
      onComplete(peer.swarmState.listen(), this::onBound);
    }
  }

  private void onBound(@Nullable Throwable failure) {
    if (failure != null) {
      startFailure = SwarmException.causeOf(failure);
      stopping = true;
      schedule(config.shutdown().deadline(), this::onShutdownTimeout);
      closeConnections();
      return;
    }
    List<Multiaddr> addresses = peer.self().listenAddresses();
    boolean external = addresses.stream().anyMatch(at -> at.scope() != AddressScope.LOOPBACK);
    boolean wildcard =
        config.listen().stream().anyMatch(at -> at.scope() == AddressScope.UNSPECIFIED);
    log().info("peer {} listens on {}", peer.id(), addresses);
    if (!external && wildcard && config.announce().isEmpty()) {
      log().warn(UNDIALABLE_WARNING, config.listen());
    }
    started.complete(peer);
  }

  private void stop() {
    if (stopping) {
      return;
    }
    stopping = true;
    schedule(config.shutdown().deadline(), this::onShutdownTimeout);
    schedule(config.shutdown().flush(), this::awaitDrain);
    unflushed.add(INBOUND_SUBSTREAMS);
    onComplete(peer.swarmState.stopAccepting(), failure -> onFlushed(INBOUND_SUBSTREAMS));
    peer.settings.modules().forEach(this::flush);
  }

  private <X> void flush(ProtocolModule<X> module) {
    String name = module.name();
    Optional<X> message = module.farewell(() -> self.tell(new Task(() -> onFlushed(name))));
    if (message.isPresent()) {
      unflushed.add(name);
      peer.protocol(module).tell(message.get());
    }
  }

  private void onFlushed(String module) {
    if (unflushed.remove(module) && unflushed.isEmpty()) {
      awaitDrain();
    }
  }

  private void awaitDrain() {
    if (!awaitingDrain) {
      awaitingDrain = true;
      if (!unflushed.isEmpty()) {
        log().info("peer {} is stopping without waiting any longer for {}", peer.id(), unflushed);
      }
      schedule(config.shutdown().receipt(), this::closeConnections);
      onComplete(peer.swarmState.awaitDrain(), failure -> closeConnections());
    }
  }

  private void closeConnections() {
    if (!closing) {
      closing = true;
      onComplete(peer.swarmState.closeAll(), failure -> finished = true);
    }
  }

  private void onShutdownTimeout() {
    log()
        .warn(
            "peer {} did not stop within {}; abandoning its open connections",
            peer.id(),
            config.shutdown().deadline());
    finished = true;
  }

  private Logger log() {
    return getContext().getLog();
  }
}
