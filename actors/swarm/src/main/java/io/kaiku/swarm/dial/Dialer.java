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
 * Reaches peers: one dial per target however many callers wait for it, addresses in the order of a
 * {@link DialPolicy}, a few at a time; what failed is left alone for a while, what loses is
 * cancelled.
 *
 * <p>It exchanges no messages; its shell does the work that {@link DialEvent} asks for and says
 * with {@link DialCommand} how it went. A {@link In.PeerUp} of a connection without limits answers
 * every caller that waits for the peer.
 */
public final class Dialer implements Machine<DialCommand, Void, DialTimer, DialEvent> {
  private static final String PRIVATE =
      "another peer told this name, and it stands for private addresses;"
          + " kaiku.swarm.dial.names.allow-private allows that";

  /** Addresses of a dial whose odds are kept, for whoever asks why. */
  private static final int EXPLAINED = 8;

  private final PeerId self;
  private final DialConfig config;
  private final DialPolicy policy;
  private final Beliefs beliefs;
  private final DialSuccessEstimator lessons;
  private final DialBackoff backOff;
  private final Map<DialTarget, ActiveDial> dials = new LinkedHashMap<>();
  private final Map<Long, ActiveDial> byId = new HashMap<>();

  /** What each caller waits for, by its ticket. */
  private final Map<Long, ActiveDial> callers = new HashMap<>();

  private final Map<Long, Lookup> lookups = new HashMap<>();
  private final Map<Long, Attempt> attempts = new HashMap<>();

  /** Attempts that go on though their dial has succeeded, with the peer they lead to. */
  private final Map<Long, Spare> spares = new LinkedHashMap<>();

  /** Dials that have an address due but found no free attempt. */
  private final Set<ActiveDial> starved = new LinkedHashSet<>();

  private long lastId;

  /** When the input that is being handled came, and where its effects go. */
  private long nowMs;

  private Outbox<Void, DialTimer, DialEvent> out = new Outbox<>();

  /** A dialer of the peer {@code self}. */
  public Dialer(PeerId self, DialConfig config, DialPolicy policy, Beliefs beliefs) {
    this.policy = policy;
    this.beliefs = beliefs;
    this.lessons = new DialSuccessEstimator(beliefs);
    this.self = self;
    this.config = config;
    this.backOff = new DialBackoff(config.backOff());
  }

  @Override
  public void handle(
      In<DialCommand, Void, DialTimer> in,
      long timeMs,
      Outbox<Void, DialTimer, DialEvent> effects) {
    nowMs = timeMs;
    out = effects;
    switch (in) {
      case In.Do<DialCommand, Void, DialTimer>(DialCommand command) -> obey(command);
      case In.Fired<DialCommand, Void, DialTimer>(DialTimer timer) -> fired(timer);
      case In.PeerUp<DialCommand, Void, DialTimer>(PeerId peer, PeerLink link) -> {
        if (!link.limited()) {
          connected(peer);
        }
      }
      case In.PeerDown<DialCommand, Void, DialTimer> down -> {}
      default -> throw in.unexpected();
    }
  }

  /**
   * How much is under way.
   *
   * @param dials targets
   * @param waiters callers that wait for them
   * @param attempts addresses being tried
   * @param lookups names being looked up
   * @param backingOff addresses that are remembered because they failed
   */
  record Stats(int dials, int waiters, int attempts, int lookups, int backingOff) {}

  Stats stats() {
    return new Stats(dials.size(), callers.size(), attemptCount(), lookups.size(), backOff.size());
  }

  private void obey(DialCommand command) {
    switch (command) {
      case Dial dial -> dial(dial);
      case DialCommand.Cancel(long ticket) -> leave(ticket);
      case DialCommand.Resolved(long id, List<Multiaddr> found) -> resolved(id, found);
      case DialCommand.ResolveFailed(long id, String why) -> unresolved(id, why);
      case Established(long attempt, PeerId remote) -> established(attempt, remote);
      case AttemptFailed failed -> attemptFailed(failed);
      case DialCommand.ClearBackoff(DialTarget target) -> backOff.clear(target);
    }
  }

