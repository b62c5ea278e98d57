package io.kaiku.node;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.Peerbook;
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
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.jspecify.annotations.Nullable;

/**
 * The root of one local peer: starts its children, replaces them when they fail, stops everything
 * in order.
 *
 * <pre>
 * PeerSupervisor
 * ├─ swarm            └─ remote-&lt;PeerId&gt; for each connected peer
 * ├─ peerstore
 * └─ one child per {@link ProtocolModule}, by its name
 * </pre>
 *
 * <p>A child that throws is restarted with back-off and keeps its mailbox; one that was stopped by
 * somebody else is replaced. What they share is older than they are: no connection and no substream
 * of a user ends with an actor.
 */
public final class PeerSupervisor extends AbstractMatchingBehavior<PeerSupervisor.Command> {

  private static final double JITTER = 0.2;

  /**
   * Messages kept for a child that is about to be started again. Pekko keeps 1,000 and drops the
   * rest in silence, which users would wait for in vain; what remote peers cause has its credit.
   */
  private static final int KEPT = Integer.MAX_VALUE;

  private static final Duration LOOK_INTERVAL = Duration.ofSeconds(5);

  /** Neighbours drop what a peer does not take for longer. */
  private static final long STANDSTILL_MS = 5_000;

  /** What others have opened and users serve, among the modules that have yet to end. */
  private static final String SERVED = "substreams of others";

  private static final String OPEN =
      "whoever reaches {} may join, read and publish: give all members a network key"
          + " (kaiku.node.network-key-file; `kaiku key network FILE` makes one) or list them"
          + " (kaiku.node.members-file)";

  private static final String UNDIALABLE =
      "other hosts cannot dial this peer: its listen addresses {} yield only loopback addresses."
          + " On an IPv6-only host, listen on /ip6/:: instead of /ip4/0.0.0.0 (kaiku.node.listen);"
          + " otherwise check the network interfaces, or set kaiku.node.announce";

  /** What the supervisor is told. */
  public sealed interface Command {}

  /** Stop the peer in order. */
  public record Stop() implements Command {}

  /** Something that the supervisor has still to do. */
  private record Step(Supplier<Behavior<Command>> step) implements Command {}

  private record Child<X>(String name, Supplier<Behavior<X>> behavior, Slot<X> slot) {}

  private final PeerHandle peer;
  private final PeerConfig config;
  private final TimerScheduler<Command> timers;
  private final CompletableFuture<PeerHandle> started;
  private final AnchoredClock clock;
  private final Set<String> unflushed = new LinkedHashSet<>();
  private long lookedMs;
  private boolean stopping;
  private boolean awaitingReceipt;
  private boolean closing;
  private Throwable startFailure =
      new IllegalStateException("the peer was stopped while it started");

  /**
   * Starts a peer as an actor of its own below the system.
   *
   * @return the peer, listening; fails with {@link io.kaiku.kernel.net.TransportException} if an
   *     address cannot be bound, and then nothing is left behind: what was bound is free again
   */
  public static CompletionStage<PeerHandle> start(ActorSystem<?> system, PeerSettings settings) {
    CompletableFuture<PeerHandle> started = new CompletableFuture<>();
    String name =
        "kaiku-" + settings.identity().peerId() + "-" + Long.toHexString(System.nanoTime());
    try {
      var unused = system.systemActorOf(create(settings, started), name, Props.empty());
    } catch (IllegalStateException ended) {
      started.completeExceptionally(
          new IllegalStateException(
              "the ActorSystem " + system.name() + " has ended; start the peer on a running one",
              ended));
    }
    return started;
  }

  /**
   * The behavior of a peer, for those who spawn it themselves; {@code started} is completed by it.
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
                  } catch (UnusableFileException refused) {
                    started.completeExceptionally(refused);
                    return Behaviors.stopped();
                  } catch (RuntimeException | Error impossible) {
                    started.completeExceptionally(impossible);
                    throw impossible;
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
    this.timers = timers;
    this.started = started;
    this.clock = peer.tools().clock();
    Peerstore peers = new Peerstore(peer.id(), config.swarm().peerstore());
    PeerstorePersistence notes = PeerstorePersistence.read(peer.notesOf("peerstore"), peers);
    Supplier<Behavior<Peerbook.Update>> peerstore =
        () -> PeerstoreActor.create(peers, notes, clock, peer.hub.table());
    spawn(new Child<>("peerstore", peerstore, peer.peerstoreActor));
    spawn(new Child<>("swarm", () -> SwarmActor.create(peer.hub, restart()), peer.swarmActor));
    peer.settings.modules().forEach(this::spawnModule);
    lookedMs = clock.nowMs();
    timers.startTimerWithFixedDelay(new Step(this::look), LOOK_INTERVAL);
    tellWhen(peer.hub.listen(), this::bound);
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    return switch (command) {
      case Stop() -> stop();
      case Step(var step) -> step.get();
    };
  }

  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal instanceof PostStop) {
      var unusedDrain = peer.hub.stopAccepting();
      var unused = peer.hub.closeAll();
      started.completeExceptionally(startFailure);
      peer.ended(stopping);
    }
    return this;
  }

  /** Goes on in the actor when the stage is over, with what went wrong. */
  private void tellWhen(
      CompletionStage<Void> over, Function<@Nullable Throwable, Behavior<Command>> next) {
    var self = getContext().getSelf();
    var unused =
        over.whenComplete((nothing, failure) -> self.tell(new Step(() -> next.apply(failure))));
  }

