package io.kaiku.nat.dcutr.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.net.Connection;
import io.kaiku.nat.dcutr.core.HolePunchMessage;
import io.kaiku.nat.dcutr.core.HolePuncher;
import io.kaiku.nat.dcutr.core.HolePuncher.Command;
import io.kaiku.nat.dcutr.core.HolePuncher.ConnectionInfo;
import io.kaiku.nat.dcutr.core.HolePuncher.Event;
import io.kaiku.nat.dcutr.core.HolePuncher.LocalCandidates;
import io.kaiku.nat.dcutr.core.HolePuncher.SignalledConnect;
import io.kaiku.nat.dcutr.core.HolePuncher.SignalledOutcome;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.reach.dcutr.Upgrades.Attempt;
import io.kaiku.reach.nat.StunMessage;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a {@link HolePuncher}, with a child actor per attempt. One instance serves one peer. */
public final class DcutrModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(DcutrModule.class);
  private static final int MAX_HISTORY = 64;

  /** The longest time that {@link Swarm#upgraded} waits for a hole punch. */
  private static final long AWAIT_TIMEOUT_MS = 20_000;

  /** The timeout of {@link #signal}, which expires only if the actor is restarting. */
  private static final long SIGNAL_TIMEOUT_MS = 3_000;

  private final int openerTtl;
  private final boolean allowPrivate;
  private final Supplier<CompletionStage<List<Port>>> refreshPorts;
  private volatile List<Attempt> attempts = List.of();
  private volatile @Nullable ActorAdapter current;

  /**
   * Creates the module; see {@link HolePuncher} for the first two parameters.
   *
   * @param refreshPorts determines the current external addresses of the local ports
   */
  public DcutrModule(
      int openerTtl, boolean allowPrivate, Supplier<CompletionStage<List<Port>>> refreshPorts) {
    this.openerTtl = openerTtl;
    this.allowPrivate = allowPrivate;
    this.refreshPorts = refreshPorts;
  }

  /** Returns the most recent attempts, newest first. */
  public List<Attempt> attempts() {
    return attempts;
  }

  /** Returns the candidates for a CONNECT that travels over a signalling channel. Never fails. */
  public CompletionStage<LocalCandidates> localCandidates(RandomGenerator random) {
    Bytes token = StunMessage.newId(random);
    return current == null
        ? CompletableFuture.completedStage(new LocalCandidates(List.of(), token))
        : refreshPorts.get().thenApply(ports -> new LocalCandidates(ports, token));
  }

  /**
   * Passes a CONNECT from a signalling channel to the state machine. Never fails: if hole punching
   * is disabled or the actor is restarting, no attempt begins.
   */
  public CompletionStage<SignalledOutcome> signal(SignalledConnect connect) {
    var none = new SignalledOutcome(connect.local().token(), connect.local().request(), false);
    ActorAdapter shell = current;
    if (shell == null) {
      return CompletableFuture.completedStage(none);
    }
    CompletableFuture<SignalledOutcome> result = new CompletableFuture<>();
    shell.signal(connect, result);
    return result.completeOnTimeout(none, SIGNAL_TIMEOUT_MS, TimeUnit.MILLISECONDS);
  }

  /** Passes a SYNC from a signalling channel to the state machine. */
  public void signalSync(PeerId peer) {
    ActorAdapter shell = current;
    if (shell != null) {
      shell.signalSync(peer);
    }
  }

  @Override
  public String name() {
    return "dcutr";
  }

  @Override
  public List<String> protocols() {
    return List.of(HolePunchMessage.ID);
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Command, HolePunchMessage, HolePuncher.Timer, Event> {
    private final Swarm swarm = context.swarm();
    private final PunchActors punches = new PunchActors(context, children());
    private final Map<PeerId, CompletableFuture<Void>> waiters = new HashMap<>();
    private final Map<Bytes, CompletableFuture<SignalledOutcome>> signalled = new HashMap<>();
    private final HolePuncher machine;

    ActorAdapter(Incarnation<Command, HolePunchMessage> incarnation) {
      super(incarnation);
      int ttl = swarm.limitsHops() ? openerTtl : 0;
      machine =
          new HolePuncher(
              context.localPeer(), ttl, allowPrivate, swarm.beliefs(), context.tools().random());
      onPeerChanged(this::peerChanged);
      onStart(() -> current = this);
      onStart(
          () ->
              swarm.stunPorts().ifPresent(ports -> onStop(ports.receive(punches::onPacket)::run)));
      onStart(() -> swarm.upgradesBy(this::awaitUpgrade));
      onStop(() -> swarm.upgradesBy(CompletableFuture::completedFuture));
      onStop(() -> waiters.values().forEach(waiter -> waiter.complete(null)));
    }

    @Override
    public HolePuncher machine() {
      return machine;
    }

    @Override
    public Carrier<HolePunchMessage> carrier() {
      return new DcutrStreamHandler(host(), this::drainPeerChanges);
    }

    @Override
    public List<String> protocols() {
      return List.of(HolePunchMessage.ID);
    }

    private void peerChanged(PeerState state) {
      List<ConnectionInfo> connections =
          state.connections().stream()
              .map(open -> new ConnectionInfo(open.id(), open.direction(), open.remoteAddress()))
              .toList();
      boolean maySupport = !state.identified() || state.protocols().contains(HolePunchMessage.ID);
      command(
          new HolePuncher.PeerChanged(
              state.peer(), connections, state.left().isPresent(), maySupport));
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case HolePuncher.MeasureRtt(PeerId peer, long id, int samples) ->
            connections(peer, List.of(id)).forEach(circuit -> measureRtt(circuit, samples));
        case HolePuncher.RefreshPorts(PeerId peer) ->
            refreshPorts
                .get()
                .thenAccept(ports -> submit(new HolePuncher.PortsRefreshed(peer, ports)));
        case HolePuncher.BeginPunch punch -> punches.begin(punch);
        case HolePuncher.ControlPunch(PeerId peer, var command) -> punches.control(peer, command);
        case HolePuncher.DialAdvertised request -> dialAdvertised(request);
        case HolePuncher.CloseIdleCircuits(PeerId peer, long preferredId, var circuitIds) ->
            connections(peer, List.of(preferredId))
                .forEach(
                    preferred -> preferred.ping().thenRun(() -> closeIfIdle(peer, circuitIds)));
        case HolePuncher.AttemptEnded(Attempt attempt) -> record(attempt);
        case SignalledOutcome outcome ->
            Optional.ofNullable(signalled.remove(outcome.localToken()))
                .ifPresent(result -> result.complete(outcome));
      }
    }

    void signal(SignalledConnect connect, CompletableFuture<SignalledOutcome> result) {
      execute(
          () -> {
            drainPeerChanges();
            signalled.put(connect.local().token(), result);
            command(connect);
          });
    }

    void signalSync(PeerId peer) {
      submit(new HolePuncher.SignalledSync(peer));
    }

    private Stream<Connection> connections(PeerId peer, List<Long> ids) {
      return swarm.peer(peer).stream()
          .flatMap(state -> state.connections().stream())
          .filter(connection -> ids.contains(connection.id()));
    }

    private void measureRtt(Connection circuit, int samples) {
      if (samples > 0) {
        circuit
            .ping()
            .thenAccept(
                rtt -> {
                  submit(new HolePuncher.RttMeasured(circuit.remotePeer(), rtt.toMillis()));
                  measureRtt(circuit, samples - 1);
                });
      }
    }

    private void closeIfIdle(PeerId peer, List<Long> circuitIds) {
      connections(peer, circuitIds)
          .filter(circuit -> circuit.stats().substreamsOpen() == 0)
          .forEach(
              circuit -> circuit.close(ErrorCode.SUPPLANTED, "replaced by a better connection"));
    }

    /** Waits for one round trip first, by which time identify has delivered the addresses. */
    private void dialAdvertised(HolePuncher.DialAdvertised request) {
      PeerId peer = request.peer();
      for (PeerState state : swarm.peer(peer).stream().toList()) {
        state
            .connections()
            .getFirst()
            .ping()
            .thenCompose(
                rtt -> context.peerstore().ask((store, nowMs) -> store.addresses(peer, nowMs)))
            .thenAccept(
                advertised -> {
                  if (request.isWorthDialing(advertised)) {
                    var unused = swarm.dialDirect(peer);
                  }
                });
      }
    }

    private void record(Attempt attempt) {
      attempts = Stream.concat(Stream.of(attempt), attempts.stream()).limit(MAX_HISTORY).toList();
      String counter = "punch." + attempt.outcome().name().toLowerCase(Locale.ROOT);
      context.tools().counters().count(counter);
      if (attempt.outcome() == Upgrades.Outcome.DIRECT) {
        LOG.info("{}", attempt);
      } else {
        context.tools().log().warn(counter, attempt.peer(), attempt::toString);
      }
    }

    /** Implements {@link Swarm#upgraded}. Thread-safe. */
    private CompletionStage<?> awaitUpgrade(PeerId peer) {
      CompletableFuture<PeerId> result = new CompletableFuture<>();
      execute(
          () -> {
            drainPeerChanges();
            var unused =
                waiters
                    .computeIfAbsent(peer, key -> new CompletableFuture<>())
                    .thenRun(() -> result.complete(peer));
            releaseWaiters();
          });
      return result.completeOnTimeout(peer, AWAIT_TIMEOUT_MS, TimeUnit.MILLISECONDS);
    }

    @Override
    public Observer<Command, HolePunchMessage, HolePuncher.Timer, Event> observer() {
      return (in, effects, nowMs) -> {
        if (!waiters.isEmpty()) {
          execute(this::releaseWaiters);
        }
      };
    }

    private void releaseWaiters() {
      waiters
          .entrySet()
          .removeIf(
              waiter -> !machine.isUpgrading(waiter.getKey()) && waiter.getValue().complete(null));
    }
  }
}
