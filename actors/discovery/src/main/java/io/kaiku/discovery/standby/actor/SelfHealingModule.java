package io.kaiku.discovery.standby.actor;

import io.kaiku.discovery.standby.core.Advert;
import io.kaiku.discovery.standby.core.Reachability;
import io.kaiku.discovery.standby.core.RoleState;
import io.kaiku.discovery.standby.core.SelfHealing;
import io.kaiku.discovery.standby.core.SelfHealing.Command;
import io.kaiku.discovery.standby.core.SelfHealing.Event;
import io.kaiku.discovery.standby.core.SelfHealing.Snapshot;
import io.kaiku.discovery.standby.core.SelfHealing.Tick;
import io.kaiku.discovery.standby.core.StandbyConfig;
import io.kaiku.discovery.standby.core.StandbyMessage;
import io.kaiku.discovery.standby.core.StandbyRole;
import io.kaiku.discovery.standby.core.StandbyRoster;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.swarm.peers.Provenance;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link SelfHealing} in a peer. One instance serves one peer. The public methods are
 * thread-safe.
 */
public final class SelfHealingModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(SelfHealingModule.class);
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(5_000, new PeerQuota.Bounds(2, 256));

  /** The time after which a standby that is not ready for any role logs a warning. */
  private static final long READY_WITHIN_MS = 60_000;

  private record Seeds(boolean isConfigured, Set<PeerId> identified) {}

  private final StandbyConfig config;
  private final Map<StandbyRole, RoleService> services;
  private volatile Snapshot snapshot = Snapshot.EMPTY;
  private volatile Seeds seeds = new Seeds(false, Set.of());
  private volatile @Nullable ActorAdapter adapter;

  // The evidence for Reachability, which survives restarts of the actor
  private volatile boolean hasDialedPublic;
  private volatile boolean isObservedAsBound;

  /**
   * Creates the module.
   *
   * @param services the modules of the roles other than seed; a role without one is not offered
   */
  public SelfHealingModule(StandbyConfig config, Map<StandbyRole, RoleService> services) {
    this.config = config.withRoles(role -> role == StandbyRole.SEED || services.containsKey(role));
    this.services = Map.copyOf(services);
  }

  /** Returns the roles that the local peer offers. */
  public List<StandbyRole> roles() {
    return config.roles();
  }

  /** Returns the state of the local standby, and the adverts of the network's standbys. */
  public Snapshot snapshot() {
    return snapshot;
  }

  /** Sets whether any seed is configured, and the peers that were found at their addresses. */
  public void setSeeds(boolean isConfigured, Set<PeerId> identified) {
    var changed = new Seeds(isConfigured, Set.copyOf(identified));
    if (!changed.equals(seeds)) {
      seeds = changed;
      ActorAdapter current = adapter;
      if (current != null) {
        current.onSeedsChanged();
      }
    }
  }

  /** Records the address at which the remote end of a connection observes this peer. */
  public void onObservedAddress(Connection connection, Multiaddr observed) {
    ActorAdapter current = adapter;
    if (current != null && !roles().isEmpty() && !isObservedAsBound && !connection.relayed()) {
      current.onObserved(connection, observed);
    }
  }

  @Override
  public String name() {
    return "self_healing";
  }

  @Override
  public List<String> protocols() {
    return List.of(SelfHealing.PROTOCOL);
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  /** Returns the address of the site, if there is one, and the direct addresses by widest scope. */
  private static List<Multiaddr> bestFirst(Stream<Multiaddr> addresses) {
    return addresses
        .map(Multiaddr::withoutPeerId)
        .filter(address -> address.scope() != AddressScope.RELAYED || SiteAddress.is(address))
        .distinct()
        .sorted(
            Comparator.comparingInt(
                address ->
                    switch (address.scope()) {
                      case RELAYED -> -1;
                      case PUBLIC, NAME -> 0;
                      case PRIVATE -> 1;
                      default -> 2;
                    }))
        .toList();
  }

  private final class ActorAdapter extends StateMachineAdapter<Command, StandbyMessage, Tick, Event>
      implements SelfHealing.Host {
    private final LocalPeer self = context.self();
    private final Map<PeerId, Registration> protections = new HashMap<>();

    /** The peers that the state machine regards as servers. */
    private final Set<PeerId> servers = new HashSet<>();

    private final SelfHealing machine =
        new SelfHealing(
            config,
            self.id(),
            self.network(),
            this,
            describeSelf(),
            snapshot.equals(Snapshot.EMPTY) ? load() : snapshot,
            new SplittableRandom(context.tools().random().nextLong()));

    ActorAdapter(Incarnation<Command, StandbyMessage> incarnation) {
      super(incarnation);
      snapshot = machine.snapshot();
      adapter = this;
      // A standby that was draining when its actor failed serves again, and steps down anew.
      snapshot.roles().forEach((role, status) -> apply(role, status.state()));
      onSelfChanged(() -> command(describeSelf()));
      onPeerChanged(this::peerChanged);
      if (!roles().isEmpty()) {
        onStart(() -> schedule(READY_WITHIN_MS, this::warnIfUnavailable));
      }
      onStop(() -> protections.values().forEach(Registration::close));
    }

    @Override
    public SelfHealing machine() {
      return machine;
    }

    @Override
    public Carrier<StandbyMessage> carrier() {
      return UnaryProtocol.of(
              SelfHealing.PROTOCOL,
              StandbyMessage.MAX_BYTES,
              StandbyMessage::encoded,
              (connection, bytes) -> StandbyMessage.decode(bytes))
          .emptyResponse(StandbyMessage.ACK, request -> false)
          .carrier(BOUNDS);
    }

    @Override
    public List<String> protocols() {
      return List.of(SelfHealing.PROTOCOL);
    }

    @Override
    public Observer<Command, StandbyMessage, Tick, Event> observer() {
      return (in, effects, nowMs) -> {
        if (in instanceof In.Fired || in instanceof In.Asked) {
          snapshot = machine.snapshot();
        }
      };
    }

    // Inputs

    void onSeedsChanged() {
      execute(
          () -> {
            command(describeSelf());
            Stream.concat(servers.stream(), seeds.identified.stream())
                .toList()
                .forEach(peer -> context.swarm().peer(peer).ifPresent(this::peerChanged));
          });
    }

    /** A peer on the same host proves nothing, unless the local peer listens only on loopback. */
    void onObserved(Connection connection, Multiaddr observed) {
      List<Multiaddr> bound = self.listenAddresses();
      boolean isLocal = connection.remoteAddress().scope() == AddressScope.LOOPBACK;
      if (observed.ip().isPresent()
          && bound.stream().anyMatch(address -> address.ip().equals(observed.ip()))
          && (!isLocal || bound.stream().allMatch(at -> at.scope() == AddressScope.LOOPBACK))) {
        isObservedAsBound = true;
        execute(() -> command(describeSelf()));
      }
    }

    private void peerChanged(PeerState state) {
      PeerId peer = state.peer();
      Set<StandbyRole> roles = EnumSet.noneOf(StandbyRole.class);
      if (state.connected()) {
        services.forEach(
            (role, service) -> {
              boolean isUsable =
                  role != StandbyRole.RELAY || !state.connections().getFirst().relayed();
              if (isUsable && context.swarm().announces(peer, service.protocol())) {
                roles.add(role);
              }
            });
        if (seeds.identified.contains(peer)) {
          roles.add(StandbyRole.SEED);
        }
      }
      if (!roles.isEmpty()) {
        servers.add(peer);
        command(new SelfHealing.SetServer(peer, roles));
      } else if (servers.remove(peer)) {
        command(new SelfHealing.SetServer(peer, roles));
      }
      if (!hasDialedPublic
          && dialed(state.connections()).anyMatch(at -> at.scope() == AddressScope.PUBLIC)) {
        hasDialedPublic = true;
        command(describeSelf());
      }
    }

    private static Stream<Multiaddr> dialed(List<Connection> connections) {
      return connections.stream()
          .filter(connection -> connection.direction() == Direction.OUTBOUND)
          .map(Connection::remoteAddress);
    }

    private SelfHealing.SetLocal describeSelf() {
      Set<StandbyRole> reachable = EnumSet.noneOf(StandbyRole.class);
      Set<StandbyRole> used = EnumSet.noneOf(StandbyRole.class);
      Set<StandbyRole> dedicated = EnumSet.noneOf(StandbyRole.class);
      services.forEach(
          (role, service) -> {
            if (service.isUsed(self)) {
              used.add(role);
            }
            if (service.isDedicated(self)) {
              dedicated.add(role);
            }
          });
      if (seeds.isConfigured) {
        used.add(StandbyRole.SEED);
      }
      if (roles().isEmpty()) {
        return new SelfHealing.SetLocal(List.of(), reachable, used, dedicated);
      }
      List<Multiaddr> forwarded = self.forwarded();
      Reachability reachability =
          Reachability.of(
              Stream.concat(self.listenAddresses().stream(), forwarded.stream()).toList(),
              self.verdicts(),
              hasDialedPublic,
              isObservedAsBound || !forwarded.isEmpty());
      roles().stream().filter(reachability::allows).forEach(reachable::add);
      return new SelfHealing.SetLocal(
          bestFirst(self.advertisedAddresses().stream()), reachable, used, dedicated);
    }

    /** Loads the fallback seeds of an earlier run, and deletes corrupt entries. */
    private Snapshot load() {
      Notes datastore = context.tools().notes();
      long nowMs = context.tools().clock().nowMs();
      List<StandbyRoster.Entry> stored = new ArrayList<>();
      datastore.forEach(
          (key, envelope) -> {
            try {
              stored.add(new StandbyRoster.Entry(Advert.open(envelope), envelope, nowMs));
            } catch (MalformedException e) {
              datastore.remove(key);
            }
          });
      stored.sort(Comparator.comparingLong(entry -> -entry.advert().seq()));
      return new Snapshot(Map.of(), List.of(), stored);
    }

    // SelfHealing.Host

    @Override
    public Bytes seal(Advert advert) {
      return advert.seal(self.identity());
    }

    @Override
    public Advert open(Bytes envelope) throws MalformedException {
      return Advert.open(envelope);
    }

    @Override
    public List<Multiaddr> addressesOf(PeerId peer) {
      List<Multiaddr> signed;
      try {
        signed = SignedRecord.open(context.swarm().signedRecord(peer)).record().addresses();
      } catch (MalformedException noRecord) {
        signed = List.of();
      }
      return bestFirst(Stream.concat(dialed(context.swarm().connections(peer)), signed.stream()));
    }

    // Outputs

    @Override
    public void emitted(Event event) {
      switch (event) {
        case Event.StateChanged changed -> {
          apply(changed.role(), changed.to().state());
          report(changed);
        }
        case Event.NewServer(StandbyRole role, PeerId server) ->
            service(role).ifPresent(service -> service.handOver(server));
        case Event.Dialing(PeerId peer, var addresses) -> {
          context
              .peerstore()
              .update(
                  (store, nowMs) -> store.add(peer, addresses, Provenance.PEER_EXCHANGE, nowMs));
          // A server that has returned may be in a back-off of minutes. The caller has its own.
          context.swarm().clearBackoff(peer);
        }
        case Event.Protect(List<PeerId> peers) -> {
          peers.forEach(peer -> protections.computeIfAbsent(peer, context.swarm()::protect));
          for (PeerId peer : List.copyOf(protections.keySet())) {
            if (!peers.contains(peer)) {
              Optional.ofNullable(protections.remove(peer)).ifPresent(Registration::close);
            }
          }
        }
        case Event.SeedStored(PeerId peer, Bytes envelope) ->
            context.tools().notes().put(peer.bytes(), envelope);
        case Event.SeedRemoved(PeerId peer) -> context.tools().notes().remove(peer.bytes());
        case Event.Rejected(PeerId from, String reason) -> {
          context.tools().counters().count("standby.rejected");
          context.tools().log().note("standby.rejected", from, () -> reason);
        }
      }
    }

    private void apply(StandbyRole role, RoleState state) {
      service(role).ifPresent(service -> service.apply(self, state));
    }

    private Optional<RoleService> service(StandbyRole role) {
      return Optional.ofNullable(services.get(role));
    }

    private void warnIfUnavailable() {
      var statuses = snapshot.roles().values();
      if (!statuses.isEmpty()
          && statuses.stream().allMatch(status -> status.state() == RoleState.UNAVAILABLE)) {
        LOG.warn(
            "standby {} cannot take over, because it is not known to be reachable: give it a public"
                + " or forwarded address (kaiku.node.announce), or in a private network turn on"
                + " kaiku.autonat.private-addresses on all peers",
            self.id());
      }
    }

    private void report(Event.StateChanged changed) {
      StandbyRole role = changed.role();
      RoleState state = changed.to().state();
      if (state == RoleState.SERVING) {
        context.tools().counters().count("standby.takeover." + role.key());
        LOG.warn(
            "standby {} takes over as a {}: {} dedicated {}s are alive, fewer than"
                + " kaiku.standby.min-servers ({})",
            self.id(),
            role.server(),
            changed.to().dedicated(),
            role.server(),
            config.minServers());
      } else if (state == RoleState.DRAINING) {
        LOG.warn(
            "standby {} steps down as a {} within {} s: {}",
            self.id(),
            role.server(),
            config.drainMs() / 1_000,
            changed.to().isReachable()
                ? "enough other servers are alive"
                : "it is no longer available as a standby");
      } else if (changed.from() == RoleState.DRAINING) {
        LOG.info("standby {} has stopped serving as a {}", self.id(), role.server());
      } else if (state == RoleState.UNAVAILABLE || changed.from() == RoleState.UNAVAILABLE) {
        LOG.info(
            "standby {} is {} to take over as a {}",
            self.id(),
            state == RoleState.UNAVAILABLE ? "no longer available" : "ready",
            role.server());
      }
    }
  }
}
