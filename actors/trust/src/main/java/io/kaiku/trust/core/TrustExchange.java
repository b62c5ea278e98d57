package io.kaiku.trust.core;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.trust.core.TrustMessage.Kind;
import io.kaiku.trust.core.TrustMessage.Offer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/**
 * Spreads the policy and all credentials through the network, so that a peer can also check the
 * authors to which it is not connected.
 *
 * <p>A policy is pushed to each neighbour that reports an older one, so no neighbour can delay it,
 * and again after two seconds without a response. Credentials are many, so they are offered to all
 * neighbours and fetched from one. Lost messages are repaired twice a minute, when each neighbour
 * gets the version again, and one gets all offers.
 */
public final class TrustExchange
    implements Machine<
        TrustExchange.Command, TrustMessage, TrustExchange.Timer, TrustExchange.Event> {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/trust/1.0.0";

  private static final long OFFER_DELAY_MS = 10;
  private static final long REQUEST_TIMEOUT_MS = 2_000;
  private static final long REPAIR_MS = 30_000;
  private static final int MAX_QUICK_PUSHES = 4;

  /** A neighbour behind a slow line takes part in one of this many repairs. */
  private static final int REPAIRS_PER_SLOW_REPAIR = 20;

  /** The most offers of a neighbour that wait. A repair brings the others later. */
  private static final int MAX_PENDING_OFFERS = 16_384;

  private final PeerId self;
  private final TrustState state;
  private final LongUnaryOperator clock;
  private final SequencedMap<PeerId, Neighbour> neighbours = new LinkedHashMap<>();

  /** The peers whose credentials some neighbour has been asked for. */
  private final Set<PeerId> requested = new LinkedHashSet<>();

  private int rulesRevision;
  private int repairs;
  private boolean isOfferScheduled;
  private boolean isPushScheduled;
  private boolean isTimeoutScheduled;

  /** An input from the actor. */
  public enum Command {
    /** Starts the timers. It must be given once. */
    START,
    /** Reports that the state has changed outside of this machine. */
    CHANGED
  }

  /** The timers. */
  public enum Timer {
    OFFER,
    PUSH,
    TIMEOUT,
    REPAIR
  }

  /** What the machine reports. */
  public sealed interface Event {}

  /** This peer has refused a policy or a credential that a neighbour has sent. */
  public record Refused(PeerId from, boolean isPolicy, String reason) implements Event {}

  /** A neighbour has refused this peer's policy. */
  public record Declined(PeerId by, String reason) implements Event {}

  /** A neighbour has reported a higher version of its policy than before. */
  public record Reported(PeerId by, long version) implements Event {}

  private static final class Neighbour {
    /** What it has offered and this peer lacks, with the times of issue. */
    final Map<PeerId, Long> offered = new LinkedHashMap<>();

    /** The open request, or empty. */
    List<PeerId> asked = List.of();

    long timeoutMs;

    /** The number of the last credential that it has been offered. */
    long cursor;

    /** The policy version that the neighbour has reported, or -1. */
    long version = -1;

    /** The policy versions that this peer has last reported and pushed to the neighbour. */
    long reported = -1;

    long pushed;

    /** How often it has been pushed the policy since it last reported a new version. */
    int unanswered;

    final boolean isSlow;
    final boolean isDirect;

    Neighbour(PeerLink link) {
      isSlow = link.slow();
      isDirect = !link.address().has(Protocol.P2P_CIRCUIT);
    }
  }

  /**
   * Creates a machine that shares the state of its peer.
   *
   * @param clock converts the monotonic time of a step into the time of day
   */
  public TrustExchange(PeerId self, TrustState state, LongUnaryOperator clock) {
    this.self = self;
    this.state = state;
    this.clock = clock;
    this.rulesRevision = state.rulesRevision();
  }

  @Override
  public void handle(
      In<Command, TrustMessage, Timer> in, long nowMs, Outbox<TrustMessage, Timer, Event> out) {
    switch (in) {
      case In.Do(Command command) -> {
        if (command == Command.START) {
          out.after(REPAIR_MS, Timer.REPAIR);
        }
      }
      case In.PeerUp(PeerId peer, PeerLink link) -> {
        forget(peer);
        neighbours.put(peer, new Neighbour(link));
        out.send(peer, message(Kind.RESTART));
      }
      case In.PeerDown(PeerId peer) -> forget(peer);
      case In.Received(PeerId from, TrustMessage message) -> {
        Neighbour neighbour = neighbours.get(from);
        if (neighbour != null) {
          onMessage(from, neighbour, message, clock.applyAsLong(nowMs), out);
        }
      }
      case In.Fired(Timer timer) -> onTimer(timer, nowMs, out);
      default -> throw in.unexpected();
    }
    if (rulesRevision != state.rulesRevision()) {
      rulesRevision = state.rulesRevision();
      neighbours.keySet().forEach(peer -> out.send(peer, message(Kind.RESTART)));
    }
    neighbours.forEach((peer, neighbour) -> advance(peer, neighbour, nowMs, out));
  }

  private void forget(PeerId peer) {
    Neighbour neighbour = neighbours.remove(peer);
    if (neighbour != null) {
      endRequest(neighbour);
    }
  }

  private void endRequest(Neighbour neighbour) {
    neighbour.asked.forEach(requested::remove);
    neighbour.asked = List.of();
  }

  private void onMessage(
      PeerId from,
      Neighbour neighbour,
      TrustMessage message,
      long timeMs,
      Outbox<TrustMessage, Timer, Event> out) {
    if (message.policyVersion() > neighbour.version) {
      out.emit(new Reported(from, message.policyVersion()));
      neighbour.unanswered = 0;
    }
    neighbour.version = message.policyVersion();
    if (message.kind() == Kind.RESTART) {
      neighbour.cursor = 0;
      neighbour.pushed = 0;
      neighbour.reported = -1;
    }
    if (!message.refusal().isEmpty()) {
      out.emit(new Declined(from, message.refusal()));
      neighbour.unanswered = MAX_QUICK_PUSHES;
    }
    if (!message.policy().isEmpty() && message.policyVersion() > state.policyVersion()) {
      onPolicy(from, message.policy(), timeMs, out);
    }
    if (message.kind() == Kind.RESPONSE && !neighbour.asked.isEmpty()) {
      onCredentials(from, message, timeMs, out);
      for (PeerId peer : neighbour.asked) {
        Long issuedMs = neighbour.offered.remove(peer);
        if (issuedMs != null && lacks(peer, issuedMs)) {
          neighbours.putLast(from, neighbour); // It did not deliver, so others are asked first.
        }
      }
      endRequest(neighbour);
    }
    for (Offer offer : message.offers()) {
      if (lacks(offer.peer(), offer.issuedMs()) && neighbour.offered.size() < MAX_PENDING_OFFERS) {
        neighbour.offered.put(offer.peer(), offer.issuedMs());
      }
    }
    if (!message.wanted().isEmpty()) {
      List<Credential> held =
          message.wanted().stream().map(state::credentialOf).filter(Objects::nonNull).toList();
      out.send(from, message(Kind.RESPONSE).withHeld(held, timeMs));
    }
  }

  private void onPolicy(
      PeerId from, Bytes encoded, long timeMs, Outbox<TrustMessage, Timer, Event> out) {
    try {
      var unused = state.acceptPolicy(SignedPolicy.open(encoded), timeMs);
    } catch (MalformedException e) {
      String reason = String.valueOf(e.getMessage());
      out.emit(new Refused(from, true, reason));
      out.send(from, message(Kind.PLAIN).withRefusal(reason));
    }
  }

  private void onCredentials(
      PeerId from, TrustMessage response, long timeMs, Outbox<TrustMessage, Timer, Event> out) {
    for (int i = 0; i < response.credentials().size(); i++) {
      long remainingMs = i < response.remainingMs().size() ? response.remainingMs().get(i) : -1;
      try {
        state.acceptPassedOn(response.credentials().get(i), remainingMs, timeMs);
      } catch (MalformedException e) {
        out.emit(new Refused(from, false, String.valueOf(e.getMessage())));
      }
    }
  }

  private boolean lacks(PeerId peer, long issuedMs) {
    Credential known = state.credentialOf(peer);
    return !peer.equals(self) && (known == null || known.issuedMs() < issuedMs);
  }

  private void onTimer(Timer timer, long nowMs, Outbox<TrustMessage, Timer, Event> out) {
    switch (timer) {
      case OFFER -> {
        isOfferScheduled = false;
        neighbours.forEach((peer, neighbour) -> offer(peer, neighbour, out));
      }
      case PUSH -> {
        isPushScheduled = false;
        neighbours.values().stream()
            .filter(neighbour -> neighbour.unanswered < MAX_QUICK_PUSHES)
            .forEach(neighbour -> neighbour.pushed = 0);
      }
      case TIMEOUT -> {
        isTimeoutScheduled = false;
        for (var entry : List.copyOf(neighbours.entrySet())) {
          if (!entry.getValue().asked.isEmpty() && nowMs >= entry.getValue().timeoutMs) {
            endRequest(entry.getValue());
            neighbours.putLast(
                entry.getKey(), entry.getValue()); // The others get their turn first.
          }
        }
      }
      case REPAIR -> {
        out.after(REPAIR_MS, Timer.REPAIR);
        repair(out);
      }
    }
  }

  /**
   * Repeats what may have been lost. The local credential is offered to every neighbour, because a
   * neighbour disconnects when its copy expires.
   */
  private void repair(Outbox<TrustMessage, Timer, Event> out) {
    Credential own = state.credentialOf(self);
    List<Offer> offers = own == null ? List.of() : List.of(new Offer(self, own.issuedMs()));
    int turn = neighbours.isEmpty() ? 0 : Math.floorMod(repairs++, neighbours.size());
    for (var entry : neighbours.entrySet()) {
      Neighbour neighbour = entry.getValue();
      boolean hasTurn = turn-- == 0;
      if (neighbour.isSlow && repairs % REPAIRS_PER_SLOW_REPAIR != 0) {
        continue;
      }
      neighbour.pushed = 0;
      neighbour.cursor = hasTurn || (neighbour.isSlow && neighbour.isDirect) ? 0 : neighbour.cursor;
      out.send(entry.getKey(), message(Kind.PLAIN).withOffers(offers));
    }
  }

  /** Sends a neighbour what is due. */
  private void advance(
      PeerId peer, Neighbour neighbour, long nowMs, Outbox<TrustMessage, Timer, Event> out) {
    SignedPolicy policy = state.policy();
    long version = state.policyVersion();
    if (policy != null
        && neighbour.version >= 0
        && Math.max(neighbour.version, neighbour.pushed) < version
        && state.authorizer().admits(peer)) {
      neighbour.pushed = version;
      neighbour.unanswered++;
      if (!isPushScheduled) {
        isPushScheduled = true;
        out.after(REQUEST_TIMEOUT_MS, Timer.PUSH);
      }
      out.send(peer, message(Kind.PLAIN).withPolicy(policy.encoded()));
    } else if (neighbour.reported != version) {
      out.send(peer, message(Kind.PLAIN));
    }
    neighbour.reported = version;
    if (neighbour.asked.isEmpty()) {
      request(peer, neighbour, nowMs, out);
    }
    if (!isTimeoutScheduled && !neighbour.asked.isEmpty()) {
      isTimeoutScheduled = true;
      out.after(Math.max(1, neighbour.timeoutMs - nowMs), Timer.TIMEOUT);
    }
    if (!isOfferScheduled && neighbour.cursor < state.credentials.latest()) {
      isOfferScheduled = true;
      out.after(OFFER_DELAY_MS, Timer.OFFER);
    }
  }

  private void request(
      PeerId peer, Neighbour neighbour, long nowMs, Outbox<TrustMessage, Timer, Event> out) {
    List<PeerId> wanted = new ArrayList<>();
    for (Iterator<Map.Entry<PeerId, Long>> offers = neighbour.offered.entrySet().iterator();
        offers.hasNext() && wanted.size() < TrustMessage.MAX_CREDENTIALS; ) {
      var offer = offers.next();
      if (!lacks(offer.getKey(), offer.getValue())) {
        offers.remove();
      } else if (requested.add(offer.getKey())) {
        wanted.add(offer.getKey());
      }
    }
    if (!wanted.isEmpty()) {
      neighbour.asked = Collections.unmodifiableList(wanted);
      neighbour.timeoutMs = nowMs + REQUEST_TIMEOUT_MS;
      out.send(peer, message(Kind.PLAIN).withWanted(neighbour.asked));
    }
  }

  private void offer(PeerId peer, Neighbour neighbour, Outbox<TrustMessage, Timer, Event> out) {
    List<Offer> offers = new ArrayList<>();
    long last = state.credentials.latest();
    for (var entry : state.credentials.after(neighbour.cursor).entrySet()) {
      if (offers.size() == TrustMessage.MAX_OFFERS) {
        last = entry.getKey() - 1;
        break;
      }
      offers.add(new Offer(entry.getValue().peer(), entry.getValue().issuedMs()));
    }
    neighbour.cursor = last;
    if (!offers.isEmpty()) {
      out.send(peer, message(Kind.PLAIN).withOffers(offers));
    }
  }

  private TrustMessage message(Kind kind) {
    return TrustMessage.of(kind, state.policyVersion());
  }
}
