package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.swarm.dial.DialCommand.AttemptFailed;
import io.kaiku.swarm.dial.DialCommand.Dial;
import io.kaiku.swarm.dial.DialCommand.Established;
import io.kaiku.swarm.dial.DialFailure.Kind;
import io.kaiku.swarm.peers.DialableAddresses;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The dialing state machine. It runs one dial per target, however many requests wait for it, and
 * tries a limited number of addresses at a time in the order that a {@link DialPolicy} gives.
 * Failed addresses are backed off, and losing attempts are cancelled.
 *
 * <p>It performs no I/O. Its actor executes each {@link DialEvent} and reports the result as a
 * {@link DialCommand}. An {@link In.PeerUp} for a connection that no relay limits completes all
 * requests for that peer.
 */
public final class Dialer implements Machine<DialCommand, Void, DialTimer, DialEvent> {
  private static final String PRIVATE_ADDRESS_REFUSED =
      "this name came from a remote peer and resolves only to private addresses;"
          + " set kaiku.swarm.dial.dns.allow-private to allow that";
  private static final String INTERNAL_HOST_REFUSED =
      "this address came from a remote peer and leads into the proxy's own network (set"
          + " kaiku.swarm.dial.dns.allow-private to allow that)";

  /**
   * The maximum number of addresses per dial whose ranking is recorded for diagnostics ({@code
   * kaiku peers --explain}).
   */
  private static final int MAX_EXPLAINED_ADDRESSES = 8;

  private final PeerId self;
  private final boolean proxied;
  private final DialConfig config;
  private final DialPolicy policy;
  private final Beliefs beliefs;
  private final DialSuccessEstimator estimator;
  private final DialBackoff backoff;
  private final Map<DialTarget, ActiveDial> dials = new LinkedHashMap<>();
  private final Map<Long, ActiveDial> byId = new HashMap<>();

  /** The dial that each request is waiting for. */
  private final Map<Long, ActiveDial> byRequestId = new HashMap<>();

  private final Map<Long, Lookup> lookups = new HashMap<>();
  private final Map<Long, Attempt> attempts = new HashMap<>();

  /** Attempts that continue although their dial has already succeeded. */
  private final Map<Long, DetachedAttempt> detached = new LinkedHashMap<>();

  /** Dials that have an address due but are blocked by the global limit on attempts. */
  private final Set<ActiveDial> waitingForSlot = new LinkedHashSet<>();

  private long lastId;

  /** The time at which the input that is being handled arrived, in milliseconds. */
  private long nowMs;

  private Outbox<Void, DialTimer, DialEvent> out = new Outbox<>();

  /**
   * Creates the dialer of the local peer {@code self}.
   *
   * @param proxied whether the peer dials through a proxy. DNS names are then not resolved, but
   *     dialed as they are.
   */
  public Dialer(
      PeerId self, DialConfig config, DialPolicy policy, Beliefs beliefs, boolean proxied) {
    this.proxied = proxied;
    this.policy = policy;
    this.beliefs = beliefs;
    this.estimator = new DialSuccessEstimator(beliefs);
    this.self = self;
    this.config = config;
    this.backoff = new DialBackoff(config.backOff());
  }

  @Override
  public void handle(
      In<DialCommand, Void, DialTimer> in,
      long timeMs,
      Outbox<Void, DialTimer, DialEvent> effects) {
    nowMs = timeMs;
    out = effects;
    switch (in) {
      case In.Do<DialCommand, Void, DialTimer>(DialCommand command) -> onCommand(command);
      case In.Fired<DialCommand, Void, DialTimer>(DialTimer timer) -> onTimer(timer);
      case In.PeerUp<DialCommand, Void, DialTimer>(PeerId peer, PeerLink link) -> {
        if (!link.limited()) {
          onPeerConnected(peer);
        }
      }
      case In.PeerDown<DialCommand, Void, DialTimer> down -> {}
      default -> throw in.unexpected();
    }
  }