  private void fired(DialTimer timer) {
    switch (timer) {
      case DialTimer.NextAddress(long id) -> {
        ActiveDial dial = byId.get(id);
        if (dial != null) {
          advance(dial);
        }
      }
      case DialTimer.RequestTimeout(long ticket) -> giveUp(ticket);
      case DialTimer.AttemptTimeout(long id) -> {
        if (attempts.containsKey(id) || spares.containsKey(id)) {
          out.emit(new DialEvent.StopAttempt(id));
          String late = "no connection within " + config.attemptTimeout().toMillis() + " ms";
          attemptFailed(AttemptFailed.of(id, AttemptError.TIMEOUT, late));
        }
      }
    }
  }

  private void dial(Dial wish) {
    if (callers.containsKey(wish.requestId())) {
      throw new IllegalArgumentException("ticket " + wish.requestId() + " is waiting already");
    }
    ActiveDial dial = dials.get(wish.target());
    Optional<Kind> refusal = refusal(wish.target(), dial);
    if (refusal.isPresent()) {
      DialFailure failure = new DialFailure(wish.target(), refusal.get(), List.of(), 0);
      out.emit(new DialEvent.Failed(List.of(wish.requestId()), failure));
      return;
    }
    if (dial == null) {
      dial = new ActiveDial(++lastId, wish.target());
      dials.put(dial.target, dial);
      byId.put(dial.id, dial);
    }
    callers.put(wish.requestId(), dial);
    dial.tickets.add(wish.requestId());
    out.after(config.timeout().toMillis(), new DialTimer.RequestTimeout(wish.requestId()));
    if (wish.ignoreBackoff() && !dial.urgent) {
      dial.urgent = true;
      consider(dial, dial.takeLeftAlone(), 0);
    }
    backOff.given(dial.target, wish.addresses());
    wish.addresses().stream().limit(config.maxAddresses()).forEach(dial.given::add);
    wish.userAddresses().stream().limit(config.maxAddresses()).forEach(dial.own::add);
    consider(dial, wish.addresses(), 0);
    advance(dial);
  }

  private Optional<Kind> refusal(DialTarget target, @Nullable ActiveDial dial) {
    if (target.expected().filter(self::equals).isPresent()) {
      return Optional.of(Kind.SELF);
    }
    if (dial != null && dial.tickets.size() >= config.concurrency().maxWaiters()) {
      return Optional.of(Kind.TOO_MANY_WAITERS);
    }
    boolean full = dial == null && dials.size() >= config.concurrency().maxDials();
    return full ? Optional.of(Kind.TOO_MANY_DIALS) : Optional.empty();
  }

  /** The time of one caller is up; others may have come later and wait on. */
  private void giveUp(long ticket) {
    ActiveDial dial = callers.get(ticket);
    if (dial != null) {
      DialFailure failure = new DialFailure(dial.target, Kind.DEADLINE, dial.failuresSoFar(), 0);
      leave(ticket);
      out.emit(new DialEvent.Failed(List.of(ticket), failure));
    }
  }

  private void leave(long ticket) {
    ActiveDial dial = callers.remove(ticket);
    if (dial != null && dial.tickets.remove(ticket) && dial.tickets.isEmpty()) {
      stop(dial);
      feedStarved();
    }
  }

  private void resolved(long id, List<Multiaddr> found) {
    if (found.isEmpty()) {
      unresolved(id, "the name has no address");
      return;
    }
    Lookup lookup = lookups.get(id);
    if (lookup == null) {
      return;
    }
    List<Multiaddr> behind = behind(lookup.dial, lookup.name, found);
    if (behind.isEmpty()) {
      unresolved(id, PRIVATE);
      return;
    }
    lookups.remove(id);
    lookup.dial.lookups.remove(id);
    consider(lookup.dial, behind, lookup.depth + 1);
    advance(lookup.dial);
  }

