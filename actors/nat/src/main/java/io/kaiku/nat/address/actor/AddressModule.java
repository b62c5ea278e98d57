package io.kaiku.nat.address.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.nat.address.core.NatDetector;
import io.kaiku.nat.address.core.NatDetector.Command;
import io.kaiku.nat.address.core.NatDetector.Event;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.reach.Port;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a {@link NatDetector} and performs its probes and queries. One instance serves one peer. */
public final class AddressModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(AddressModule.class);

  /**
   * The timeout of {@link #refreshPorts}. It is longer than the time that {@link NatDetector} waits
   * for probes, so it expires only if the actor is restarting.
   */
  private static final long REFRESH_TIMEOUT_MS = 3_000;

  /**
   * The maximum number of existing connections on which a restarted actor requests our observed
   * address again, because the earlier observations are lost.
   */
  private static final int MAX_INITIAL_QUERIES = 16;

  private final int minObservers;
  private final boolean allowPrivate;
  private final List<Multiaddr> stunServers;
  private final BiFunction<Connection, Alarms, CompletionStage<Multiaddr>> identify;
  private volatile List<Port> ports = List.of();
  private volatile @Nullable ActorAdapter current;

  /**
   * Creates the module; see {@link NatDetector} for the first two parameters.
   *
   * @param identify requests our observed address from the remote end of a connection
   */
  public AddressModule(
      int minObservers,
      boolean allowPrivate,
      List<Multiaddr> stunServers,
      BiFunction<Connection, Alarms, CompletionStage<Multiaddr>> identify) {
    this.minObservers = minObservers;
    this.allowPrivate = allowPrivate;
    this.stunServers = stunServers;
    this.identify = identify;
  }

  /** Returns the external address and NAT type of each listening port. */
  public List<Port> ports() {
    return ports;
  }

  /** Returns the ports after pending probes have ended, with fresh predictions. Never fails. */
  public CompletionStage<List<Port>> refreshPorts() {
    CompletableFuture<List<Port>> result = new CompletableFuture<>();
    ActorAdapter shell = current;
    if (shell != null) {
      shell.refresh(result);
    }
    return result.completeOnTimeout(ports, REFRESH_TIMEOUT_MS, TimeUnit.MILLISECONDS);
  }

  /** Records the address at which the remote end of a connection observes this peer. */
  public void onObservedAddress(Connection connection, Multiaddr reported) {
    ActorAdapter shell = current;
    if (shell != null) {
      shell.observe(connection, reported);
    }
  }

  @Override
  public String name() {
    return "address";
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Command, Void, NatDetector.Timer, Event> {
    private final StunObserver stun = new StunObserver(context, stunServers);
    private final Map<Long, Connection> observers = new HashMap<>();
    private final List<CompletableFuture<List<Port>>> refreshes = new ArrayList<>();

    ActorAdapter(Incarnation<Command, Void> incarnation) {
      super(incarnation);
      LocalPeer self = context.self();
      onSelfChanged(
          () ->
              command(
                  new NatDetector.SelfChanged(
                      self.listenAddresses(), self.forwarded(), self.verdicts())));
      onPeerChanged(
          state -> {
            var addresses = state.connections().stream().map(Connection::remoteAddress).toList();
            command(new NatDetector.PeerChanged(state.peer(), state.identified(), addresses));
          });
      onStart(this::start);
    }

    private void start() {
      current = this;
      onStop(stun.listen(this::submit));
      context.swarm().peers().stream()
          .flatMap(state -> state.connections().stream())
          .filter(connection -> Port.isOutside(connection.remoteAddress(), allowPrivate))
          .limit(MAX_INITIAL_QUERIES)
          .forEach(this::query);
    }

    @Override
    public NatDetector machine() {
      return new NatDetector(minObservers, allowPrivate, context.tools().clock().nowMs());
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case NatDetector.LookUpAddresses(PeerId peer) ->
            context
                .peerstore()
                .ask((store, nowMs) -> store.addresses(peer, nowMs))
                .thenAccept(addresses -> submit(new NatDetector.PeerAddresses(peer, addresses)));
        case NatDetector.Probe probe -> probe(probe);
        case NatDetector.QueryObserver(long id) ->
            Optional.ofNullable(observers.get(id)).ifPresent(this::query);
        case NatDetector.QueryStunServers(Multiaddr listener) -> stun.query(listener);
        case NatDetector.ObservationHandled(var result) ->
            context.tools().counters().count("observed." + result);
        case NatDetector.NatDetected(Port port) ->
            LOG.info("peer {}: {}", context.localPeer(), port);
        case NatDetector.ExternalAddresses external -> {
          ports = external.ports();
          context.self().observed(external.confirmed(), external.unconfirmed());
        }
        case NatDetector.Refreshed() -> {
          refreshes.forEach(result -> result.complete(ports));
          refreshes.clear();
        }
      }
    }

    void refresh(CompletableFuture<List<Port>> result) {
      execute(
          () -> {
            refreshes.add(result);
            command(new NatDetector.Refresh());
          });
    }

    void observe(Connection connection, Multiaddr reported) {
      long id = connection.id();
      execute(
          () -> {
            Multiaddr local = connection.facts().localAddress();
            command(new NatDetector.Observation(id, connection.remoteAddress(), local, reported));
            if (observers.put(id, connection) == null) {
              var unused = connection.closed().thenRun(() -> execute(() -> onClosed(id)));
            }
          });
    }

    private void onClosed(long connectionId) {
      observers.remove(connectionId);
      command(new NatDetector.ConnectionClosed(connectionId));
    }

    private void probe(NatDetector.Probe probe) {
      CompletionStage<Connection> dialed = context.swarm().dial(probe.dial()).connection();
      var unused =
          dialed
              // Retries once: js-libp2p resets a second identify stream while the first is open.
              .thenCompose(
                  connection -> query(connection).exceptionallyCompose(reset -> query(connection)))
              .whenComplete(
                  (reported, failure) -> {
                    submit(new NatDetector.ProbeResult(probe, Optional.ofNullable(reported)));
                    if (failure != null || !probe.keepsConnection(reported, allowPrivate)) {
                      dialed.thenAccept(
                          connection ->
                              connection.close(ErrorCode.NO_ERROR, "the address probe has ended"));
                    }
                  });
    }

    /** Requests our observed address on a connection and passes it to the {@link NatDetector}. */
    private CompletionStage<Multiaddr> query(Connection connection) {
      return identify
          .apply(connection, context.tools().alarms())
          .thenApply(
              reported -> {
                onObservedAddress(connection, reported);
                return reported;
              });
    }
  }
}