  /**
   * Counts of the work in progress.
   *
   * @param dials targets being dialed
   * @param waiters requests waiting for them
   * @param attempts attempts in flight
   * @param lookups DNS lookups in flight
   * @param backingOff addresses tracked for back-off
   */
  record Stats(int dials, int waiters, int attempts, int lookups, int backingOff) {}

  Stats stats() {
    return new Stats(
        dials.size(), byRequestId.size(), attemptCount(), lookups.size(), backoff.size());
  }

  private void onCommand(DialCommand command) {
    switch (command) {
      case Dial dial -> dial(dial);
      case DialCommand.Cancel(long requestId) -> cancel(requestId);
      case DialCommand.Resolved(long id, List<Multiaddr> found) -> onResolved(id, found);
      case DialCommand.ResolveFailed(long id, String reason) -> onResolveFailed(id, reason);
      case Established(long attempt, PeerId remote) -> onEstablished(attempt, remote);
      case AttemptFailed failed -> onAttemptFailed(failed);
      case DialCommand.ClearBackoff(DialTarget target) -> backoff.clear(target);
      case DialCommand.RestartAttempts(DialTarget target) -> restartAttempts(target);
    }
  }

  private void restartAttempts(DialTarget target) {
    ActiveDial dial = dials.get(target);
    if (dial != null) {
      for (long id : List.copyOf(dial.attempts.keySet())) {
        attempts.remove(id);
        out.emit(new DialEvent.StopAttempt(id));
        start(dial, Objects.requireNonNull(dial.attempts.remove(id)));
      }
    }
  }

  private void onTimer(DialTimer timer) {
    switch (timer) {
      case DialTimer.NextAddress(long id) -> {
        ActiveDial dial = byId.get(id);
        if (dial != null) {
          advance(dial);
        }
      }
      case DialTimer.RequestTimeout(long requestId) -> onRequestTimeout(requestId);
      case DialTimer.AttemptTimeout(long id) -> {
        if (attempts.containsKey(id) || detached.containsKey(id)) {
          out.emit(new DialEvent.StopAttempt(id));
          String detail = "no connection within " + config.attemptTimeout().toMillis() + " ms";
          onAttemptFailed(AttemptFailed.of(id, AttemptError.TIMEOUT, detail));
        }
      }
    }
  }

  private void dial(Dial request) {
    if (byRequestId.containsKey(request.requestId())) {
      throw new IllegalArgumentException("request " + request.requestId() + " is already pending");
    }
    ActiveDial dial = dials.get(request.target());
    Optional<Kind> refusal = refusal(request.target(), dial);
    if (refusal.isPresent()) {
      DialFailure failure = new DialFailure(request.target(), refusal.get(), List.of(), 0);
      out.emit(new DialEvent.Failed(List.of(request.requestId()), failure));
      return;
    }
    if (dial == null) {
      dial = new ActiveDial(++lastId, request.target());
      dials.put(dial.target, dial);
      byId.put(dial.id, dial);
    }
    byRequestId.put(request.requestId(), dial);
    dial.requestIds.add(request.requestId());
    out.after(config.timeout().toMillis(), new DialTimer.RequestTimeout(request.requestId()));
    if (request.ignoreBackoff() && !dial.ignoreBackoff) {
      dial.ignoreBackoff = true;
      addAddresses(dial, dial.takeSkipped(), 0);
    }
    backoff.resetIfNewAddress(dial.target, request.addresses());
    request.addresses().stream().limit(config.maxAddresses()).forEach(dial.suppliedAddresses::add);
    request.userAddresses().stream().limit(config.maxAddresses()).forEach(dial.userAddresses::add);
    addAddresses(dial, request.addresses(), 0);
    advance(dial);
  }