  private void unresolved(long id, String why) {
    Lookup lookup = lookups.remove(id);
    if (lookup != null) {
      ActiveDial dial = lookup.dial;
      dial.lookups.remove(id);
      backOff.failed(dial.target, lookup.name, false, nowMs);
      dial.failed(lookup.name, why);
      advance(dial);
    }
  }

  private void established(long id, PeerId remote) {
    Spare spare = spares.remove(id);
    Attempt attempt = attempts.get(id);
    if (spare != null && spare.peer.equals(remote)) {
      lessons.succeeded(
          spare.attempt.dial.target, spare.attempt.address, spare.attempt.beganMs, nowMs);
      out.emit(new DialEvent.KeepConnection(id, remote));
      feedStarved();
      return;
    }
    if (attempt == null) {
      out.emit(new DialEvent.CloseConnection(id));
      feedStarved();
      return;
    }
    ActiveDial dial = attempt.dial;
    Optional<PeerId> expected = dial.target.expected();
    boolean wrong = expected.isPresent() && !expected.get().equals(remote);
    if (wrong || remote.equals(self)) {
      out.emit(new DialEvent.CloseConnection(id));
      String who = remote.equals(self) ? "we answered ourselves" : remote + " answered";
      attemptFailed(new AttemptFailed(id, AttemptError.WRONG_PEER, who, Optional.of(remote)));
      return;
    }
    attempts.remove(id);
    dial.attempts.remove(id);
    won(attempt, remote);
    succeed(dial, remote, OptionalLong.of(id));
    if (expected.isEmpty() && !attempt.address.has(Protocol.P2P_CIRCUIT)) {
      connected(remote);
    }
    feedStarved();
  }

  /** Attempts of more merit go on. Of the others only those count that began before the winner. */
  private void won(Attempt winner, PeerId peer) {
    ActiveDial dial = winner.dial;
    if (dial.target.expected().isEmpty()) {
      Odds odds = lessons.odds(dial.target, winner.address, nowMs);
      beliefs.decided(peer, new Beliefs.Decision(winner.beganMs, "dial " + winner.address, odds));
    }
    lessons.succeeded(dial.target, winner.address, winner.beganMs, nowMs);
    for (long id : List.copyOf(dial.attempts.keySet())) {
      Attempt other = Objects.requireNonNull(attempts.get(id));
      if (policy.merit(other.address) > policy.merit(winner.address)) {
        spare(id, peer);
      } else if (other.beganMs - winner.beganMs < 0) {
        lessons.overtaken(dial.target, other.address, nowMs);
      }
    }
  }

  private void spare(long id, PeerId peer) {
    Attempt attempt = Objects.requireNonNull(attempts.remove(id));
    attempt.dial.attempts.remove(id);
    spares.put(id, new Spare(attempt, peer));
  }

  private void attemptFailed(AttemptFailed failed) {
    Spare spare = spares.remove(failed.attemptId());
    if (spare != null) {
      lessons.missed(spare.attempt.dial.target, spare.attempt.miss(failed), true, nowMs);
    }
    Attempt attempt = attempts.remove(failed.attemptId());
    if (attempt != null) {
      ActiveDial dial = attempt.dial;
      Multiaddr address = attempt.address;
      dial.attempts.remove(failed.attemptId());
      dial.failed(address, failed.detail());
      dial.misses.add(attempt.miss(failed));
      dial.self |= failed.error() == AttemptError.SELF;
      boolean wrongPeer = failed.error() == AttemptError.WRONG_PEER;
      if (failed.error().backsOff()) {
        backOff.failed(dial.target, address, wrongPeer, nowMs);
      }
      if (wrongPeer && dial.target instanceof DialTarget.Peer(PeerId peer)) {
        out.emit(new DialEvent.WrongPeer(peer, address, failed.actual()));
      }
      advance(dial);
    }
    feedStarved();
  }

  /** Another connection to the peer came in: whoever waits has it. */
  private void connected(PeerId peer) {
    DialTarget target = new DialTarget.Peer(peer);
    backOff.clear(target);
    ActiveDial dial = dials.get(target);
    if (dial == null) {
      return;
    }
    List.copyOf(dial.attempts.keySet()).forEach(attempt -> spare(attempt, peer));
    succeed(dial, peer, OptionalLong.empty());
    feedStarved();
  }

