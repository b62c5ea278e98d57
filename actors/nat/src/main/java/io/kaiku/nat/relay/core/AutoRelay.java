package io.kaiku.nat.relay.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Beliefs.Question;
import io.kaiku.kernel.belief.Beliefs.Subject;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.reach.Port;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * The relay client's reservations (libp2p specs: relay/circuit-v2.md; go-libp2p's AutoRelay). It
 * reserves with every static relay and, while the peer is not publicly reachable, with the most
 * reliable of the discovered relays. It renews reservations before they expire, and retries or
 * chooses another relay when one is refused or lost.
 */
public final class AutoRelay
    implements Machine<AutoRelay.Command, RelayMessage, AutoRelay.Timer, AutoRelay.Event> {
  /**
   * The delay before a disconnected static relay is redialed. It is short, because remote peers may
   * be dialing through that relay.
   */
  private static final long RECONNECT_MS = 500;

  private static final Backoff BACKOFF = new Backoff(5_000, 300_000);
  private static final long MIN_RENEWAL_MS = 5_000;
  private static final long MAX_RENEWAL_MS = 1_800_000;
  private static final int MAX_DIALS_PER_SEARCH = 3;

  /** An input from the actor. */
  public sealed interface Command {}

  /** Reserves with the static relays, and with discovered ones up to a total of {@code target}. */
  public record SetTarget(List<PeerId> staticRelays, int target) implements Command {
    /**
     * Returns the target for the current state of the local peer. A peer that does not listen wants
     * no inbound connections. With static relays, one discovered relay serves as a fallback.
     */
    public static SetTarget of(
        List<PeerId> staticRelays, int autoRelays, boolean isListening, boolean isPublic) {
      int target = staticRelays.isEmpty() ? autoRelays : Math.min(1, autoRelays);
      return new SetTarget(staticRelays, isListening && !isPublic ? target : 0);
    }
  }

  /**
   * The connections or protocols of a remote peer have changed.
   *
   * @param remoteAddresses one per open connection; empty if the peer has disconnected
   * @param dialedAddresses those of the outbound connections
   */
  public record PeerChanged(
      PeerId peer,
      List<String> protocols,
      List<Multiaddr> remoteAddresses,
      List<Multiaddr> dialedAddresses)
      implements Command {}

  /** A disconnected peer in the peerstore. Its protocols are empty if it was never identified. */
  public record Candidate(PeerId peer, List<String> protocols, List<Multiaddr> addresses) {}

  /** The response to {@link FindCandidates}. */
  public record CandidatesFound(List<Candidate> candidates) implements Command {}

  /** The timers of the state machine. */
  public sealed interface Timer {}

  /** Ends the backoff of a relay, or renews its reservation. */
  private record RelayTimer(long stepId) implements Timer {}

  private record SearchTimer() implements Timer {}

  /** An output to the actor. */
  public sealed interface Event {}

  /** A reservation was granted or renewed. The addresses are those of all reservations. */
  public record ReservationHeld(PeerId relay, List<Multiaddr> circuitAddresses) implements Event {}

  /** A reservation was lost or given up. The addresses are those of the remaining ones. */
  public record ReservationLost(PeerId relay, List<Multiaddr> circuitAddresses) implements Event {}

  /** A relay has refused a reservation or could not be reached. */
  public record ReservationFailed(PeerId relay, String reason) implements Event {}

  /** Requests the disconnected peers from the peerstore, because too few relays are connected. */
  public record FindCandidates() implements Event {}

  /** Requests a dial of a peer that may be a relay. A failure is not reported back. */
  public record DialCandidate(PeerId peer) implements Event {}

  private static final class Relay {
    final PeerId peer;
    boolean isReserved;

    /** Whether a dial or a reservation request is in progress. */
    boolean isPending;

    boolean isBackingOff;

    /** Identifies the latest request or timer; earlier ones are ignored. */
    long stepId;

    long requestedMs;
    long backoffMs = BACKOFF.minMs();

    Relay(PeerId peer) {
      this.peer = peer;
    }
  }

  private final boolean allowPrivate;
  private final Beliefs beliefs;
  private final RandomGenerator random;

  /** The latest state of every connected peer. */
  private final Map<PeerId, PeerChanged> peers = new LinkedHashMap<>();

  /** The peers with a direct connection. */
  private final Set<PeerId> connected = new LinkedHashSet<>();

  /** The static relays, and the discovered relays that are connected. */
  private final Map<PeerId, Relay> relays = new LinkedHashMap<>();

  private final CircuitAddresses addresses = new CircuitAddresses();
  private SetTarget wanted = new SetTarget(List.of(), 0);
  private long lastStepId;
  private long searchIntervalMs = BACKOFF.minMs();
  private long lastSearchMs;
  private boolean isSearchScheduled;

  // The time and the outbox of the input that is being handled
  private long nowMs;
  private Outbox<RelayMessage, Timer, Event> out = new Outbox<>();

  /** Creates a client that discovers relays at private addresses only if {@code allowPrivate}. */
  public AutoRelay(boolean allowPrivate, Beliefs beliefs, RandomGenerator random) {
    this.allowPrivate = allowPrivate;
    this.beliefs = beliefs;
    this.random = random;
  }

  @Override
  public void handle(
      In<Command, RelayMessage, Timer> in,
      long timeMs,
      Outbox<RelayMessage, Timer, Event> effects) {
    nowMs = timeMs;
    out = effects;
    switch (in) {
      case In.Do<Command, RelayMessage, Timer>(SetTarget target) -> {
        wanted = target;
        wanted.staticRelays.forEach(peer -> relays.computeIfAbsent(peer, Relay::new));
      }
      case In.Do<Command, RelayMessage, Timer>(PeerChanged state) -> {
        peers.compute(
            state.peer, (key, previous) -> state.remoteAddresses.isEmpty() ? null : state);
        addIfRelay(state.peer);
        removeIfRetired(state);
      }
      case In.Do<Command, RelayMessage, Timer>(CandidatesFound(var candidates)) ->
          dialSome(candidates);
      case In.PeerUp<Command, RelayMessage, Timer>(PeerId peer, var link) -> {
        connected.add(peer);
        find(peer).ifPresent(this::reserve);
        addIfRelay(peer);
      }
      case In.PeerDown<Command, RelayMessage, Timer>(PeerId peer) -> {
        connected.remove(peer);
        find(peer).ifPresent(this::onDisconnected);
      }
      case In.Fired<Command, RelayMessage, Timer>(RelayTimer(long stepId)) ->
          findByStep(stepId).ifPresent(this::onTimer);
      case In.Fired<Command, RelayMessage, Timer>(SearchTimer timer) -> searchIfDue();
      case In.Unreachable<Command, RelayMessage, Timer>(PeerId peer, var reason) ->
          find(peer)
              .filter(relay -> !connected.contains(peer))
              .ifPresent(relay -> onFailure(relay, reason.detail()));
      case In.Answered<Command, RelayMessage, Timer>(long stepId, RelayMessage response) ->
          findByStep(stepId).ifPresent(relay -> onResponse(relay, response));
      case In.Failed<Command, RelayMessage, Timer>(long stepId, var reason) ->
          findByStep(stepId).ifPresent(relay -> onFailure(relay, reason.detail()));
      default -> throw in.unexpected();
    }
    reconcile();
  }

  /** Requests the missing reservations, and gives up surplus ones with discovered relays. */
  private void reconcile() {
    idleRelays().filter(this::isStatic).forEach(this::reserve);
    int missing = missing();
    if (missing > 0) {
      idleRelays()
          .sorted(Comparator.comparingDouble(relay -> -odds(relay).mean()))
          .limit(missing)
          .forEach(this::reserve);
    }
    long surplus =
        relays.values().stream().filter(relay -> relay.isReserved).count() - wanted.target;
    relays.values().stream()
        .filter(relay -> relay.isReserved && !isStatic(relay))
        .limit(Math.max(0, surplus))
        .forEach(this::release);
    if (missing() > 0 && !isSearchScheduled) {
      isSearchScheduled = true;
      out.after(BACKOFF.minMs(), new SearchTimer());
    }
  }

  // Discovery

  private void addIfRelay(PeerId peer) {
    PeerChanged state = peers.get(peer);
    if (connected.contains(peer)
        && state != null
        && state.protocols.contains(RelayMessage.HOP)
        && anyExternal(state.remoteAddresses)) {
      relays.computeIfAbsent(peer, Relay::new);
    }
  }

  /** Forgets a discovered relay that has stopped its service, as a standby does. */
  private void removeIfRetired(PeerChanged state) {
    Relay relay = relays.get(state.peer);
    if (relay != null
        && !isStatic(relay)
        && !state.remoteAddresses.isEmpty()
        && !state.protocols.contains(RelayMessage.HOP)) {
      release(relay);
      relays.remove(state.peer);
    }
  }

  /** Searches with a linear backoff. A peer without external connections needs no relay. */
  private void searchIfDue() {
    isSearchScheduled = false;
    if (missing() > 0 && nowMs - lastSearchMs >= searchIntervalMs) {
      lastSearchMs = nowMs;
      searchIntervalMs = Math.min(searchIntervalMs + BACKOFF.minMs(), BACKOFF.maxMs());
      if (peers.values().stream().anyMatch(state -> anyExternal(state.remoteAddresses))) {
        out.emit(new FindCandidates());
      }
    }
  }

  /**
   * Dials known relays first, but leaves at least one dial for a peer that was never identified.
   */
  private void dialSome(List<Candidate> candidates) {
    List<Candidate> external = new ArrayList<>(candidates);
    external.removeIf(candidate -> !anyExternal(candidate.addresses));
    Collections.shuffle(external, random);
    Stream.concat(
            external.stream()
                .filter(candidate -> candidate.protocols.contains(RelayMessage.HOP))
                .limit(MAX_DIALS_PER_SEARCH - 1),
            external.stream().filter(candidate -> candidate.protocols.isEmpty()))
        .limit(MAX_DIALS_PER_SEARCH)
        .forEach(candidate -> out.emit(new DialCandidate(candidate.peer)));
  }

  private boolean anyExternal(List<Multiaddr> peerAddresses) {
    return peerAddresses.stream().anyMatch(address -> Port.isOutside(address, allowPrivate));
  }

  // Reservations

  private void onTimer(Relay relay) {
    relay.isBackingOff = false;
    if (relay.isReserved) {
      reserve(relay);
    }
  }

  /** Requests or renews a reservation, or first dials a relay that is not connected. */
  private void reserve(Relay relay) {
    relay.isPending = true;
    relay.isBackingOff = false;
    relay.stepId = ++lastStepId;
    relay.requestedMs = nowMs;
    if (connected.contains(relay.peer)) {
      beliefs.decided(relay.peer, new Beliefs.Decision(nowMs, "reserve with it", odds(relay)));
      out.ask(relay.peer, relay.stepId, new RelayMessage.Reserve());
    } else {
      out.dial(relay.peer);
    }
  }

  private void onResponse(Relay relay, RelayMessage response) {
    if (response instanceof RelayMessage.Reserved reserved) {
      relay.isPending = false;
      relay.isReserved = true;
      relay.backoffMs = BACKOFF.minMs();
      beliefs.succeeded(successModel(relay), nowMs - relay.requestedMs, nowMs);
      PeerChanged state = peers.get(relay.peer);
      addresses.put(
          relay.peer, state == null ? List.of() : state.dialedAddresses, reserved.addresses());
      out.emit(new ReservationHeld(relay.peer, addresses.all()));
      schedule(relay, Math.clamp(reserved.ttlSeconds() * 500, MIN_RENEWAL_MS, MAX_RENEWAL_MS));
    } else {
      Object detail = response instanceof RelayMessage.Refused(var status) ? status : response;
      onFailure(relay, "the relay responded with " + detail);
    }
  }

  private void onFailure(Relay relay, String reason) {
    release(relay);
    beliefs.failed(successModel(relay), 1, nowMs);
    out.emit(new ReservationFailed(relay.peer, reason));
    relay.isBackingOff = true;
    schedule(relay, relay.backoffMs);
    relay.backoffMs = BACKOFF.nextMs(relay.backoffMs);
  }

  private void onDisconnected(Relay relay) {
    if (relay.isReserved) {
      shortenBackoffs();
    }
    release(relay);
    if (isStatic(relay)) {
      relay.isBackingOff = true;
      schedule(relay, RECONNECT_MS);
    } else {
      relays.remove(relay.peer);
    }
  }

  /**
   * Retries the connected relays that have refused. A standby refuses while another relay is alive,
   * and accepts again when that one has died.
   */
  private void shortenBackoffs() {
    for (Relay relay : relays.values()) {
      if (relay.isBackingOff && connected.contains(relay.peer)) {
        relay.backoffMs = BACKOFF.minMs();
        schedule(relay, BACKOFF.minMs());
      }
    }
  }

  private void release(Relay relay) {
    relay.isPending = false;
    relay.stepId = ++lastStepId;
    if (relay.isReserved) {
      relay.isReserved = false;
      searchIntervalMs = BACKOFF.minMs();
      addresses.remove(relay.peer);
      out.emit(new ReservationLost(relay.peer, addresses.all()));
    }
  }

  private void schedule(Relay relay, long delayMs) {
    relay.stepId = ++lastStepId;
    out.after(delayMs, new RelayTimer(relay.stepId));
  }

  private int missing() {
    return wanted.target
        - (int)
            relays.values().stream().filter(relay -> relay.isReserved || relay.isPending).count();
  }

  private Stream<Relay> idleRelays() {
    return relays.values().stream()
        .filter(relay -> !relay.isReserved && !relay.isPending && !relay.isBackingOff);
  }

  private boolean isStatic(Relay relay) {
    return wanted.staticRelays.contains(relay.peer);
  }

  private Optional<Relay> find(PeerId peer) {
    return Optional.ofNullable(relays.get(peer));
  }

  private Optional<Relay> findByStep(long stepId) {
    return relays.values().stream().filter(relay -> relay.stepId == stepId).findFirst();
  }

  private Odds odds(Relay relay) {
    return beliefs.odds(successModel(relay), nowMs);
  }

  private static Question successModel(Relay relay) {
    return new Question(
        0.8,
        List.of(
            new Subject("reserve", 8, Duration.ofDays(1)),
            new Subject("reserve " + relay.peer, 2, Duration.ofHours(6))));
  }
}