  /** Goes on after this time, if the same step is not begun anew. */
  private void after(Duration delay, Object key, Supplier<Behavior<Command>> step) {
    timers.startSingleTimer(key, new Step(step), delay);
  }

  /** Asks the module for a behavior at every start, so that an incarnation inherits nothing. */
  private <X> void spawnModule(ProtocolModule<X> module) {
    Supplier<Behavior<X>> incarnations =
        () -> Behaviors.setup(actor -> module.behavior(peer.context(module)));
    spawn(new Child<>(module.name(), incarnations, peer.protocol(module)));
  }

  private <X> void spawn(Child<X> child) {
    Behavior<X> supervised = Behaviors.supervise(child.behavior().get()).onFailure(restart());
    ActorRef<X> actor = getContext().spawn(supervised, child.name());
    getContext().watchWith(actor, new Step(() -> childStopped(child)));
    child.slot().replace(actor);
  }

  private SupervisorStrategy restart() {
    PeerConfig.Restart restart = config.restart();
    return SupervisorStrategy.restartWithBackoff(restart.minBackoff(), restart.maxBackoff(), JITTER)
        .withResetBackoffAfter(restart.maxBackoff())
        .withStashCapacity(KEPT);
  }

  private Behavior<Command> look() {
    clock.catchUp(System.currentTimeMillis());
    long stoodStillMs = clock.nowMs() - lookedMs - LOOK_INTERVAL.toMillis();
    if (stoodStillMs > STANDSTILL_MS) {
      getContext()
          .getLog()
          .warn(
              "this process stood still for {} s: it was stopped or starved, or its machine slept;"
                  + " events of that time may be missing",
              stoodStillMs / 1_000);
    }
    lookedMs = clock.nowMs();
    peer.tools().log().summarise();
    if (!config.swarm().access().membership().isOpen()) {
      var unused = Thread.ofVirtual().name("kaiku-members").start(peer::lookForMembers);
    }
    return this;
  }

  private Behavior<Command> bound(@Nullable Throwable failure) {
    if (failure == null) {
      List<Multiaddr> addresses = peer.self().listenAddresses();
      getContext().getLog().info("peer {} listens on {}", peer.id(), addresses);
      if (config.swarm().access().isOpen() && addresses.stream().anyMatch(this::isBeyondHost)) {
        getContext().getLog().warn(OPEN, addresses);
      }
      if (isUndialable()) {
        getContext().getLog().warn(UNDIALABLE, config.listen());
      }
      started.complete(peer);
      return this;
    }
    startFailure = SwarmException.causeOf(failure);
    stopping = true;
    after(config.shutdown().deadline(), "deadline", this::deadlineOver);
    return closeConnections();
  }

  /** Returns whether wildcard listeners were configured but yield only loopback addresses. */
  private boolean isUndialable() {
    return config.announce().isEmpty()
        && config.listen().stream().anyMatch(at -> at.scope() == AddressScope.UNSPECIFIED)
        && peer.self().listenAddresses().stream().noneMatch(this::isBeyondHost);
  }

  private boolean isBeyondHost(Multiaddr address) {
    return address.scope() != AddressScope.LOOPBACK;
  }

  /** Nobody stops a child but this supervisor when it stops itself, so somebody killed it. */
  private Behavior<Command> childStopped(Child<?> child) {
    if (!stopping) {
      peer.tools().counters().count("child.replaced");
      getContext()
          .getLog()
          .warn("child {} of peer {} was stopped; it is replaced", child.name(), peer.id());
      after(config.restart().minBackoff(), child, () -> replace(child));
    }
    return this;
  }

  private Behavior<Command> replace(Child<?> child) {
    if (!stopping) {
      spawn(child);
    }
    return this;
  }

  private Behavior<Command> stop() {
    if (stopping) {
      return this;
    }
    stopping = true;
    after(config.shutdown().deadline(), "deadline", this::deadlineOver);
    after(config.shutdown().flush(), "flush", this::awaitReceipt);
    unflushed.add(SERVED);
    tellWhen(peer.hub.stopAccepting(), failure -> flushed(SERVED));
    peer.settings.modules().forEach(this::sayFarewell);
    return this;
  }

  private <X> void sayFarewell(ProtocolModule<X> module) {
    var self = getContext().getSelf();
    String name = module.name();
    Optional<X> farewell = module.farewell(() -> self.tell(new Step(() -> flushed(name))));
    if (farewell.isPresent()) {
      unflushed.add(name);
      peer.protocol(module).tell(farewell.get());
    }
  }

  private Behavior<Command> flushed(String module) {
    return unflushed.remove(module) && unflushed.isEmpty() ? awaitReceipt() : this;
  }

  private Behavior<Command> awaitReceipt() {
    if (!awaitingReceipt) {
      awaitingReceipt = true;
      if (!unflushed.isEmpty()) {
        getContext().getLog().info("peer {} stops before {} have ended", peer.id(), unflushed);
      }
      after(config.shutdown().receipt(), "receipt", this::closeConnections);
      tellWhen(peer.hub.received(), failure -> closeConnections());
    }
    return this;
  }

  private Behavior<Command> closeConnections() {
    if (!closing) {
      closing = true;
      tellWhen(peer.hub.closeAll(), failure -> Behaviors.stopped());
    }
    return this;
  }

  private Behavior<Command> deadlineOver() {
    Duration deadline = config.shutdown().deadline();
    getContext()
        .getLog()
        .warn("peer {} took more than {} to stop; what is open is abandoned", peer.id(), deadline);
    return Behaviors.stopped();
  }
}