  /**
   * Sorts addresses out: plans those that are new to the dial and worth a try, asks for what names
   * stand for, and writes down why the others are left out.
   *
   * @param depth how many names led to these addresses
   */
  private void consider(ActiveDial dial, Collection<Multiaddr> given, int depth) {
    List<Multiaddr> addresses = new ArrayList<>();
    List<Multiaddr> names = new ArrayList<>();
    for (Multiaddr one : given) {
      boolean isName = DialableAddresses.hasDnsName(one);
      Multiaddr address = isName ? one : one.withoutPeerId();
      if (leadsElsewhere(dial, one, depth) || !dial.isNew(address, config.maxAddresses())) {
        continue;
      }
      Optional<String> why = DialableAddresses.undialableReason(one, dial.target.expected());
      long remainingMs = dial.urgent ? 0 : backOff.remainingMs(dial.target, address, nowMs);
      if (why.isPresent()) {
        dial.failed(one, why.get());
      } else if (isName && depth >= config.names().maxDepth()) {
        dial.failed(one, "stands behind more than " + config.names().maxDepth() + " names");
      } else if (remainingMs > 0) {
        dial.leftAlone(address, remainingMs);
      } else {
        (isName ? names : addresses).add(address);
      }
    }
    for (Multiaddr name : names) {
      long id = ++lastId;
      lookups.put(id, new Lookup(dial, name, depth));
      dial.lookups.put(id, name);
      dial.tried = true;
      out.emit(new DialEvent.Resolve(id, name, Math.max(1, dial.room(config.maxAddresses()))));
    }
    if (!addresses.isEmpty()) {
      dial.plan(addresses, nowMs, waiting -> rank(dial.target, waiting));
    }
  }

  private List<DialPlan.Step> rank(DialTarget target, List<Multiaddr> addresses) {
    Map<Multiaddr, Odds> candidates = new LinkedHashMap<>();
    addresses.forEach(address -> candidates.put(address, lessons.odds(target, address, nowMs)));
    List<DialPlan.Step> steps =
        new ArrayList<>(policy.rank(Collections.unmodifiableMap(candidates)));
    steps.removeIf(step -> !candidates.containsKey(step.address()));
    steps.sort(Comparator.comparingLong(DialPlan.Step::delayMs));
    for (DialPlan.Step step : steps.subList(0, Math.min(steps.size(), EXPLAINED))) {
      String what = "dial " + step.address() + " after " + step.delayMs() + " ms";
      var decision =
          new Beliefs.Decision(nowMs, what, Objects.requireNonNull(candidates.get(step.address())));
      target.expected().ifPresent(peer -> beliefs.decided(peer, decision));
    }
    return steps;
  }

  /** A dnsaddr often lists many peers; the others are no failure of this one. */
  private static boolean leadsElsewhere(ActiveDial dial, Multiaddr address, int depth) {
    Optional<PeerId> expected = dial.target.expected();
    Optional<PeerId> end = address.peerId();
    return depth > 0 && expected.isPresent() && end.isPresent() && !end.equals(expected);
  }

  /**
   * What is of use among the addresses behind a name: all of them if the local user gave it; if
   * another peer told it, those in private networks only where that is allowed.
   */
  private List<Multiaddr> behind(ActiveDial dial, Multiaddr name, List<Multiaddr> found) {
    if (dial.own.contains(name)) {
      found.stream().limit(config.maxAddresses()).forEach(dial.own::add);
      return found;
    }
    return config.names().allowPrivate()
        ? found
        : found.stream()
            .filter(address -> !DialPlan.isLocal(DialableAddresses.firstHop(address)))
            .toList();
  }