  private Optional<Kind> refusal(DialTarget target, @Nullable ActiveDial dial) {
    if (target.expected().filter(self::equals).isPresent()) {
      return Optional.of(Kind.SELF);
    }
    if (dial != null && dial.requestIds.size() >= config.concurrency().maxWaiters()) {
      return Optional.of(Kind.TOO_MANY_WAITERS);
    }
    boolean full = dial == null && dials.size() >= config.concurrency().maxDials();
    return full ? Optional.of(Kind.TOO_MANY_DIALS) : Optional.empty();
  }

  /** Fails one request. The dial continues for requests that joined later. */
  private void onRequestTimeout(long requestId) {
    ActiveDial dial = byRequestId.get(requestId);
    if (dial != null) {
      DialFailure failure = new DialFailure(dial.target, Kind.DEADLINE, dial.failuresSoFar(), 0);
      cancel(requestId);
      out.emit(new DialEvent.Failed(List.of(requestId), failure));
    }
  }

  private void cancel(long requestId) {
    ActiveDial dial = byRequestId.remove(requestId);
    if (dial != null && dial.requestIds.remove(requestId) && dial.requestIds.isEmpty()) {
      stop(dial);
      resumeWaitingDials();
    }
  }

  private void onResolved(long id, List<Multiaddr> found) {
    if (found.isEmpty()) {
      onResolveFailed(id, "the name has no address");
      return;
    }
    Lookup lookup = lookups.get(id);
    if (lookup == null) {
      return;
    }
    List<Multiaddr> allowed = allowedResults(lookup.dial, lookup.name, found);
    if (allowed.isEmpty()) {
      onResolveFailed(id, PRIVATE_ADDRESS_REFUSED);
      return;
    }
    lookups.remove(id);
    lookup.dial.lookups.remove(id);
    addAddresses(lookup.dial, allowed, lookup.depth + 1);
    advance(lookup.dial);
  }

  private void onResolveFailed(long id, String reason) {
    Lookup lookup = lookups.remove(id);
    if (lookup != null) {
      ActiveDial dial = lookup.dial;
      dial.lookups.remove(id);
      backoff.recordFailure(dial.target, lookup.name, false, nowMs);
      dial.addFailure(lookup.name, reason);
      advance(dial);
    }
  }

  private void onEstablished(long id, PeerId remote) {
    DetachedAttempt detachedAttempt = detached.remove(id);
    Attempt attempt = attempts.get(id);
    if (detachedAttempt != null && detachedAttempt.peer.equals(remote)) {
      estimator.recordSuccess(
          detachedAttempt.attempt.dial.target,
          detachedAttempt.attempt.address,
          detachedAttempt.attempt.startMs,
          nowMs);
      out.emit(new DialEvent.KeepConnection(id, remote));
      resumeWaitingDials();
      return;
    }
    if (attempt == null) {
      out.emit(new DialEvent.CloseConnection(id));
      resumeWaitingDials();
      return;
    }
    ActiveDial dial = attempt.dial;
    Optional<PeerId> expected = dial.target.expected();
    boolean wrong = expected.isPresent() && !expected.get().equals(remote);
    if (wrong || remote.equals(self)) {
      out.emit(new DialEvent.CloseConnection(id));
      String detail =
          remote.equals(self) ? "reached this peer itself" : "reached the peer " + remote;
      onAttemptFailed(new AttemptFailed(id, AttemptError.WRONG_PEER, detail, Optional.of(remote)));
      return;
    }
    attempts.remove(id);
    dial.attempts.remove(id);
    onWinner(attempt, remote);
    succeed(dial, remote, OptionalLong.of(id));
    if (expected.isEmpty() && !attempt.address.has(Protocol.P2P_CIRCUIT)) {
      onPeerConnected(remote);
    }
    resumeWaitingDials();
  }

