package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Role;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * One hole punch attempt: decides which packets and dials are sent, and when.
 *
 * <p>It first opens the local NAT with packets whose TTL expires before they reach the remote NAT,
 * which could otherwise respond with a reset or create conflicting state. The rest follows at the
 * synchronized time. Over TCP both peers dial (simultaneous open), and one takes the responder's
 * role in the handshake. Over QUIC one peer dials and the other sends small packets. Two Kaiku
 * peers instead exchange STUN connectivity checks, like ICE agents, and dial the first path on
 * which a check succeeds, whichever port the NAT has assigned to it.
 */
public final class SimultaneousConnect
    implements Machine<
        SimultaneousConnect.Command, Void, SimultaneousConnect.Timer, SimultaneousConnect.Event> {
  /** The limit of remote addresses, and of dials, in one attempt. */
  static final int MAX_DIALS = 8;

  /** The first retransmission interval of connectivity checks. It doubles each time. */
  private static final long INITIAL_RETRANSMIT_MS = 100;

  private static final long MAX_RETRANSMIT_MS = 1_600;

  /**
   * The time that pending dials get after a graceful stop. The remote peer may already be using a
   * connection whose handshake has not finished locally.
   */
  private static final long GRACE_MS = 2_000;

  /**
   * The parameters of an attempt.
   *
   * @param role the local role in the handshake of a connection that both peers dial
   * @param openerTtl the TTL of the packets that open the local NAT, or 0 to send none
   * @param usesChecks whether the remote peer supports connectivity checks
   */
  public record Plan(
      PeerId peer, List<CandidatePair> pairs, Role role, int openerTtl, boolean usesChecks) {}

  /** An input from the parent actor or the socket. */
  public sealed interface Command {}

  /** Sends the packets that open the local NAT. */
  public record OpenNat() implements Command {}

  /** Starts the simultaneous connect after a delay. */
  public record Start(long delayMs) implements Command {}

  /**
   * A connectivity check, or the response to one, has arrived. Its STUN transaction ID is the token
   * that this peer chose for the hole punch.
   */
  public record CheckReceived(Multiaddr from, boolean isRequest) implements Command {}

  /** Ends the attempt. A graceful stop gives handshakes in progress time to finish. */
  public record Stop(boolean graceful) implements Command {}

  /** The timers of an attempt. */
  public sealed interface Timer {}

  private record StartDelay() implements Timer {}

  private record Retransmit(long intervalMs) implements Timer {}

  private record GracePeriod() implements Timer {}

  /** An output to the actor. */
  public sealed interface Event {}

  /** Requests a dial. */
  public record StartDial(Dial dial) implements Event {}

  /**
   * Requests the sending of a STUN connectivity check, or of the response to one. Its transaction
   * ID is the token that the remote peer chose for this hole punch.
   *
   * @param ttl the IP time to live of the packet, or 0 for the system's default
   */
  public record SendCheck(PeerId peer, int fromPort, Multiaddr to, boolean isRequest, int ttl)
      implements Event {}

  /** Requests that pending dials are cancelled and that the actor stops. */
  public record Finished() implements Event {}

  private final Plan plan;

  /** The addresses to which a connectivity check has been sent. */
  private final Set<Multiaddr> checked = new LinkedHashSet<>();

  private int dials;
  private boolean hasValidPath;
  private boolean stopped;

  /** Creates an attempt that waits for {@link OpenNat} and {@link Start}. */
  public SimultaneousConnect(Plan plan) {
    this.plan = plan;
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Fired<Command, Void, Timer>(GracePeriod elapsed) -> out.emit(new Finished());
      case In<Command, Void, Timer> ignored when stopped -> {}
      case In.Do<Command, Void, Timer>(OpenNat open) -> openNat(out);
      case In.Do<Command, Void, Timer>(Start(long delayMs)) when delayMs > 0 ->
          out.after(delayMs, new StartDelay());
      case In.Do<Command, Void, Timer>(Start now) -> start(out);
      case In.Fired<Command, Void, Timer>(StartDelay elapsed) -> start(out);
      case In.Fired<Command, Void, Timer>(Retransmit(long intervalMs)) ->
          sendChecks(2 * intervalMs, out);
      case In.Do<Command, Void, Timer>(CheckReceived check) -> onCheck(check, out);
      case In.Do<Command, Void, Timer>(Stop(boolean graceful)) -> {
        stopped = true;
        if (graceful) {
          out.after(GRACE_MS, new GracePeriod());
        } else {
          out.emit(new Finished());
        }
      }
      default -> throw in.unexpected();
    }
  }

  private void openNat(Outbox<Void, Timer, Event> out) {
    for (CandidatePair pair : plan.pairs) {
      if (usesOpener(pair) && pair.kind().isQuic()) {
        out.emit(
            new SendCheck(plan.peer, pair.localPort(), pair.remoteAddress(), true, plan.openerTtl));
      } else if (usesOpener(pair)) {
        dial(simultaneousDial(pair).opening(plan.openerTtl), out);
      }
    }
  }

  /** Starts the ordinary dials last, so that they do not use up the predicted ports. */
  private void start(Outbox<Void, Timer, Event> out) {
    sendChecks(INITIAL_RETRANSMIT_MS, out);
    for (CandidatePair pair : plan.pairs) {
      if (dialsSimultaneously(pair) && (pair.kind().isQuic() || !usesOpener(pair))) {
        dial(simultaneousDial(pair), out);
      }
    }
    for (CandidatePair pair : plan.pairs) {
      if (needsOrdinaryDial(pair)) {
        dial(dialTo(pair.remoteAddress()).from(Dial.FRESH_PORT), out);
      }
    }
  }

  private void sendChecks(long retransmitMs, Outbox<Void, Timer, Event> out) {
    for (CandidatePair pair : plan.pairs) {
      if (sendsChecks(pair)) {
        checked.add(pair.remoteAddress());
        out.emit(new SendCheck(plan.peer, pair.localPort(), pair.remoteAddress(), true, 0));
      }
    }
    if (!checked.isEmpty() && retransmitMs <= MAX_RETRANSMIT_MS) {
      out.after(retransmitMs, new Retransmit(retransmitMs));
    }
  }

  /** Responds only to candidate hosts, and to few ports, because a source address can be forged. */
  private void onCheck(CheckReceived check, Outbox<Void, Timer, Event> out) {
    Optional<CandidatePair> match =
        plan.pairs.stream()
            .filter(pair -> sendsChecks(pair) && pair.remoteAddress().ip().equals(check.from.ip()))
            .findFirst();
    if (!plan.usesChecks || match.isEmpty()) {
      return;
    }
    int fromPort = match.get().localPort();
    if (check.isRequest && checked.size() < MAX_DIALS && checked.add(check.from)) {
      out.emit(new SendCheck(plan.peer, fromPort, check.from, true, 0));
    }
    if (!checked.contains(check.from)) {
      return;
    }
    if (check.isRequest) {
      out.emit(new SendCheck(plan.peer, fromPort, check.from, false, 0));
    } else if (!hasValidPath && plan.role == Role.RESPONDER) {
      // The spec's responder dials here: it sends its checks first, so it gets a response first.
      hasValidPath = true;
      dial(dialTo(check.from).from(fromPort), out);
    }
  }

  /**
   * Returns whether the local NAT is opened in advance for a pair. This is not done for IPv6, which
   * has no NAT that an early packet could disturb.
   */
  private boolean usesOpener(CandidatePair pair) {
    return plan.openerTtl > 0 && hasPredictablePort(pair) && pair.remoteAddress().has(Protocol.IP4);
  }

  /** Returns whether the remote peer may know our external source port. */
  private static boolean hasPredictablePort(CandidatePair pair) {
    return pair.localNat().mapping() != Mapping.ENDPOINT_DEPENDENT;
  }

  /**
   * Returns whether connectivity checks are sent for a pair. With another implementation, the
   * responder sends them too, in place of the random packets that the spec requires.
   */
  private boolean sendsChecks(CandidatePair pair) {
    return pair.kind().isQuic()
        && pair.local().isPresent()
        && (plan.usesChecks || plan.role == Role.RESPONDER);
  }

  private boolean dialsSimultaneously(CandidatePair pair) {
    return hasPredictablePort(pair) && !sendsChecks(pair);
  }

  /**
   * Returns whether a dial as the initiator is needed, whatever the planned role. A connection from
   * an unexpected port, or to a forwarded port, reaches the remote peer's listener instead of its
   * dial, and a listener never starts the handshake.
   */
  private boolean needsOrdinaryDial(CandidatePair pair) {
    Nat remote = pair.remote().nat();
    boolean forwarded = remote.filtering() == Filtering.ENDPOINT_INDEPENDENT && !remote.isStable();
    boolean reachesListener = !pair.localNat().isStable() || forwarded;
    boolean covered =
        pair.kind().isQuic()
            && (dialsSimultaneously(pair) || (plan.usesChecks && sendsChecks(pair)));
    return reachesListener && !covered && remote.filtering() != Filtering.PORT_DEPENDENT;
  }

  /**
   * Uses a fresh TCP port behind a sequential NAT, which gives its next port only to a new flow.
   */
  private Dial simultaneousDial(CandidatePair pair) {
    boolean fresh = pair.localNat().mapping() == Mapping.SEQUENTIAL && !pair.kind().isQuic();
    return dialTo(pair.remoteAddress())
        .as(plan.role)
        .from(fresh ? Dial.FRESH_PORT : pair.localPort());
  }

  private Dial dialTo(Multiaddr address) {
    return Dial.to(address).expecting(plan.peer);
  }

  private void dial(Dial dial, Outbox<Void, Timer, Event> out) {
    if (++dials <= MAX_DIALS) {
      out.emit(new StartDial(dial));
    }
  }
}