  /**
   * Starts what is due, and at least something if nothing is under way; fails if nothing is left.
   */
  private void advance(ActiveDial dial) {
    if (dial.isExhausted()) {
      Kind kind = dial.backOffMs > 0 && !dial.tried ? Kind.BACKING_OFF : Kind.ALL_FAILED;
      kind = dial.self ? Kind.SELF : kind;
      fail(dial, dial.tried || dial.backOffMs > 0 ? kind : Kind.NO_ADDRESS);
      return;
    }
    if (!dial.hasNext()) {
      return;
    }
    boolean idle = dial.attempts.isEmpty();
    long horizonMs = idle && dial.nextAtMs() - nowMs > 0 ? dial.nextAtMs() : nowMs;
    while (dial.hasNext() && dial.nextAtMs() - horizonMs <= 0) {
      List<Multiaddr> underWay = List.copyOf(dial.attempts.values());
      if (underWay.size() >= config.concurrency().attemptsPerDial()
          || !(underWay.isEmpty() || policy.admits(dial.next(), underWay))) {
        return;
      }
      if (attemptCount() >= config.concurrency().attempts()) {
        starved.add(dial);
        return;
      }
      start(dial);
    }
    if (dial.hasNext() && dial.needsTimer(dial.nextAtMs(), nowMs)) {
      out.after(dial.nextAtMs() - nowMs, new DialTimer.NextAddress(dial.id));
    }
  }

  private void start(ActiveDial dial) {
    long id = ++lastId;
    Multiaddr address = dial.takeNext();
    attempts.put(id, new Attempt(dial, address, nowMs));
    dial.attempts.put(id, address);
    dial.tried = true;
    out.emit(new DialEvent.StartAttempt(id, address, dial.target.expected()));
    out.after(config.attemptTimeout().toMillis(), new DialTimer.AttemptTimeout(id));
  }

  private void feedStarved() {
    ArrayDeque<ActiveDial> hungry = new ArrayDeque<>(starved);
    starved.clear();
    while (!hungry.isEmpty() && attemptCount() < config.concurrency().attempts()) {
      ActiveDial dial = hungry.remove();
      if (byId.containsKey(dial.id)) {
        advance(dial);
      }
    }
    hungry.stream().filter(dial -> byId.containsKey(dial.id)).forEach(starved::add);
  }

  private int attemptCount() {
    return attempts.size() + spares.size();
  }

  private void succeed(ActiveDial dial, PeerId peer, OptionalLong attempt) {
    List<Long> tickets = List.copyOf(dial.tickets);
    dial.misses.forEach(miss -> lessons.missed(dial.target, miss, true, nowMs));
    backOff.clear(dial.target);
    stop(dial);
    out.emit(new DialEvent.Succeeded(tickets, peer, attempt));
  }

  private void fail(ActiveDial dial, Kind kind) {
    List<Long> tickets = List.copyOf(dial.tickets);
    long retryAfterMs = kind == Kind.BACKING_OFF ? dial.backOffMs : 0;
    dial.misses.forEach(miss -> lessons.missed(dial.target, miss, false, nowMs));
    backOff.unreachable(dial.target, dial.given);
    stop(dial);
    out.emit(
        new DialEvent.Failed(
            tickets, new DialFailure(dial.target, kind, dial.failures, retryAfterMs)));
    feedStarved();
  }

  /** Ends a dial and cancels all that it has under way. */
  private void stop(ActiveDial dial) {
    dials.remove(dial.target);
    byId.remove(dial.id);
    starved.remove(dial);
    dial.tickets.forEach(callers::remove);
    dial.tickets.clear();
    for (long attempt : dial.attempts.keySet()) {
      attempts.remove(attempt);
      out.emit(new DialEvent.StopAttempt(attempt));
    }
    for (long lookup : dial.lookups.keySet()) {
      lookups.remove(lookup);
      out.emit(new DialEvent.StopResolving(lookup));
    }
  }

  private record Lookup(ActiveDial dial, Multiaddr name, int depth) {}

  private record Attempt(ActiveDial dial, Multiaddr address, long beganMs) {
    DialSuccessEstimator.Miss miss(AttemptFailed failed) {
      return new DialSuccessEstimator.Miss(address, failed.error(), beganMs);
    }
  }

  private record Spare(Attempt attempt, PeerId peer) {}
}