  /**
   * Records the winning attempt, and detaches the attempts whose addresses {@link DialPolicy#merit}
   * prefers, so that they continue. A losing attempt counts against its address only if it started
   * before the winner.
   */
  private void onWinner(Attempt winner, PeerId peer) {
    ActiveDial dial = winner.dial;
    if (dial.target.expected().isEmpty()) {
      Odds odds = estimator.odds(dial.target, winner.address, nowMs);
      beliefs.decided(peer, new Beliefs.Decision(winner.startMs, "dial " + winner.address, odds));
    }
    estimator.recordSuccess(dial.target, winner.address, winner.startMs, nowMs);
    for (long id : List.copyOf(dial.attempts.keySet())) {
      Attempt other = Objects.requireNonNull(attempts.get(id));
      if (policy.merit(other.address) > policy.merit(winner.address)) {
        detach(id, peer);
      } else if (other.startMs - winner.startMs < 0) {
        estimator.recordOvertaken(dial.target, other.address, nowMs);
      }
    }
  }

  private void detach(long id, PeerId peer) {
    Attempt attempt = Objects.requireNonNull(attempts.remove(id));
    attempt.dial.attempts.remove(id);
    detached.put(id, new DetachedAttempt(attempt, peer));
  }

  private void onAttemptFailed(AttemptFailed failed) {
    DetachedAttempt detachedAttempt = detached.remove(failed.attemptId());
    if (detachedAttempt != null) {
      estimator.recordFailure(
          detachedAttempt.attempt.dial.target,
          detachedAttempt.attempt.toFailure(failed),
          true,
          nowMs);
    }
    Attempt attempt = attempts.remove(failed.attemptId());
    if (attempt != null) {
      ActiveDial dial = attempt.dial;
      Multiaddr address = attempt.address;
      dial.attempts.remove(failed.attemptId());
      dial.addFailure(address, failed.detail());
      dial.failedAttempts.add(attempt.toFailure(failed));
      dial.dialedSelf |= failed.error() == AttemptError.SELF;
      boolean wrongPeer = failed.error() == AttemptError.WRONG_PEER;
      if (failed.error().backsOff()) {
        backoff.recordFailure(dial.target, address, wrongPeer, nowMs);
      }
      if (wrongPeer && dial.target instanceof DialTarget.Peer(PeerId peer)) {
        out.emit(new DialEvent.WrongPeer(peer, address, failed.actual()));
      }
      advance(dial);
    }
    resumeWaitingDials();
  }

  /** Completes the dial to a peer that has become connected by other means. */
  private void onPeerConnected(PeerId peer) {
    DialTarget target = new DialTarget.Peer(peer);
    backoff.clear(target);
    ActiveDial dial = dials.get(target);
    if (dial == null) {
      return;
    }
    List.copyOf(dial.attempts.keySet()).forEach(attempt -> detach(attempt, peer));
    succeed(dial, peer, OptionalLong.empty());
    resumeWaitingDials();
  }

  /**
   * Adds addresses to a dial: queues the new dialable ones, starts lookups for DNS names, and
   * records why the rest are skipped.
   *
   * @param depth the number of DNS lookups that led to these addresses
   */
  private void addAddresses(ActiveDial dial, Collection<Multiaddr> candidates, int depth) {
    List<Multiaddr> addresses = new ArrayList<>();
    List<Multiaddr> names = new ArrayList<>();
    for (Multiaddr candidate : candidates) {
      if (isInternalToProxy(dial, candidate)) {
        // It is not marked as seen, because the user may still join the dial with this address.
        dial.addFailureOnce(candidate, INTERNAL_HOST_REFUSED, config.maxAddresses());
        continue;
      }
      boolean isName = !proxied && DialableAddresses.hasDnsName(candidate);
      Multiaddr address = isName ? candidate : candidate.withoutPeerId();
      if (isOfAnotherPeer(dial, candidate, depth)
          || !dial.markSeen(address, config.maxAddresses())) {
        continue;
      }
      Optional<String> reason =
          DialableAddresses.undialableReason(candidate, dial.target.expected());
      long remainingMs = dial.ignoreBackoff ? 0 : backoff.remainingMs(dial.target, address, nowMs);
      if (reason.isPresent()) {
        dial.addFailure(candidate, reason.get());
      } else if (isName && depth >= config.names().maxDepth()) {
        dial.addFailure(
            candidate, "resolves through more than " + config.names().maxDepth() + " names");
      } else if (remainingMs > 0) {
        dial.skipForBackoff(address, remainingMs);
      } else {
        (isName ? names : addresses).add(address);
      }
    }
    for (Multiaddr name : names) {
      long id = ++lastId;
      lookups.put(id, new Lookup(dial, name, depth));
      dial.lookups.put(id, name);
      dial.attempted = true;
      out.emit(
          new DialEvent.Resolve(
              id, name, Math.max(1, dial.remainingCapacity(config.maxAddresses()))));
    }
    if (!addresses.isEmpty()) {
      dial.plan(addresses, nowMs, waiting -> rank(dial.target, waiting));
    }
  }

