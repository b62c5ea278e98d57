package io.kaiku.reach.dcutr;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Role;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.DcutrMessage.Offer;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * One try to get through two NATs: what is sent where, and when.
 *
 * <p>First our NAT is opened by packets that die before they reach the other one, which might
 * answer them with a reset or remember them. At the agreed moment the rest follows. Over TCP both
 * sides dial each other, one of them in the role of a listener. Over QUIC one side dials and the
 * other sends small packets; Kaiku peers both send introductions and acknowledge them, and the path
 * that is proved so is dialed, whatever port a NAT has given it.
 */
public final class Punch implements Machine<Punch.Command, Void, Punch.Timer, Punch.Event> {
  /** The most addresses that one try sends to, and the most dials that it makes. */
  static final int MAX_DIALS = 8;

  /** Introductions are repeated after this time, which doubles. */
  private static final long FIRST_REPEAT_MS = 100;

  private static final long LAST_REPEAT_MS = 1_600;

  /** The other side may be using a connection whose handshake is not over here. */
  private static final long GRACE_MS = 2_000;

  /** An address of theirs, and our port of the same kind if we have one. */
  public record Path(Offer theirs, Optional<Port> ours) {
    /** Who does not listen has another port for each dial, and lets nobody in. */
    Nat ourNat() {
      return ours.map(Port::nat)
          .orElse(new Nat(Mapping.ENDPOINT_DEPENDENT, Filtering.PORT_DEPENDENT));
    }

    Port.Kind kind() {
      return Port.Kind.of(to()).orElseThrow();
    }

    Multiaddr to() {
      return theirs.address();
    }

    int fromPort() {
      return Port.numberOf(ours.orElseThrow().listener());
    }
  }

  /**
   * What has been agreed.
   *
   * @param role ours in a handshake that both sides have dialed for
   * @param hops of the packets that open our NAT; 0: there are none
   * @param introduces whether the other side is a Kaiku peer
   */
  public record Plan(PeerId peer, List<Path> paths, Role role, int hops, boolean introduces) {}

  /** What the machine is told. */
  public sealed interface Command {}

  /** Open our NAT. */
  public record Open() implements Command {}

  /** The agreed moment is so far away. */
  public record Go(long inMs) implements Command {}

  /** A packet with our token has come: an introduction, or else an acknowledgement. */
  public record Heard(Multiaddr from, boolean introduction) implements Command {}

  /** The try is over; handshakes that are under way are given a moment, or not. */
  public record Stop(boolean gently) implements Command {}

  /** Its timers. */
  public sealed interface Timer {}

  private record Moment() implements Timer {}

  private record Repeat(long afterMs) implements Timer {}

  private record Grace() implements Timer {}

  /** What the machine asks for. */
  public sealed interface Event {}

  /** Dial this. */
  public record Dialing(Dial dial) implements Event {}

  /** Send a packet with their token: an introduction, or else an acknowledgement. */
  public record Packet(PeerId peer, int fromPort, Multiaddr to, boolean introduction, int hops)
      implements Event {}

  /** Cancel the dials that are still under way, and end. */
  public record Over() implements Event {}

  private final Plan plan;
  private final Set<Multiaddr> introduced = new LinkedHashSet<>();
  private int dials;
  private boolean proved;
  private boolean stopped;

