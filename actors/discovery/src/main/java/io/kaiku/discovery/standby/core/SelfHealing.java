package io.kaiku.discovery.standby.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Replaces dead relays, DHT servers and seeds with standbys. Every peer runs it: all forward the
 * adverts of standbys, and connect to those that they need. A standby also runs an {@link Election}
 * for each of its roles. In a network without standbys it sends nothing and sets no timer.
 */
public final class SelfHealing
    implements Machine<SelfHealing.Command, StandbyMessage, SelfHealing.Tick, SelfHealing.Event> {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/standby/1.0.0";

  /** The number of standbys to which a peer connects while none of its seeds is connected. */
  private static final int FALLBACK_CONNECTIONS = 2;

  /** An input from the actor. */
  public sealed interface Command {}

  /**
   * Replaces the description of the local peer.
   *
   * @param addresses the addresses for its adverts, the best first
   * @param reachable the roles whose users can dial it
   * @param used the roles whose servers it uses; for seeds, whether any are configured
   * @param dedicated the roles that it serves regardless of this protocol
   */
  public record SetLocal(
      List<Multiaddr> addresses,
      Set<StandbyRole> reachable,
      Set<StandbyRole> used,
      Set<StandbyRole> dedicated)
      implements Command {}

  /** Replaces the roles that a remote peer serves, which are none once it has disconnected. */
  public record SetServer(PeerId peer, Set<StandbyRole> roles) implements Command {}

  /** The periodic timer. */
  public record Tick() {}

  /** An output to the actor. */
  public sealed interface Event {
    /** The state of the local standby in a role has changed. */
    record StateChanged(StandbyRole role, RoleState from, RoleStatus to) implements Event {}

    /** A server may lack the data that the local peer has stored with its predecessors. */
    record NewServer(StandbyRole role, PeerId server) implements Event {}

    /** Precedes a dial. The addresses must be added to the peerstore. */
    record Dialing(PeerId peer, List<Multiaddr> addresses) implements Event {}

    /** Replaces the peers whose connections must not be pruned. */
    record Protect(List<PeerId> peers) implements Event {}

    /** The advert of a fallback seed must be stored for the next run. */
    record SeedStored(PeerId peer, Bytes envelope) implements Event {}

    /** The stored advert of a fallback seed must be deleted. */
    record SeedRemoved(PeerId peer) implements Event {}

    /** A neighbour has sent an invalid advert. */
    record Rejected(PeerId from, String reason) implements Event {}
  }

  /** The functions of the local peer that the state machine needs. */
  public interface Host {
    /** Signs an advert of the local peer. */
    Bytes seal(Advert advert);

    /** Verifies an envelope. */
    Advert open(Bytes envelope) throws MalformedException;

    /** Returns the addresses at which others can dial a connected peer, the best first. */
    List<Multiaddr> addressesOf(PeerId peer);
  }

  /**
   * The local standby in one role.
   *
   * @param dedicated the number of connected dedicated servers, at most 8
   */
  public record RoleStatus(RoleState state, int dedicated, boolean isReachable) {}

  /**
   * The observable state, from which the state machine can also be restored.
   *
   * @param fallbackSeeds the adverts of remembered standbys, the newest first
   */
  public record Snapshot(
      Map<StandbyRole, RoleStatus> roles,
      List<StandbyRoster.Entry> adverts,
      List<StandbyRoster.Entry> fallbackSeeds) {
    /** The state of a peer that knows no standby. */
    public static final Snapshot EMPTY =
        new Snapshot(new EnumMap<>(StandbyRole.class), List.of(), List.of());
  }

  private final StandbyConfig config;
  private final PeerId self;
  private final String network;
  private final Host host;
  private final RandomGenerator random;
  private final StandbyRoster roster;
  private final AdvertGossip gossip;
  private final FallbackSeeds fallbackSeeds = new FallbackSeeds();
  private final List<RoleWatch> watches;
  private final WantedPeers wanted = new WantedPeers(this::isConnected);
  private final Map<StandbyRole, Election> elections = new EnumMap<>(StandbyRole.class);
  private final Map<StandbyRole, RoleStatus> statuses = new EnumMap<>(StandbyRole.class);
  private final Map<StandbyRole, OwnAdvert> ownAdverts = new EnumMap<>(StandbyRole.class);
  private SetLocal local;
  private boolean isTicking;

  /**
   * Creates the state machine.
   *
   * @param network the local network name; may be empty
   * @param previous the state of an earlier run or actor incarnation
   */
  public SelfHealing(
      StandbyConfig config,
      PeerId self,
      String network,
      Host host,
      SetLocal local,
      Snapshot previous,
      RandomGenerator random) {
    this.config = config;
    this.self = self;
    this.network = network;
    this.host = host;
    this.local = local;
    this.random = random;
    this.roster = new StandbyRoster(config.takeoverMs());
    this.gossip = new AdvertGossip(roster);
    this.watches =
        Arrays.stream(StandbyRole.values())
            .map(role -> new RoleWatch(role, self, roster, gossip.neighbours()))
            .toList();
    for (StandbyRole role : config.roles()) {
      RoleStatus before = previous.roles.get(role);
      boolean wasActing = before != null && before.state.isActing();
      var election = new Election(config, wasActing, random);
      elections.put(role, election);
      statuses.put(role, new RoleStatus(election.state(), 0, false));
    }
    for (StandbyRoster.Entry entry : previous.adverts) {
      roster.offer(entry, entry.issuedMs());
      if (entry.peer().equals(self)) {
        ownAdvert(entry.advert().role()).received(entry.advert());
      }
    }
    previous.fallbackSeeds.reversed().stream()
        .filter(entry -> isOfThisNetwork(entry.advert()) && !entry.peer().equals(self))
        .forEach(fallbackSeeds::restore);
  }

  /** Returns the current state. A role in which the local peer is a dedicated server is omitted. */
  public Snapshot snapshot() {
    Map<StandbyRole, RoleStatus> roles = new EnumMap<>(statuses);
    roles
        .entrySet()
        .removeIf(
            role -> local.dedicated.contains(role.getKey()) && !role.getValue().state.isActing());
    return new Snapshot(roles, roster.entries(), fallbackSeeds.newestFirst());
  }

  @Override
  public void handle(
      In<Command, StandbyMessage, Tick> in, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    switch (in) {
      case In.Do<Command, StandbyMessage, Tick>(SetLocal changed) -> {
        if (!changed.addresses.equals(local.addresses)) {
          ownAdverts.values().forEach(OwnAdvert::addressesChanged);
        }
        local = changed;
      }
      case In.Do<Command, StandbyMessage, Tick>(SetServer(PeerId peer, var roles)) ->
          watches.forEach(watch -> watch.setServer(peer, roles.contains(watch.role)));
      case In.PeerUp<Command, StandbyMessage, Tick>(PeerId peer, var link) ->
          gossip.connected(peer, nowMs, out);
      case In.PeerDown<Command, StandbyMessage, Tick>(PeerId peer) -> gossip.disconnected(peer);
      case In.Asked<Command, StandbyMessage, Tick>(PeerId from, long requestId, var request) ->
          out.reply(requestId, onRequest(from, request, nowMs, out));
      case In.Answered<Command, StandbyMessage, Tick>(long requestId, var response) ->
          gossip.completed(requestId, !response.isBusy(), nowMs, out);
      case In.Failed<Command, StandbyMessage, Tick>(long requestId, var reason) ->
          gossip.completed(requestId, false, nowMs, out);
      case In.Unreachable<Command, StandbyMessage, Tick>(PeerId peer, var reason) ->
          wanted.dialFailed(peer);
      case In.Fired<Command, StandbyMessage, Tick> tick -> onTick(nowMs, out);
      default -> throw in.unexpected();
    }
    if (!isTicking && !isIdle()) {
      isTicking = true;
      // The random phase spreads the dials of many peers.
      long tickMs = config.tickMs();
      out.after(in instanceof In.Fired ? tickMs : random.nextLong(tickMs), new Tick());
    }
  }

  private boolean isIdle() {
    return elections.isEmpty()
        && roster.isEmpty()
        && fallbackSeeds.isEmpty()
        && ownAdverts.values().stream().noneMatch(OwnAdvert::isRefuting);
  }

  // Adverts

  private StandbyMessage onRequest(
      PeerId from, StandbyMessage request, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    var unknown =
        request.items().stream().filter(item -> !roster.contains(item.envelope())).toList();
    if (!gossip.mayVerify(from, unknown.size(), nowMs)) {
      return StandbyMessage.BUSY;
    }
    boolean isChanged = false;
    for (StandbyMessage.Item item : unknown) {
      try {
        Advert advert = host.open(item.envelope());
        if (advert.peer().equals(self)) {
          ownAdvert(advert.role()).received(advert);
        } else if (isOfThisNetwork(advert)) {
          var entry = new StandbyRoster.Entry(advert, item.envelope(), nowMs - item.ageMs());
          isChanged |= accept(entry, from, nowMs, out);
        }
      } catch (MalformedException e) {
        out.emit(new Event.Rejected(from, String.valueOf(e.getMessage())));
      }
    }
    if (isChanged) {
      gossip.flush(nowMs, out);
    }
    return StandbyMessage.ACK;
  }

  private boolean accept(
      StandbyRoster.Entry entry, PeerId from, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    if (!roster.offer(entry, nowMs)) {
      return false;
    }
    gossip.forward(entry, from);
    if (entry.advert().role() == StandbyRole.SEED) {
      fallbackSeeds.update(entry, out);
    }
    return true;
  }

  private boolean isOfThisNetwork(Advert advert) {
    return network.isEmpty() || advert.network().isEmpty() || network.equals(advert.network());
  }

  private OwnAdvert ownAdvert(StandbyRole role) {
    return ownAdverts.computeIfAbsent(role, absent -> new OwnAdvert());
  }

  private void advertise(RoleWatch watch, RoleState state, long nowMs) {
    OwnAdvert own = ownAdvert(watch.role);
    if (!own.isDue(state, nowMs)) {
      return;
    }
    List<Advert.Successor> successors =
        watch.dedicated().stream()
            .limit(state == RoleState.DRAINING ? Advert.MAX_SUCCESSORS : 0)
            .map(server -> new Advert.Successor(server, host.addressesOf(server)))
            .toList();
    var advert =
        new Advert(
            self, network, watch.role, state, own.issue(state, nowMs), local.addresses, successors);
    var entry = new StandbyRoster.Entry(advert, host.seal(advert), nowMs);
    roster.offer(entry, nowMs);
    gossip.forward(entry, self);
  }

  // The periodic evaluation

  private void onTick(long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    isTicking = false;
    roster.expire(nowMs);
    if (!gossip.neighbours().isEmpty()) {
      fallbackSeeds.expire(nowMs, out);
    }
    for (RoleWatch watch : watches) {
      RoleState state = elect(watch, nowMs, out);
      advertise(watch, state, nowMs);
      connect(watch, state, nowMs, out);
      if (local.used.contains(watch.role)) {
        watch
            .newServers(nowMs)
            .forEach(server -> out.emit(new Event.NewServer(watch.role, server)));
      }
    }
    wanted.commit(nowMs, out);
    gossip.flush(nowMs, out);
  }

  /** Advances the election of a role, if the local peer offers it, and returns its state. */
  private RoleState elect(RoleWatch watch, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    StandbyRole role = watch.role;
    Election election = elections.get(role);
    if (election == null) {
      return RoleState.UNAVAILABLE;
    }
    boolean isReachable = local.reachable.contains(role) && !local.dedicated.contains(role);
    // A standby without any neighbour has probably lost its own network.
    boolean mayTakeOver =
        !gossip.neighbours().isEmpty() && (role != StandbyRole.SEED || local.used.contains(role));
    Election.View view = watch.view(isReachable, mayTakeOver, nowMs - config.takeoverMs());
    RoleState before = election.state();
    election.update(view, nowMs);
    var status = new RoleStatus(election.state(), view.dedicated(), isReachable);
    statuses.put(role, status);
    if (status.state != before) {
      out.emit(new Event.StateChanged(role, before, status));
    }
    return status.state;
  }

  /** Names the peers to which the local peer should be connected because of one role. */
  private void connect(
      RoleWatch watch, RoleState state, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    StandbyRole role = watch.role;
    List<PeerId> dedicated = watch.dedicated();
    boolean isStandby = state != RoleState.UNAVAILABLE;
    boolean isDedicated = local.dedicated.contains(role);
    boolean isUnserved =
        dedicated.isEmpty() && (role == StandbyRole.SEED || local.used.contains(role));
    List<StandbyRoster.Entry> standbys = new ArrayList<>();
    if (isStandby || isDedicated || isUnserved) {
      standbys.addAll(watch.others(RoleState.SERVING));
    }
    if (isDedicated) {
      // The connection shows a candidate that it is not needed.
      standbys.addAll(watch.others(RoleState.CANDIDATE));
    }
    standbys.forEach(entry -> want(entry, nowMs, out));
    if (isUnserved || (isStandby && dedicated.isEmpty())) {
      for (StandbyRoster.Entry draining : watch.others(RoleState.DRAINING)) {
        for (Advert.Successor successor : draining.advert().successors()) {
          if (!successor.peer().equals(self)) {
            wanted.want(successor.peer(), successor.addresses(), nowMs, out);
          }
        }
      }
    }
    if (role == StandbyRole.SEED && isUnserved) {
      connectToFallbackSeeds(watch, nowMs, out);
    } else if (role != StandbyRole.SEED && isStandby) {
      List<PeerId> remembered = watch.rememberDedicated();
      Stream<PeerId> watched =
          dedicated.size() < config.minServers()
              ? remembered.stream()
              : dedicated.stream().limit(config.minServers() + 1);
      watched.forEach(server -> wanted.want(server, List.of(), nowMs, out));
    }
  }

  /**
   * Connects to the first standbys that respond. All peers try them in the same order, which joins
   * the parts of a network that only its seeds held together.
   */
  private void connectToFallbackSeeds(
      RoleWatch watch, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    List<StandbyRoster.Entry> waiting = new ArrayList<>(watch.others(RoleState.CANDIDATE));
    waiting.addAll(watch.others(RoleState.READY));
    waiting.addAll(watch.others(RoleState.DRAINING));
    waiting.sort(Comparator.comparing(StandbyRoster.Entry::peer));
    Map<PeerId, StandbyRoster.Entry> ordered = new LinkedHashMap<>();
    Stream.of(watch.others(RoleState.SERVING), waiting, fallbackSeeds.newestFirst())
        .flatMap(List::stream)
        .forEach(entry -> ordered.putIfAbsent(entry.peer(), entry));
    int found = 0;
    for (StandbyRoster.Entry entry : ordered.values()) {
      if (found < FALLBACK_CONNECTIONS && want(entry, nowMs, out)) {
        found++;
      }
    }
  }

  private boolean want(
      StandbyRoster.Entry standby, long nowMs, Outbox<StandbyMessage, Tick, Event> out) {
    return wanted.want(standby.peer(), standby.advert().addresses(), nowMs, out);
  }

  private boolean isConnected(PeerId peer) {
    return gossip.neighbours().contains(peer)
        || watches.stream().anyMatch(watch -> watch.isServer(peer));
  }
}