  /** Returns whether a remote peer has named a host that the proxy must not be asked to reach. */
  private boolean isInternalToProxy(ActiveDial dial, Multiaddr address) {
    Multiaddr host = DialableAddresses.firstHop(address);
    return proxied
        && !config.names().allowPrivate()
        && !dial.userAddresses.contains(address)
        && (DialPlan.isLocal(host) || DialableAddresses.hasInternalName(host));
  }

  private List<DialPlan.Step> rank(DialTarget target, List<Multiaddr> addresses) {
    Map<Multiaddr, Odds> candidates = new LinkedHashMap<>();
    addresses.forEach(address -> candidates.put(address, estimator.odds(target, address, nowMs)));
    List<DialPlan.Step> steps =
        new ArrayList<>(policy.rank(Collections.unmodifiableMap(candidates)));
    steps.removeIf(step -> !candidates.containsKey(step.address()));
    steps.sort(Comparator.comparingLong(DialPlan.Step::delayMs));
    for (DialPlan.Step step : steps.subList(0, Math.min(steps.size(), MAX_EXPLAINED_ADDRESSES))) {
      String what = "dial " + step.address() + " after " + step.delayMs() + " ms";
      var decision =
          new Beliefs.Decision(nowMs, what, Objects.requireNonNull(candidates.get(step.address())));
      target.expected().ifPresent(peer -> beliefs.decided(peer, decision));
    }
    return steps;
  }

  /**
   * Returns whether a resolved address belongs to another peer. A dnsaddr record often lists many
   * peers, so such an address is skipped without counting as a failure.
   */
  private static boolean isOfAnotherPeer(ActiveDial dial, Multiaddr address, int depth) {
    Optional<PeerId> expected = dial.target.expected();
    Optional<PeerId> end = address.peerId();
    return depth > 0 && expected.isPresent() && end.isPresent() && !end.equals(expected);
  }

  /**
   * Filters the results of a lookup. All are allowed if the local user supplied the name. If a
   * remote peer supplied it, private addresses are allowed only if the settings permit them.
   */
  private List<Multiaddr> allowedResults(ActiveDial dial, Multiaddr name, List<Multiaddr> found) {
    if (dial.userAddresses.contains(name)) {
      found.stream().limit(config.maxAddresses()).forEach(dial.userAddresses::add);
      return found;
    }
    return config.names().allowPrivate()
        ? found
        : found.stream()
            .filter(address -> !DialPlan.isLocal(DialableAddresses.firstHop(address)))
            .toList();
  }

