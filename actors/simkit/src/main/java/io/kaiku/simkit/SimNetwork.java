package io.kaiku.simkit;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.simkit.SimPeer.Link;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A deterministic discrete-event simulation of a network in which every peer runs a protocol {@link
 * Machine}. Time is virtual and all randomness derives from the seed, so a failed run can be
 * reproduced from its seed, and identical runs have the same {@link #traceHash}.
 *
 * <pre>{@code
 * SimNetwork<Command, Message, Timer, Event> network =
 *     SimNetwork.seeded(42, (self, random) -> new MyProtocol(self, random));
 * network.latency(Latency.uniform(5, 50)).add(100).wire(Topology.randomRegular(6));
 * network.command(network.peer(0), command);
 * network.runForMs(10_000);
 * }</pre>
 *
 * <p>A link is a simulated connection between two peers. Messages on a link arrive in order. A peer
 * keeps its state machine during a {@link #partition}, but gets a new one on {@link #restart} and
 * {@link #relaunch}.
 *
 * <p>Not thread-safe. State machines and callbacks run on the calling thread. If one of them throws
 * during a run, the run fails with an {@link AssertionError} that includes the seed and the virtual
 * time.
 */
public final class SimNetwork<C, M, T, E> {
  private static final int TRACE_EMIT = 6;

  private final long seed;
  private final BiFunction<PeerId, RandomGenerator, Machine<C, M, T, E>> spawn;
  private final SplittableRandom root;
  private final RandomGenerator random;
  private final EventQueue<Runnable> queue = new EventQueue<>();
  private final List<SimPeer<C, M, T, E>> peers = new ArrayList<>();
  private final Map<PeerId, SimPeer<C, M, T, E>> byId = new LinkedHashMap<>();
  private final Outbox<M, T, E> outbox = new Outbox<>();
  private final List<Watcher<C, M, T, E>> watchers = new ArrayList<>();
  private final List<Runnable> invariants = new ArrayList<>();

  private Latency latency = Latency.constant(1);
  private Loss<? super M> loss = Loss.none();
  private ToLongFunction<? super M> digest = message -> 0;
  private String protocol = "/sim/1.0.0";
  private int roundTripsToConnect;
  private long detectAfterMs;
  private long requestTimeoutMs = 10_000;

  /** Assigns each peer to a side of the partition. Peers on different sides cannot connect. */
  private Predicate<SimPeer<C, M, T, E>> side = peer -> true;

  /** The outbound links that the partition has closed, which {@link #heal} dials again. */
  private final List<Link<C, M, T, E>> cutByPartition = new ArrayList<>();

  private BiConsumer<SimPeer<C, M, T, E>, E> eventListener = (peer, event) -> {};
  private final Map<Long, PendingRequest<C, M, T, E>> pendingRequests = new LinkedHashMap<>();
  private long lastRequestId;
  private long trace = 0x9E3779B97F4A7C15L;
  private long steps;
  private long sent;
  private long lost;
  private long cut;
  private long unroutable;
  private long drops;

  /** A request that has not yet received its response. */
  private record PendingRequest<C, M, T, E>(
      SimPeer<C, M, T, E> requester, Consumer<M> onResponse, Consumer<Reason> onFailure) {}

  /**
   * Delivers timers and responses to one incarnation of a state machine, and drops them once that
   * state machine has been replaced.
   */
  @FunctionalInterface
  private interface Incarnation<C, M, T> {
    void deliver(In<C, M, T> in);
  }

  /** Observes every input of every peer, together with the effects that it caused. */
  @FunctionalInterface
  public interface Watcher<C, M, T, E> {
    /**
     * Receives one input before its effects are performed. {@code in} and {@code out} are valid
     * only during this call.
     */
    void saw(SimPeer<C, M, T, E> peer, In<C, M, T> in, Iterable<Out<M, T, E>> out, long nowMs);
  }

  /**
   * The counters of a simulation.
   *
   * @param steps the inputs handled by all state machines
   * @param sent the messages sent over a link
   * @param lost the one-way messages that the loss model dropped
   * @param cut the messages that were in flight when their link closed
   * @param unroutable the messages addressed to a peer that was not connected
   * @param drops the disconnects that state machines requested
   */
  public record Stats(long steps, long sent, long lost, long cut, long unroutable, long drops) {}

  private SimNetwork(long seed, BiFunction<PeerId, RandomGenerator, Machine<C, M, T, E>> spawn) {
    this.seed = seed;
    this.spawn = spawn;
    this.root = new SplittableRandom(seed);
    this.random = root.split();
  }

  /**
   * Creates a network without peers.
   *
   * @param seed determines all random choices
   * @param spawn creates a peer's state machine when the peer is added and whenever it restarts. It
   *     receives the peer's ID and the peer's own random generator.
   */
  public static <C, M, T, E> SimNetwork<C, M, T, E> seeded(
      long seed, BiFunction<PeerId, RandomGenerator, Machine<C, M, T, E>> spawn) {
    return new SimNetwork<>(seed, spawn);
  }

  /** Sets the latency of messages that are sent from now on. The default is 1 ms. */
  public SimNetwork<C, M, T, E> latency(Latency latency) {
    this.latency = latency;
    return this;
  }

  /** Sets the loss model for messages that are sent from now on. By default none are lost. */
  public SimNetwork<C, M, T, E> loss(Loss<? super M> loss) {
    this.loss = loss;
    return this;
  }

  /**
   * Sets the function that hashes a message for {@link #traceHash}. It must not depend on object
   * identity, as the hash code of an enum does. By default, only the sender, receiver and time are
   * hashed.
   */
  public SimNetwork<C, M, T, E> digest(ToLongFunction<? super M> digest) {
    this.digest = digest;
    return this;
  }

  /** Sets the protocol ID that new links report in their {@link PeerLink}. */
  public SimNetwork<C, M, T, E> protocol(String protocol) {
    this.protocol = protocol;
    return this;
  }

  /** Sets the timeout of requests, in milliseconds. The default is 10 seconds. */
  public SimNetwork<C, M, T, E> answerWithinMs(long timeoutMs) {
    this.requestTimeoutMs = timeoutMs;
    return this;
  }

  /**
   * Sets the number of extra round trips that a request takes if its peer is not yet connected. The
   * default is 0.
   */
  public SimNetwork<C, M, T, E> roundTripsToConnect(int count) {
    this.roundTripsToConnect = count;
    return this;
  }

  /** Sets how long the neighbours of a killed peer take to detect the failure. The default is 0. */
  public SimNetwork<C, M, T, E> detectAfterMs(long delayMs) {
    this.detectAfterMs = delayMs;
    return this;
  }

  /** Adds a watcher, which observes every step. */
  public SimNetwork<C, M, T, E> watch(Watcher<C, M, T, E> watcher) {
    watchers.add(watcher);
    return this;
  }

  /**
   * Sets the listener for the events that state machines emit, replacing any previous one. It is
   * called while the state machine's effects are performed, in their order.
   */
  public SimNetwork<C, M, T, E> told(BiConsumer<SimPeer<C, M, T, E>, E> listener) {
    eventListener = listener;
    return this;
  }

  /**
   * Adds an invariant that is checked every {@code everySteps} steps. It reports a violation by
   * throwing.
   */
  public SimNetwork<C, M, T, E> always(int everySteps, Runnable check) {
    invariants.add(
        () -> {
          if (steps % everySteps == 0) {
            check.run();
          }
        });
    return this;
  }

  /** Adds an unconnected peer with a generated ID; see {@link SimPeer#numbered}. */
  public SimPeer<C, M, T, E> add() {
    return add(SimPeer.numbered(peers.size()));
  }

  /**
   * Adds an unconnected peer with the given ID, for example one whose private key the test has.
   *
   * @throws IllegalArgumentException if the network already has a peer with this ID
   */
  public SimPeer<C, M, T, E> add(PeerId id) {
    if (byId.containsKey(id)) {
      throw new IllegalArgumentException("peer " + id + " is already in the network");
    }
    var peer = new SimPeer<C, M, T, E>(peers.size(), id, root.split());
    peer.machine = spawn.apply(peer.id(), peer.random);
    peers.add(peer);
    byId.put(peer.id(), peer);
    return peer;
  }

  /** Adds {@code count} unconnected peers. */
  public SimNetwork<C, M, T, E> add(int count) {
    for (int i = 0; i < count; i++) {
      add();
    }
    return this;
  }

  /** Returns an unmodifiable view of all peers, including killed ones, in index order. */
  public List<SimPeer<C, M, T, E>> peers() {
    return Collections.unmodifiableList(peers);
  }

  /** Returns the peer with the given index. */
  public SimPeer<C, M, T, E> peer(int index) {
    return peers.get(index);
  }

  /** Connects the peers according to a topology. */
  public SimNetwork<C, M, T, E> wire(Topology topology) {
    topology.edges(peers.size(), random, (from, to) -> connect(peers.get(from), peers.get(to)));
    return this;
  }

  /**
   * Connects two peers.
   *
   * @return false if they are the same peer or already connected, if either has been killed, or if
   *     a partition separates them
   */
  public boolean connect(SimPeer<C, M, T, E> dialer, SimPeer<C, M, T, E> listener) {
    if (dialer == listener
        || !dialer.alive()
        || !listener.alive()
        || dialer.connectedTo(listener)
        || isPartitioned(dialer, listener)) {
      return false;
    }
    replaceOldLink(dialer, listener);
    replaceOldLink(listener, dialer);
    openLink(dialer, listener, Direction.OUTBOUND);
    openLink(listener, dialer, Direction.INBOUND);
    return true;
  }

  /** Closes the link between two peers. Both detect it immediately. */
  public void disconnect(SimPeer<C, M, T, E> a, SimPeer<C, M, T, E> b) {
    closeLink(a, b, 0);
    closeLink(b, a, 0);
  }

  /**
   * Stops a peer as if its process had been killed. Its neighbours detect it after {@link
   * #detectAfterMs}.
   */
  public void kill(SimPeer<C, M, T, E> peer) {
    if (!peer.alive()) {
      return;
    }
    peer.machine = null;
    peer.incarnation++;
    peer.formerNeighbours =
        peer.links.values().stream().filter(link -> link.up).map(link -> link.remote).toList();
    for (SimPeer<C, M, T, E> neighbour : peer.formerNeighbours) {
      closeLink(neighbour, peer, detectAfterMs);
      closeLink(peer, neighbour, 0);
    }
    peer.links.values().forEach(link -> link.downNotified = true);
    peer.links.clear();
  }

  /**
   * Restarts a killed peer with a new state machine, and reconnects it to its former neighbours.
   */
  public void restart(SimPeer<C, M, T, E> peer) {
    if (!peer.alive()) {
      peer.machine = spawn.apply(peer.id(), peer.random);
      peer.formerNeighbours.forEach(neighbour -> connect(peer, neighbour));
      peer.formerNeighbours = List.of();
    }
  }

  /**
   * Replaces the state machine of a running peer, as a supervisor does after a crash. Its timers
   * are discarded and its links stay open. The new state machine receives {@link In.PeerUp} for
   * each link, and each neighbour receives {@link In.PeerDown} followed by {@link In.PeerUp}.
   */
  public void relaunch(SimPeer<C, M, T, E> peer) {
    peer.incarnation++;
    peer.machine = spawn.apply(peer.id(), peer.random);
    for (Link<C, M, T, E> link : List.copyOf(peer.links.values())) {
      Link<C, M, T, E> back = link.remote.links.get(peer.id());
      if (back != null && back.upNotified) {
        step(link.remote, peer.index(), new In.PeerDown<>(peer.id()));
        notifyUp(back);
      }
      if (link.upNotified) {
        notifyUp(link);
      }
    }
  }

  /**
   * Closes all links between the peers that match the predicate and those that do not, and prevents
   * new ones until {@link #heal}.
   */
  public void partition(Predicate<SimPeer<C, M, T, E>> side) {
    this.side = side;
    for (SimPeer<C, M, T, E> peer : peers) {
      for (Link<C, M, T, E> link : peer.links.values()) {
        if (link.up
            && link.info.direction() == Direction.OUTBOUND
            && isPartitioned(peer, link.remote)) {
          cutByPartition.add(link);
          disconnect(peer, link.remote);
        }
      }
    }
  }

  /** Ends the partition and restores the links that it closed. */
  public void heal() {
    side = peer -> true;
    cutByPartition.forEach(link -> connect(link.local, link.remote));
    cutByPartition.clear();
  }

  /** Schedules a command for a peer's state machine at the current virtual time. */
  public void command(SimPeer<C, M, T, E> peer, C command) {
    after(0, () -> step(peer, 0, new In.Do<>(command)));
  }

  /**
   * Runs an additional state machine for a peer, like a child actor, until the peer's current state
   * machine is killed or replaced. The child sends messages and requests as that peer, but receives
   * no connection events.
   *
   * @param events receives the child's events, and returns false to stop the child
   * @return a consumer that passes commands to the child
   */
  public <D, U, F> Consumer<D> child(
      SimPeer<C, M, T, E> peer, Machine<D, M, U, F> machine, Predicate<F> events) {
    int incarnation = peer.incarnation;
    var effects = new Outbox<M, U, F>();
    var child =
        new Incarnation<D, M, U>() {
          private boolean stopped;

          @Override
          public void deliver(In<D, M, U> in) {
            if (peer.incarnation == incarnation && !stopped) {
              traceStep(peer, 0, in);
              machine.handle(in, queue.nowMs(), effects);
              effects.drain(
                  effect ->
                      perform(
                          peer, effect, this, event -> stopped = stopped || !events.test(event)));
              steps++;
            }
          }
        };
    return command -> after(0, () -> child.deliver(new In.Do<>(command)));
  }

  /** Schedules an action after a delay in virtual time. */
  public void after(long delayMs, Runnable action) {
    queue.add(queue.nowMs() + delayMs, action);
  }

  /** Runs the simulation for a duration of virtual time. */
  public SimNetwork<C, M, T, E> runForMs(long durationMs) {
    runUntil(() -> false, durationMs);
    return this;
  }

  /**
   * Runs the simulation until the condition is true or {@code atMostMs} of virtual time have
   * passed.
   *
   * @return whether the condition is true
   */
  public boolean runUntil(BooleanSupplier condition, long atMostMs) {
    long endMs = queue.nowMs() + atMostMs;
    while (!condition.getAsBoolean()) {
      Runnable next = queue.pollUntil(endMs);
      if (next == null) {
        return condition.getAsBoolean();
      }
      try {
        next.run();
      } catch (RuntimeException | AssertionError failure) {
        throw new SimFailure(seed, queue.nowMs(), steps, failure);
      }
    }
    return true;
  }

  /** Returns the virtual time in milliseconds since the network was created. */
  public long nowMs() {
    return queue.nowMs();
  }

  /** Returns the current counters. */
  public Stats stats() {
    return new Stats(steps, sent, lost, cut, unroutable, drops);
  }

  /** Returns a hash of all steps so far, including their peers, times and order. */
  public long traceHash() {
    return trace;
  }

  /** Mixes a value into the trace hash. The result depends on the order of the values. */
  private void fold(long value) {
    long mixed = (trace ^ value) * 0xBF58476D1CE4E5B9L;
    mixed = (mixed ^ (mixed >>> 29)) * 0x94D049BB133111EBL;
    trace = mixed ^ (mixed >>> 32);
  }

  /** Adds a step to the trace hash. {@code other} is the index of the input's sender, or 0. */
  private void traceStep(SimPeer<C, M, T, E> peer, int other, In<?, ?, ?> in) {
    int kind =
        switch (in) {
          case In.Received<?, ?, ?> received -> 1;
          case In.Fired<?, ?, ?> fired -> 2;
          case In.Do<?, ?, ?> command -> 3;
          case In.PeerUp<?, ?, ?> up -> 4;
          case In.PeerDown<?, ?, ?> down -> 5;
          case In.Unreachable<?, ?, ?> unreachable -> 7;
          case In.Asked<?, ?, ?> asked -> 8;
          case In.Answered<?, ?, ?> answered -> 9;
          case In.Failed<?, ?, ?> failed -> 10;
        };
    fold(queue.nowMs() * 31 + kind);
    fold(((long) peer.index() << 32) | other);
  }

  private boolean isPartitioned(SimPeer<C, M, T, E> a, SimPeer<C, M, T, E> b) {
    return side.test(a) != side.test(b);
  }

  private void openLink(
      SimPeer<C, M, T, E> local, SimPeer<C, M, T, E> remote, Direction direction) {
    Multiaddr address = Multiaddr.of("/memory/" + (remote.index() + 1));
    var link = new Link<>(local, remote, new PeerLink(direction, protocol, false, address));
    local.links.put(remote.id(), link);
    after(0, () -> notifyUp(link));
  }

  private void closeLink(
      SimPeer<C, M, T, E> local, SimPeer<C, M, T, E> remote, long detectionDelayMs) {
    Link<C, M, T, E> link = local.links.get(remote.id());
    if (link != null && link.up) {
      link.up = false;
      after(detectionDelayMs, () -> notifyDown(link));
    }
  }

  /**
   * Notifies the local peer that its previous link to the remote peer is down, if it has not
   * detected that yet. Called when a new link is about to replace that one.
   */
  private void replaceOldLink(SimPeer<C, M, T, E> local, SimPeer<C, M, T, E> remote) {
    Link<C, M, T, E> old = local.links.get(remote.id());
    if (old != null) {
      after(0, () -> notifyDown(old));
    }
  }

  private void notifyUp(Link<C, M, T, E> link) {
    if (link.up) {
      link.upNotified = true;
      step(link.local, link.remote.index(), new In.PeerUp<>(link.remote.id(), link.info));
    }
  }

  private void notifyDown(Link<C, M, T, E> link) {
    if (!link.downNotified) {
      link.downNotified = true;
      link.local.links.remove(link.remote.id(), link);
      if (link.upNotified) {
        step(link.local, link.remote.index(), new In.PeerDown<>(link.remote.id()));
      }
    }
  }

  private void step(SimPeer<C, M, T, E> peer, int other, In<C, M, T> in) {
    Machine<C, M, T, E> machine = peer.machine;
    if (machine == null) {
      return;
    }
    long nowMs = queue.nowMs();
    traceStep(peer, other, in);
    machine.handle(in, nowMs, outbox);
    for (Watcher<C, M, T, E> watcher : watchers) {
      watcher.saw(peer, in, outbox.effects(), nowMs);
    }
    int incarnation = peer.incarnation;
    Incarnation<C, M, T> self =
        input -> {
          if (peer.incarnation == incarnation) {
            step(peer, 0, input);
          }
        };
    outbox.drain(effect -> perform(peer, effect, self, event -> eventListener.accept(peer, event)));
    steps++;
    invariants.forEach(Runnable::run);
  }

  private <D, U, F> void perform(
      SimPeer<C, M, T, E> peer,
      Out<M, U, F> effect,
      Incarnation<D, M, U> self,
      Consumer<F> events) {
    switch (effect) {
      case Out.Send<M, U, F>(var to, var message) -> send(peer, to, message);
      case Out.After<M, U, F>(var delayMs, var timer) ->
          after(delayMs, () -> self.deliver(new In.Fired<>(timer)));
      case Out.Emit<M, U, F>(var event) -> {
        fold(TRACE_EMIT);
        events.accept(event);
      }
      case Out.Dial<M, U, F>(var target) -> {
        if (connectIfNeeded(peer, target) == null) {
          Reason reason = new Reason(ErrorCode.NO_ERROR, "the peer is unreachable");
          after(
              latencyBetween(peer, peer), () -> self.deliver(new In.Unreachable<>(target, reason)));
        }
      }
      case Out.Ask<M, U, F>(var to, long exchange, M request) ->
          sendRequest(
              peer,
              to,
              request,
              response -> self.deliver(new In.Answered<>(exchange, response)),
              reason -> self.deliver(new In.Failed<>(exchange, reason)));
      case Out.Reply<M, U, F>(long exchange, M response) -> sendResponse(peer, exchange, response);
      case Out.Drop<M, U, F>(var target, var reason) -> {
        drops++;
        SimPeer<C, M, T, E> other = byId.get(target);
        if (other != null) {
          disconnect(peer, other);
        }
      }
    }
  }

  /** Returns the target peer, connecting to it if necessary, or null if it is unreachable. */
  private @Nullable SimPeer<C, M, T, E> connectIfNeeded(SimPeer<C, M, T, E> from, PeerId to) {
    SimPeer<C, M, T, E> other = byId.get(to);
    return other != null && (from.connectedTo(other) || connect(from, other)) ? other : null;
  }

  /**
   * Sends a request, connecting first if necessary. The request is subject to loss and to the
   * timeout.
   */
  private void sendRequest(
      SimPeer<C, M, T, E> from,
      PeerId to,
      M request,
      Consumer<M> onResponse,
      Consumer<Reason> onFailure) {
    long requestId = ++lastRequestId;
    pendingRequests.put(requestId, new PendingRequest<>(from, onResponse, onFailure));
    after(requestTimeoutMs, () -> failRequest(requestId));
    int handshakeTrips = from.links.containsKey(to) ? 0 : 2 * roundTripsToConnect;
    SimPeer<C, M, T, E> other = connectIfNeeded(from, to);
    if (other == null) {
      after(latencyBetween(from, from), () -> failRequest(requestId));
    } else if (!loss.loses(request, random)) {
      sent++;
      long delayMs = latencyBetween(from, other);
      for (int i = 0; i < handshakeTrips; i++) {
        delayMs += latencyBetween(from, other);
      }
      after(
          delayMs,
          () -> {
            fold(digest.applyAsLong(request));
            step(other, from.index(), new In.Asked<>(from.id(), requestId, request));
          });
    }
  }

  private void sendResponse(SimPeer<C, M, T, E> from, long requestId, M response) {
    PendingRequest<C, M, T, E> request = pendingRequests.get(requestId);
    if (request != null && !loss.loses(response, random)) {
      sent++;
      after(
          latencyBetween(from, request.requester()),
          () -> {
            if (pendingRequests.remove(requestId) != null) {
              fold(digest.applyAsLong(response));
              request.onResponse().accept(response);
            }
          });
    }
  }

  private void failRequest(long requestId) {
    PendingRequest<C, M, T, E> request = pendingRequests.remove(requestId);
    if (request != null) {
      request.onFailure().accept(new Reason(ErrorCode.NO_ERROR, "no response was received"));
    }
  }

  private long latencyBetween(SimPeer<C, M, T, E> from, SimPeer<C, M, T, E> to) {
    return latency.delayMs(from.index(), to.index(), random);
  }

  private void send(SimPeer<C, M, T, E> from, PeerId to, M message) {
    Link<C, M, T, E> link = from.links.get(to);
    if (link == null || !link.up) {
      unroutable++;
      return;
    }
    sent++;
    if (loss.loses(message, random)) {
      lost++;
      return;
    }
    long arrivalMs = queue.nowMs() + latencyBetween(from, link.remote);
    link.lastArrivalMs = Math.max(arrivalMs, link.lastArrivalMs);
    queue.add(link.lastArrivalMs, () -> arrive(link, message));
  }

  private void arrive(Link<C, M, T, E> link, M message) {
    if (link.up) {
      fold(digest.applyAsLong(message));
      step(link.remote, link.local.index(), new In.Received<>(link.local.id(), message));
    } else {
      cut++;
    }
  }
}
