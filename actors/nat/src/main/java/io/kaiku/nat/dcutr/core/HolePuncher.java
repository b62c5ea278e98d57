package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.net.Role;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Connect;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Sync;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades.Attempt;
import io.kaiku.reach.dcutr.Upgrades.Outcome;
import io.kaiku.reach.nat.StunMessage;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Upgrades relayed connections to direct ones (libp2p specs: relay/DCUtR.md). The peer that has
 * accepted the circuit sends CONNECT, the other responds with its own CONNECT, and SYNC starts a
 * {@link SimultaneousConnect} on both sides. This state machine runs that handshake, and decides
 * whether an attempt is worthwhile and when to retry.
 *
 * <p>It departs from the spec in two ways. It does not try a direct dial first, because that takes
 * seconds when it fails, and a hole punch reaches a public peer too. It does not wait for half a
 * round trip if the remote peer has already opened its NAT, because the order of the packets then
 * no longer depends on timing.
 */
public final class HolePuncher
    implements Machine<
        HolePuncher.Command, HolePunchMessage, HolePuncher.Timer, HolePuncher.Event> {

  private static final long ATTEMPT_TIMEOUT_MS = 6_000;

  /**
   * The delays after a failed attempt. A NAT that received a packet too early assigns a different
   * external port until it forgets that packet. Linux does so after 30 s for UDP and 120 s for TCP.
   */
  private static final long SHORT_BACKOFF_MS = 31_000;

  private static final long LONG_BACKOFF_MS = 121_000;

  /**
   * The time to wait for a CONNECT message. It allows for go-libp2p, which tries a direct dial for
   * up to 10 s before it sends CONNECT.
   */
  private static final long CONNECT_TIMEOUT_MS = 12_000;

  /**
   * The first delay after a DCUtR handshake that led to no attempt. Each further delay is four
   * times as long.
   */
  private static final long INITIAL_RETRY_MS = 2_000;

  /**
   * The interval at which the local NAT is opened again while SYNC crosses a slow signalling
   * channel. A TCP opener is a dial, which by default times out after 5 s.
   */
  private static final long RENEW_OPENERS_MS = 5_100;

  /** The delays of a signalling channel that an attempt waits for, which allows for one retry. */
  private static final int SIGNALLING_DELAYS = 4;

  private static final int RTT_SAMPLES = 3;
  private static final Connect EMPTY_CONNECT = new Connect(List.of(), Bytes.EMPTY, false);

  /** An open connection to a remote peer. */
  public record ConnectionInfo(long id, Direction direction, Multiaddr remoteAddress) {
    boolean relayed() {
      return remoteAddress.has(Protocol.P2P_CIRCUIT);
    }
  }

  /** An input from the actor. */
  public sealed interface Command {}

  /**
   * The connections or protocols of a remote peer have changed.
   *
   * @param connections the open connections, the preferred one first
   * @param wasDisconnected whether the peer has lost its last connection since the previous change
   * @param maySupportDcutr false only if the peer's identify message does not list DCUtR
   */
  public record PeerChanged(
      PeerId peer,
      List<ConnectionInfo> connections,
      boolean wasDisconnected,
      boolean maySupportDcutr)
      implements Command {}

  /** A result of {@link MeasureRtt}. */
  public record RttMeasured(PeerId peer, long rttMs) implements Command {}

  /** The response to {@link RefreshPorts}. */
  public record PortsRefreshed(PeerId peer, List<Port> ports) implements Command {}

  /** The local ports and the token that a CONNECT message announces. */
  public record LocalCandidates(List<Port> ports, Bytes token) {
    /** Returns the first CONNECT of a handshake. */
    public Connect request() {
      return new Connect(CandidateSelector.candidates(ports), token, false);
    }
  }

  /**
   * A CONNECT has arrived over a signalling channel, from a peer that need not be connected. {@link
   * SignalledOutcome} follows.
   *
   * @param role {@code INITIATOR} if it is the first CONNECT, and {@code RESPONDER} if it responds
   *     to the one that announced {@code local}
   * @param rttMs the time between the two CONNECT messages; used only by the responder
   * @param maxDelayMs the longest time that the channel takes to deliver a message
   */
  public record SignalledConnect(
      PeerId peer, Role role, LocalCandidates local, Connect remote, long rttMs, long maxDelayMs)
      implements Command {}

  /** A SYNC has arrived over a signalling channel. */
  public record SignalledSync(PeerId peer) implements Command {}

  /** The timers of the state machine. */
  public sealed interface Timer {}

  private record PhaseTimeout(PeerId peer, long phaseId) implements Timer {}

  private record RenewOpeners(PeerId peer, long phaseId, BeginPunch punch) implements Timer {}

  record PruneTimer(PeerId peer) implements Timer {}

  /** An output to the actor. */
  public sealed interface Event {}

  /** Requests that a circuit is pinged several times in sequence. */
  public record MeasureRtt(PeerId peer, long connectionId, int samples) implements Event {}

  /** Requests the current external addresses of the local ports. */
  public record RefreshPorts(PeerId peer) implements Event {}

  /**
   * Requests a new {@link SimultaneousConnect}.
   *
   * @param localToken identifies its inbound connectivity checks
   * @param remoteToken identifies its outbound connectivity checks
   */
  public record BeginPunch(SimultaneousConnect.Plan plan, Bytes localToken, Bytes remoteToken)
      implements Event {}

  /** Passes a command to the current {@link SimultaneousConnect} of a peer. */
  public record ControlPunch(PeerId peer, SimultaneousConnect.Command command) implements Event {}

  /** Requests an ordinary dial of the addresses that a peer advertises. */
  public record DialAdvertised(PeerId peer, boolean behindSameNat) implements Event {
    /** Returns whether a dial can succeed. Private addresses count only behind the same NAT. */
    public boolean isWorthDialing(List<Multiaddr> advertised) {
      return behindSameNat
          || advertised.stream()
              .map(Multiaddr::scope)
              .anyMatch(scope -> scope == AddressScope.PUBLIC || scope == AddressScope.NAME);
    }
  }

  /**
   * Requests a ping on the preferred connection. If it succeeds, those of the circuits that have no
   * open stream must be closed.
   */
  public record CloseIdleCircuits(PeerId peer, long preferredId, List<Long> circuitIds)
      implements Event {}

  /** An attempt has ended or was skipped. */
  public record AttemptEnded(Attempt attempt) implements Event {}

  /**
   * The result of a {@link SignalledConnect}.
   *
   * @param localToken the token of its local candidates
   * @param response the CONNECT with which an initiator responds
   * @param isPromising whether an attempt is in progress that an ordinary dial could only disturb
   */
  public record SignalledOutcome(Bytes localToken, Connect response, boolean isPromising)
      implements Event {}

  private enum Phase {
    /** No DCUtR handshake is in progress. */
    IDLE,
    /** Waiting for the remote peer to start the DCUtR handshake. */
    AWAITING_REQUEST,
    /** Waiting for the local ports, in order to send the first CONNECT. */
    PREPARING_REQUEST,
    /** Waiting for the remote peer's CONNECT in response to ours. */
    AWAITING_RESPONSE,
    /** Waiting for the local ports, in order to respond to a CONNECT. */
    PREPARING_RESPONSE,
    /** The local NAT has been opened and the response sent. */
    AWAITING_SYNC,
    /** Waiting for a direct connection. */
    PUNCHING
  }

  /** The state of a peer that is reached only through relays or a signalling channel. */
  private static final class RelayedPeer {
    final PeerId id;

    /** Limits inbound CONNECT messages, each of which costs timers and possibly a probe. */
    final TokenBucket requestLimit;

    /** Whether the local peer has accepted a circuit, and therefore sends the first CONNECT. */
    boolean isInbound;

    boolean hasCircuit;

    Phase phase = Phase.IDLE;

    /** Identifies the current phase in its timer and in our request. */
    long phaseId;

    long minRttMs = Long.MAX_VALUE;
    long retryMs = INITIAL_RETRY_MS;
    @Nullable Outcome lastOutcome;

    // The current DCUtR handshake
    long startedMs;
    long requestId;
    int attemptNumber;

    /** The additional time for an attempt whose handshake uses a signalling channel. */
    long signallingMs;

    Bytes localToken = Bytes.EMPTY;
    Connect remoteConnect = EMPTY_CONNECT;
    List<Port> localPorts = List.of();
    List<CandidatePair> pairs = List.of();

    RelayedPeer(PeerId id, long nowMs) {
      this.requestLimit = new TokenBucket(6, 0.1, nowMs);
      this.id = id;
    }

    boolean hasActiveAttempt() {
      return phase == Phase.AWAITING_SYNC || phase == Phase.PUNCHING;
    }
  }

  private final PeerId self;
  private final int openerTtl;
  private final CandidateSelector selector;
  private final RandomGenerator random;
  private final Map<PeerId, RelayedPeer> peers = new LinkedHashMap<>();
  private final PunchRateLimiter limiter = new PunchRateLimiter();
  private final CircuitPruner pruner;
  private long lastPhaseId;

  // The time and the outbox of the input that is being handled
  private long nowMs;
  private Outbox<HolePunchMessage, Timer, Event> out = new Outbox<>();

  /**
   * Creates a state machine without relayed peers.
   *
   * @param openerTtl the TTL of the packets that open the local NAT, or 0 to send none
   * @param allowPrivate whether the network between the NATs is private
   */
  public HolePuncher(
      PeerId self, int openerTtl, boolean allowPrivate, Beliefs beliefs, RandomGenerator random) {
    this.self = self;
    this.openerTtl = openerTtl;
    this.selector = new CandidateSelector(allowPrivate, beliefs);
    this.random = random;
    this.pruner = new CircuitPruner(self);
  }

  /** Returns whether a DCUtR handshake or an attempt with a peer is expected or in progress. */
  public boolean isUpgrading(PeerId id) {
    RelayedPeer peer = peers.get(id);
    return peer != null && peer.phase != Phase.IDLE;
  }

  @Override
  public void handle(
      In<Command, HolePunchMessage, Timer> in,
      long timeMs,
      Outbox<HolePunchMessage, Timer, Event> effects) {
    nowMs = timeMs;
    out = effects;
    switch (in) {
      case In.Do<Command, HolePunchMessage, Timer>(Command command) -> onCommand(command);
      case In.Fired<Command, HolePunchMessage, Timer>(PhaseTimeout(PeerId id, long phaseId)) ->
          find(id).filter(peer -> peer.phaseId == phaseId).ifPresent(this::onPhaseTimeout);
      case In.Fired<Command, HolePunchMessage, Timer>(PruneTimer(PeerId id)) ->
          pruner.onTimer(id, isUpgrading(id), out);
      case In.Fired<Command, HolePunchMessage, Timer>(RenewOpeners timer) -> renewOpeners(timer);
      case In.Asked<Command, HolePunchMessage, Timer>(
              PeerId from,
              long requestId,
              Connect request) ->
          onRequest(from, requestId, request);
      case In.Answered<Command, HolePunchMessage, Timer>(long phaseId, Connect response) ->
          findByPhase(phaseId).ifPresent(peer -> onResponse(peer, response));
      case In.Failed<Command, HolePunchMessage, Timer>(long phaseId, var reason) ->
          findByPhase(phaseId).ifPresent(peer -> onResponse(peer, EMPTY_CONNECT));
      case In.Received<Command, HolePunchMessage, Timer>(PeerId from, Sync sync) -> onSync(from);
      // PeerChanged replaces these two, because it also covers peers that are not identified yet.
      case In.PeerUp<Command, HolePunchMessage, Timer> ignored -> {}
      case In.PeerDown<Command, HolePunchMessage, Timer> ignored -> {}
      default -> throw in.unexpected();
    }
  }

  private void onCommand(Command command) {
    switch (command) {
      case PeerChanged change -> onPeerChanged(change);
      case RttMeasured(PeerId id, long rttMs) ->
          find(id).ifPresent(peer -> peer.minRttMs = Math.min(peer.minRttMs, rttMs));
      case PortsRefreshed(PeerId id, var ports) -> find(id).ifPresent(peer -> onPorts(peer, ports));
      case SignalledConnect connect -> onSignalledConnect(connect);
      case SignalledSync(PeerId id) -> onSync(id);
    }
  }

  // Connections

  private void onPeerChanged(PeerChanged change) {
    PeerId id = change.peer;
    if (change.wasDisconnected || change.connections.isEmpty()) {
      onDisconnected(id);
    }
    if (!change.connections.isEmpty()) {
      ConnectionInfo preferred = change.connections.getFirst();
      if (!preferred.relayed()) {
        onDirect(id, preferred.remoteAddress);
      } else if (SiteAddress.is(preferred.remoteAddress)) {
        // The addresses of a peer in another site may belong to different hosts here.
        onDisconnected(id);
      } else {
        onRelayed(change);
        if (!pruner.hasCircuit(id)) {
          out.emit(new MeasureRtt(id, preferred.id, RTT_SAMPLES));
        }
      }
    }
    pruner.update(id, change.connections, out);
  }

  /**
   * Forgets a peer without recording a failure, because a closed circuit reveals nothing about the
   * NATs, and the hole punch may still succeed.
   */
  private void onDisconnected(PeerId id) {
    find(id).filter(RelayedPeer::hasActiveAttempt).ifPresent(peer -> stopPunch(peer, true));
    peers.remove(id);
  }

  private void onDirect(PeerId id, Multiaddr address) {
    find(id).filter(RelayedPeer::hasActiveAttempt).ifPresent(peer -> onSuccess(peer, address));
    peers.remove(id);
  }

  private void onRelayed(PeerChanged change) {
    boolean isNew = !peers.containsKey(change.peer);
    RelayedPeer peer = peers.computeIfAbsent(change.peer, id -> new RelayedPeer(id, nowMs));
    peer.hasCircuit = true;
    boolean wasInbound = peer.isInbound;
    peer.isInbound =
        change.connections.stream()
            .anyMatch(connection -> connection.direction == Direction.INBOUND);
    if (peer.isInbound && !wasInbound && peer.phase == Phase.IDLE) {
      initiate(peer);
    } else if (isNew && change.maySupportDcutr && limiter.delayMs(peer.id, nowMs) == 0) {
      enter(peer, Phase.AWAITING_REQUEST, CONNECT_TIMEOUT_MS);
      out.emit(new RefreshPorts(peer.id)); // early, so that the response need not wait for probes
    } else if (!change.maySupportDcutr && peer.phase == Phase.AWAITING_REQUEST) {
      backOff(peer);
    }
  }

  private void onPhaseTimeout(RelayedPeer peer) {
    switch (peer.phase) {
      case IDLE -> {
        if (peer.isInbound) {
          initiate(peer);
        }
      }
      case AWAITING_REQUEST, PREPARING_REQUEST, AWAITING_RESPONSE, PREPARING_RESPONSE ->
          backOff(peer);
      case AWAITING_SYNC, PUNCHING -> onFailure(peer);
    }
  }

  // The DCUtR handshake: CONNECT, CONNECT, SYNC

  private void initiate(RelayedPeer peer) {
    if (limiter.delayMs(peer.id, nowMs) > 0) {
      backOff(peer);
    } else {
      enter(peer, Phase.PREPARING_REQUEST, ATTEMPT_TIMEOUT_MS);
      out.emit(new RefreshPorts(peer.id));
    }
  }

  /**
   * Handles a CONNECT. If both peers have started a handshake, the one started by the peer with the
   * lower PeerId continues.
   */
  private void onRequest(PeerId from, long requestId, Connect request) {
    RelayedPeer peer = peers.get(from);
    boolean winsTie = request.isKaiku() && self.compareTo(from) < 0;
    if (peer == null
        || !peer.requestLimit.take(nowMs)
        || (winsTie
            && peer.isInbound
            && (peer.phase == Phase.AWAITING_RESPONSE || peer.hasActiveAttempt()))) {
      out.reply(requestId, EMPTY_CONNECT);
      return;
    }
    if (peer.hasActiveAttempt()) {
      onFailure(peer);
    }
    peer.requestId = requestId;
    peer.remoteConnect = request;
    peer.startedMs = nowMs;
    enter(peer, Phase.PREPARING_RESPONSE, ATTEMPT_TIMEOUT_MS);
    out.emit(new RefreshPorts(from));
  }

  private void onPorts(RelayedPeer peer, List<Port> ports) {
    if (peer.phase != Phase.PREPARING_REQUEST && peer.phase != Phase.PREPARING_RESPONSE) {
      return;
    }
    peer.signallingMs = 0;
    peer.localToken = StunMessage.newId(random);
    peer.localPorts = ports;
    peer.attemptNumber = limiter.nextAttemptNumber(peer.id, nowMs);
    if (peer.phase == Phase.PREPARING_REQUEST) {
      peer.startedMs = nowMs;
      enter(peer, Phase.AWAITING_RESPONSE, CONNECT_TIMEOUT_MS);
      out.ask(
          peer.id,
          peer.phaseId,
          new Connect(CandidateSelector.candidates(ports), peer.localToken, false));
      return;
    }
    out.reply(peer.requestId, beginAsInitiator(peer));
  }

  /** Opens the local NAT if an attempt is worthwhile, and returns the response to the CONNECT. */
  private Connect beginAsInitiator(RelayedPeer peer) {
    Optional<BeginPunch> begun = tryBeginPunch(peer, Role.INITIATOR, openerTtl(peer));
    boolean opened = begun.isPresent() && openerTtl(peer) > 0;
    if (begun.isPresent()) {
      enter(peer, Phase.AWAITING_SYNC, ATTEMPT_TIMEOUT_MS + peer.signallingMs);
    }
    if (opened && peer.signallingMs > 0) {
      out.after(RENEW_OPENERS_MS, new RenewOpeners(peer.id, peer.phaseId, begun.get()));
    }
    return new Connect(CandidateSelector.candidates(peer.localPorts), peer.localToken, opened);
  }

  private void onResponse(RelayedPeer peer, Connect response) {
    peer.remoteConnect = response;
    if (beginAsResponder(peer) || response.opened()) {
      out.send(peer.id, new Sync());
    }
  }

  /** Starts to punch if an attempt is worthwhile, and returns whether it is. */
  private boolean beginAsResponder(RelayedPeer peer) {
    boolean isOpen = peer.remoteConnect.opened();
    if (tryBeginPunch(peer, Role.RESPONDER, isOpen ? 0 : openerTtl(peer)).isEmpty()) {
      return false;
    }
    startPunch(peer, isOpen ? 0 : Math.min(peer.minRttMs, nowMs - peer.startedMs) / 2);
    return true;
  }

  private void onSync(PeerId from) {
    find(from)
        .filter(peer -> peer.phase == Phase.AWAITING_SYNC)
        .ifPresent(peer -> startPunch(peer, 0));
  }

  /**
   * Continues a handshake that another component carries. An attempt in progress takes precedence,
   * except that the peer with the lower PeerId becomes the responder if both wait for SYNC.
   */
  private void onSignalledConnect(SignalledConnect connect) {
    RelayedPeer peer = peers.computeIfAbsent(connect.peer, id -> new RelayedPeer(id, nowMs));
    Connect response = EMPTY_CONNECT;
    boolean yields =
        peer.phase == Phase.AWAITING_SYNC
            && connect.role == Role.RESPONDER
            && !connect.remote.candidates().isEmpty()
            && self.compareTo(peer.id) < 0;
    if (yields) {
      stopPunch(peer, true);
    }
    if (yields || peer.phase == Phase.IDLE) {
      peer.signallingMs = SIGNALLING_DELAYS * connect.maxDelayMs;
      peer.startedMs = nowMs - connect.rttMs;
      peer.attemptNumber = limiter.nextAttemptNumber(peer.id, nowMs);
      peer.localPorts = connect.local.ports;
      peer.localToken = connect.local.token;
      peer.remoteConnect = connect.remote;
      if (connect.role == Role.INITIATOR) {
        response = beginAsInitiator(peer);
      } else {
        beginAsResponder(peer);
      }
    }
    boolean isPromising = peer.hasActiveAttempt() && !CandidateSelector.isBehindSameNat(peer.pairs);
    out.emit(new SignalledOutcome(connect.local.token, response, isPromising));
  }

  /** Replaces a waiting attempt with an equal one, which sends its openers anew. */
  private void renewOpeners(RenewOpeners timer) {
    RelayedPeer peer = peers.get(timer.peer);
    if (peer != null && peer.phaseId == timer.phaseId) {
      stopPunch(peer, true);
      out.emit(timer.punch);
      out.after(RENEW_OPENERS_MS, timer);
    }
  }

  private void startPunch(RelayedPeer peer, long delayMs) {
    enter(peer, Phase.PUNCHING, delayMs + ATTEMPT_TIMEOUT_MS + peer.signallingMs / 2);
    out.emit(new ControlPunch(peer.id, new SimultaneousConnect.Start(delayMs)));
  }

  private void stopPunch(RelayedPeer peer, boolean graceful) {
    out.emit(new ControlPunch(peer.id, new SimultaneousConnect.Stop(graceful)));
  }

  /**
   * Returns the TTL of the packets that open the local NAT. The second attempt sends none and
   * relies on timing alone, in case the configured TTL was too low or too high.
   */
  private int openerTtl(RelayedPeer peer) {
    return peer.attemptNumber == 2 ? 0 : openerTtl;
  }

  // The decision to punch

  /** Begins an attempt if it is worthwhile and within the rate limits, and otherwise backs off. */
  private Optional<BeginPunch> tryBeginPunch(RelayedPeer peer, Role role, int ttl) {
    List<CandidatePair> possible = selector.pairs(peer.localPorts, peer.remoteConnect);
    boolean behindSameNat = CandidateSelector.isBehindSameNat(possible);
    if (behindSameNat || possible.isEmpty()) {
      out.emit(new DialAdvertised(peer.id, behindSameNat));
    }
    List<CandidatePair> promising = selector.promising(peer.id, possible, nowMs);
    peer.pairs = limiter.acquire(peer.id, promising, nowMs);
    if (peer.pairs.isEmpty()) {
      Outcome outcome = promising.isEmpty() ? Outcome.HOPELESS : Outcome.THROTTLED;
      if (!possible.isEmpty() && peer.lastOutcome != outcome) {
        report(peer, outcome, selector.mostPromising(peer.id, possible, nowMs));
      }
      backOff(peer);
      return Optional.empty();
    }
    // The last attempt swaps the roles, because go-libp2p before 0.41 has them reversed.
    boolean isKaiku = peer.remoteConnect.isKaiku();
    boolean swapped = peer.attemptNumber == PunchRateLimiter.MAX_ATTEMPTS_PER_PEER && !isKaiku;
    Role localRole = (role == Role.INITIATOR) != swapped ? Role.INITIATOR : Role.RESPONDER;
    var plan = new SimultaneousConnect.Plan(peer.id, peer.pairs, localRole, ttl, isKaiku);
    var punch =
        new BeginPunch(
            plan, peer.localToken, isKaiku ? peer.remoteConnect.token() : peer.localToken);
    out.emit(punch);
    return Optional.of(punch);
  }

  // The end of an attempt

  /**
   * Records a success, but only for the candidate pair that matches the direct connection. The
   * other pairs may have been merely slower, so their estimates do not change.
   */
  private void onSuccess(RelayedPeer peer, Multiaddr address) {
    stopPunch(peer, true);
    Optional<CandidatePair> winner =
        peer.pairs.stream()
            .filter(
                pair -> pair.kind().has(address) && pair.remoteAddress().ip().equals(address.ip()))
            .findFirst();
    report(peer, Outcome.DIRECT, winner.orElse(peer.pairs.getFirst()));
    winner.ifPresent(pair -> selector.recordSuccess(peer.id, pair, nowMs - peer.startedMs, nowMs));
    address.ip().ifPresent(host -> limiter.onSuccess(peer.id, host, nowMs));
  }

  /**
   * Records a failure. The success estimates fall only if SYNC was sent or received, because until
   * then the remote peer has not taken part in the attempt.
   */
  private void onFailure(RelayedPeer peer) {
    stopPunch(peer, false);
    report(peer, Outcome.FAILED, selector.mostPromising(peer.id, peer.pairs, nowMs));
    if (peer.phase == Phase.PUNCHING) {
      selector.recordFailure(peer.id, peer.pairs, nowMs);
    }
    // The third attempt with another implementation must start before the circuit expires.
    boolean canWait = peer.attemptNumber > 1 && peer.remoteConnect.isKaiku();
    limiter.onFailure(peer.id, canWait ? LONG_BACKOFF_MS : SHORT_BACKOFF_MS, nowMs);
    backOff(peer);
  }

  private void report(RelayedPeer peer, Outcome outcome, CandidatePair pair) {
    peer.lastOutcome = outcome;
    Odds odds = selector.recordDecision(peer.id, pair, outcome, nowMs);
    long tookMs = nowMs - peer.startedMs;
    out.emit(
        new AttemptEnded(
            new Attempt(peer.id, outcome, peer.attemptNumber, tookMs, pair.describe(), odds)));
  }

  /** Waits with jitter, to separate concurrent attempts that used up each other's ports. */
  private void backOff(RelayedPeer peer) {
    if (!peer.hasCircuit) {
      peer.phase = Phase.IDLE;
      peers.remove(peer.id); // only the signalling channel can start another attempt
      return;
    }
    long delayMs = limiter.delayMs(peer.id, nowMs);
    if (delayMs == 0) {
      delayMs = peer.retryMs;
      peer.retryMs = Math.min(4 * delayMs, PunchRateLimiter.WINDOW_MS);
    }
    enter(peer, Phase.IDLE, delayMs + random.nextLong(1 + delayMs / 10));
  }

  private void enter(RelayedPeer peer, Phase phase, long timeoutMs) {
    peer.phase = phase;
    peer.phaseId = ++lastPhaseId;
    out.after(timeoutMs, new PhaseTimeout(peer.id, peer.phaseId));
  }

  private Optional<RelayedPeer> find(PeerId id) {
    return Optional.ofNullable(peers.get(id));
  }

  private Optional<RelayedPeer> findByPhase(long phaseId) {
    return peers.values().stream().filter(peer -> peer.phaseId == phaseId).findFirst();
  }
}