  /**
   * Starts the attempts that are due, or the next one if none is in flight. Fails the dial if no
   * address is left.
   */
  private void advance(ActiveDial dial) {
    if (dial.isExhausted()) {
      Kind kind = dial.backoffMs > 0 && !dial.attempted ? Kind.BACKING_OFF : Kind.ALL_FAILED;
      kind = dial.dialedSelf ? Kind.SELF : kind;
      fail(dial, dial.attempted || dial.backoffMs > 0 ? kind : Kind.NO_ADDRESS);
      return;
    }
    if (!dial.hasNext()) {
      return;
    }
    boolean idle = dial.attempts.isEmpty();
    long horizonMs = idle && dial.nextAtMs() - nowMs > 0 ? dial.nextAtMs() : nowMs;
    while (dial.hasNext() && dial.nextAtMs() - horizonMs <= 0) {
      List<Multiaddr> inFlight = List.copyOf(dial.attempts.values());
      if (inFlight.size() >= config.concurrency().attemptsPerDial()
          || !(inFlight.isEmpty() || policy.admits(dial.next(), inFlight))) {
        return;
      }
      if (attemptCount() >= config.concurrency().attempts()) {
        waitingForSlot.add(dial);
        return;
      }
      start(dial, dial.takeNext());
    }
    if (dial.hasNext() && dial.needsTimer(dial.nextAtMs(), nowMs)) {
      out.after(dial.nextAtMs() - nowMs, new DialTimer.NextAddress(dial.id));
    }
  }

  private void start(ActiveDial dial, Multiaddr address) {
    long id = ++lastId;
    attempts.put(id, new Attempt(dial, address, nowMs));
    dial.attempts.put(id, address);
    dial.attempted = true;
    out.emit(new DialEvent.StartAttempt(id, address, dial.target.expected()));
    out.after(config.attemptTimeout().toMillis(), new DialTimer.AttemptTimeout(id));
  }

  private void resumeWaitingDials() {
    ArrayDeque<ActiveDial> waiting = new ArrayDeque<>(waitingForSlot);
    waitingForSlot.clear();
    while (!waiting.isEmpty() && attemptCount() < config.concurrency().attempts()) {
      ActiveDial dial = waiting.remove();
      if (byId.containsKey(dial.id)) {
        advance(dial);
      }
    }
    waiting.stream().filter(dial -> byId.containsKey(dial.id)).forEach(waitingForSlot::add);
  }

  private int attemptCount() {
    return attempts.size() + detached.size();
  }

  private void succeed(ActiveDial dial, PeerId peer, OptionalLong attempt) {
    List<Long> requestIds = List.copyOf(dial.requestIds);
    dial.failedAttempts.forEach(
        failed -> estimator.recordFailure(dial.target, failed, true, nowMs));
    backoff.clear(dial.target);
    stop(dial);
    out.emit(new DialEvent.Succeeded(requestIds, peer, attempt));
  }

  private void fail(ActiveDial dial, Kind kind) {
    List<Long> requestIds = List.copyOf(dial.requestIds);
    long retryAfterMs = kind == Kind.BACKING_OFF ? dial.backoffMs : 0;
    dial.failedAttempts.forEach(
        failed -> estimator.recordFailure(dial.target, failed, false, nowMs));
    backoff.recordUnreachable(dial.target, dial.suppliedAddresses);
    stop(dial);
    out.emit(
        new DialEvent.Failed(
            requestIds, new DialFailure(dial.target, kind, dial.failures, retryAfterMs)));
    resumeWaitingDials();
  }

  /** Removes a dial, and cancels its attempts. The results of its lookups will be ignored. */
  private void stop(ActiveDial dial) {
    dials.remove(dial.target);
    byId.remove(dial.id);
    waitingForSlot.remove(dial);
    dial.requestIds.forEach(byRequestId::remove);
    dial.requestIds.clear();
    for (long attempt : dial.attempts.keySet()) {
      attempts.remove(attempt);
      out.emit(new DialEvent.StopAttempt(attempt));
    }
    dial.lookups.keySet().forEach(lookups::remove);
  }

  private record Lookup(ActiveDial dial, Multiaddr name, int depth) {}

  private record Attempt(ActiveDial dial, Multiaddr address, long startMs) {
    DialSuccessEstimator.FailedAttempt toFailure(AttemptFailed failed) {
      return new DialSuccessEstimator.FailedAttempt(address, failed.error(), startMs);
    }
  }

  private record DetachedAttempt(Attempt attempt, PeerId peer) {}
}
