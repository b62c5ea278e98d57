package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Transport;
import io.kaiku.nat.relay.core.AutoRelay;
import io.kaiku.nat.relay.core.AutoRelay.Command;
import io.kaiku.nat.relay.core.AutoRelay.Event;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.nat.relay.core.Voucher;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Peerstore;
import io.kaiku.swarm.peers.Provenance;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.actor.typed.Behavior;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs an {@link AutoRelay} and provides the circuit transport. One instance serves one peer. */
public final class RelayClientModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(RelayClientModule.class);

  private final RelaySettings settings;
  private final boolean allowPrivate;

  /** Creates a module that discovers relays at private addresses only if {@code allowPrivate}. */
  public RelayClientModule(RelaySettings settings, boolean allowPrivate) {
    this.settings = settings;
    this.allowPrivate = allowPrivate;
  }

  @Override
  public String name() {
    return "reservations";
  }

  @Override
  public String actorPath() {
    return "relay/client";
  }

  @Override
  public List<String> protocols() {
    return List.of(RelayMessage.STOP);
  }

  /** Returns the circuit transport, which also accepts circuits while the actor is restarting. */
  @Override
  public Optional<Transport> transport(ProtocolContext context) {
    return context
        .swarm()
        .circuits()
        .map(
            upgrader -> {
              var transport =
                  new CircuitTransport(context, upgrader, settings.requests().deadlineMs());
              var unused = context.swarm().handle(List.of(RelayMessage.STOP), transport::accept);
              return transport;
            });
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Command, RelayMessage, AutoRelay.Timer, Event> {
    /** Keeps the connection manager from pruning the relays that hold a reservation. */
    private final Map<PeerId, Registration> protections = new HashMap<>();

    ActorAdapter(Incarnation<Command, RelayMessage> incarnation) {
      super(incarnation);
      for (Multiaddr relay : settings.staticRelays()) {
        PeerId peer = relay.peerId().orElseThrow();
        context
            .peerstore()
            .update((store, nowMs) -> store.add(peer, List.of(relay), Provenance.SEED, nowMs));
      }
      onSelfChanged(this::selfChanged);
      onPeerChanged(this::peerChanged);
      onStop(() -> protections.values().forEach(Registration::close));
      onStop(() -> context.self().relayed(List.of()));
    }

    @Override
    public AutoRelay machine() {
      return new AutoRelay(allowPrivate, context.swarm().beliefs(), context.tools().random());
    }

    @Override
    public Carrier<RelayMessage> carrier() {
      return UnaryProtocol.<RelayMessage>of(
              RelayMessage.HOP,
              RelayMessage.MAX_BYTES,
              request -> request.encodeHop(nowSeconds()),
              this::decodeResponse)
          .served(false)
          .carrier(settings.requests());
    }

    private RelayMessage decodeResponse(Connection connection, Bytes bytes)
        throws MalformedException {
      RelayMessage response = RelayMessage.decodeHop(bytes, nowSeconds());
      if (response instanceof RelayMessage.Reserved reserved && !reserved.voucher().isEmpty()) {
        Voucher.verify(
            reserved.voucher(), connection.remotePeer(), context.localPeer(), nowSeconds());
      }
      return response;
    }

    private long nowSeconds() {
      return context.tools().clock().nowMs() / 1_000;
    }

    @Override
    public List<String> protocols() {
      return List.of(RelayMessage.STOP);
    }

    /**
     * Reports every connected peer to {@link AutoRelay}, whichever protocols it supports, because a
     * relay need not advertise the stop protocol.
     */
    @Override
    public boolean isForAll() {
      return true;
    }

    @Override
    public boolean isForDirect() {
      return true;
    }

    private void selfChanged() {
      boolean isListening = !context.self().listenAddresses().isEmpty();
      boolean isPublic = settings.serviceEnabled() || context.self().isPublicOverIp4();
      command(
          AutoRelay.SetTarget.of(
              settings.staticRelayIds(), settings.autoRelays(), isListening, isPublic));
    }

    private void peerChanged(PeerState state) {
      var all = state.connections().stream().map(Connection::remoteAddress).toList();
      var dialed =
          state.connections().stream()
              .filter(connection -> connection.direction() == Direction.OUTBOUND)
              .map(Connection::remoteAddress)
              .toList();
      command(new AutoRelay.PeerChanged(state.peer(), state.protocols(), all, dialed));
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case AutoRelay.ReservationHeld(PeerId relay, var addresses) -> {
          if (!protections.containsKey(relay)) {
            LOG.info("peer {} is reached through the relay {}", context.localPeer(), relay);
            protections.put(relay, context.swarm().protect(relay));
          }
          context.self().relayed(addresses);
        }
        case AutoRelay.ReservationLost(PeerId relay, var addresses) -> {
          Optional.ofNullable(protections.remove(relay)).ifPresent(Registration::close);
          context.self().relayed(addresses);
        }
        case AutoRelay.ReservationFailed(PeerId relay, String reason) ->
            context
                .tools()
                .log()
                .warn(
                    "relay.refused",
                    relay,
                    () -> "could not reserve with the relay " + relay + ": " + reason);
        case AutoRelay.FindCandidates() ->
            context
                .peerstore()
                .ask(Peerstore::snapshot)
                .thenAccept(peers -> submit(candidates(peers)));
        case AutoRelay.DialCandidate(PeerId peer) -> context.swarm().dial(peer);
      }
    }

    private static Command candidates(List<PeerInfo> peers) {
      return new AutoRelay.CandidatesFound(
          peers.stream()
              .filter(info -> !info.presence().connected())
              .map(
                  info ->
                      new AutoRelay.Candidate(
                          info.peer(),
                          info.software().protocols(),
                          info.addresses().stream().map(entry -> entry.address()).toList()))
              .toList());
    }
  }
}