  /** Nothing was sent yet. */
  public Punch(Plan plan) {
    this.plan = plan;
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Fired<Command, Void, Timer>(Grace grace) -> out.emit(new Over());
      case In<Command, Void, Timer> late when stopped -> {}
      case In.Do<Command, Void, Timer>(Open open) -> open(out);
      case In.Do<Command, Void, Timer>(Go(long inMs)) when inMs > 0 ->
          out.after(inMs, new Moment());
      case In.Do<Command, Void, Timer>(Go now) -> go(out);
      case In.Fired<Command, Void, Timer>(Moment now) -> go(out);
      case In.Fired<Command, Void, Timer>(Repeat(long afterMs)) -> introduce(2 * afterMs, out);
      case In.Do<Command, Void, Timer>(Heard heard) -> heard(heard, out);
      case In.Do<Command, Void, Timer>(Stop(boolean gently)) -> {
        stopped = true;
        if (gently) {
          out.after(GRACE_MS, new Grace());
        } else {
          out.emit(new Over());
        }
      }
      default -> throw in.unexpected();
    }
  }

  private void open(Outbox<Void, Timer, Event> out) {
    for (Path path : plan.paths) {
      if (isOpened(path) && path.kind().isQuic()) {
        out.emit(new Packet(plan.peer, path.fromPort(), path.to(), true, plan.hops));
      } else if (isOpened(path)) {
        dial(together(path).opening(plan.hops), out);
      }
    }
  }

  /** Plain dials come last, lest they take the ports that were predicted. */
  private void go(Outbox<Void, Timer, Event> out) {
    introduce(FIRST_REPEAT_MS, out);
    for (Path path : plan.paths) {
      if (dialsTogether(path) && (path.kind().isQuic() || !isOpened(path))) {
        dial(together(path), out);
      }
    }
    for (Path path : plan.paths) {
      if (dialsPlainly(path)) {
        dial(to(path.to()).from(Dial.FRESH_PORT), out);
      }
    }
  }

  private void introduce(long againMs, Outbox<Void, Timer, Event> out) {
    for (Path path : plan.paths) {
      if (sendsPackets(path)) {
        introduced.add(path.to());
        out.emit(new Packet(plan.peer, path.fromPort(), path.to(), true, 0));
      }
    }
    if (!introduced.isEmpty() && againMs <= LAST_REPEAT_MS) {
      out.after(againMs, new Repeat(againMs));
    }
  }

  /** A sender can be forged, so only hosts that were offered are answered, at a few ports. */
  private void heard(Heard heard, Outbox<Void, Timer, Event> out) {
    Optional<Path> path =
        plan.paths.stream()
            .filter(one -> sendsPackets(one) && one.to().ip().equals(heard.from.ip()))
            .findFirst();
    if (!plan.introduces || path.isEmpty()) {
      return;
    }
    int fromPort = path.get().fromPort();
    if (heard.introduction && introduced.size() < MAX_DIALS && introduced.add(heard.from)) {
      out.emit(new Packet(plan.peer, fromPort, heard.from, true, 0));
    }
    if (!introduced.contains(heard.from)) {
      return;
    }
    if (heard.introduction) {
      out.emit(new Packet(plan.peer, fromPort, heard.from, false, 0));
    } else if (!proved && plan.role == Role.RESPONDER) {
      proved = true; // who would listen by the spec sends first, and so has the proof first
      dial(to(heard.from).from(fromPort), out);
    }
  }

  /** IPv6 has no NATs that would mind an early packet. */
  private boolean isOpened(Path path) {
    return plan.hops > 0 && isExpected(path) && path.to().has(Protocol.IP4);
  }

  /** Whether they may know the port that we will come from. */
  private static boolean isExpected(Path path) {
    return path.ourNat().mapping() != Mapping.ENDPOINT_DEPENDENT;
  }

  private boolean sendsPackets(Path path) {
    return path.kind().isQuic()
        && path.ours.isPresent()
        && (plan.introduces || plan.role == Role.RESPONDER);
  }

  private boolean dialsTogether(Path path) {
    return isExpected(path) && !sendsPackets(path);
  }

  /**
   * What comes from a port that they do not expect, or to a forwarded one, meets their listener and
   * not their dial. There we have to speak first, whatever our role.
   */
  private boolean dialsPlainly(Path path) {
    Nat theirs = path.theirs.nat();
    boolean forwarded = theirs.filtering() == Filtering.ENDPOINT_INDEPENDENT && !theirs.isStable();
    boolean meetsListener = !path.ourNat().isStable() || forwarded;
    boolean covered =
        path.kind().isQuic() && (dialsTogether(path) || (plan.introduces && sendsPackets(path)));
    return meetsListener && !covered && theirs.filtering() != Filtering.PORT_DEPENDENT;
  }

  /** A NAT that counts up gives the next port only to a flow that it does not remember. */
  private Dial together(Path path) {
    boolean fresh = path.ourNat().mapping() == Mapping.SEQUENTIAL && !path.kind().isQuic();
    return to(path.to()).as(plan.role).from(fresh ? Dial.FRESH_PORT : path.fromPort());
  }

  private Dial to(Multiaddr address) {
    return Dial.to(address).expecting(plan.peer);
  }

  private void dial(Dial dial, Outbox<Void, Timer, Event> out) {
    if (++dials <= MAX_DIALS) {
      out.emit(new Dialing(dial));
    }
  }
}
