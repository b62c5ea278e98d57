package io.kaiku.reach.dcutr;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Beliefs.Decision;
import io.kaiku.kernel.belief.Beliefs.Question;
import io.kaiku.kernel.belief.Beliefs.Subject;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.net.Role;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.DcutrMessage.Connect;
import io.kaiku.reach.dcutr.DcutrMessage.Offer;
import io.kaiku.reach.dcutr.DcutrMessage.Sync;
import io.kaiku.reach.dcutr.Punch.Path;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.StunMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Turns relayed connections into direct ones (libp2p specs: relay/DCUtR.md). The side that was
 * called sends CONNECT, the other answers with its own, and SYNC says when both {@link Punch}. This
 * machine holds that conversation, and decides whether a try is worth it, and when the next is.
 *
 * <p>Departs from the spec: no direct dial is awaited first, for that costs seconds where it fails,
 * and a punch reaches an open peer as well. And where the other side says that it has opened its
 * NAT, half a round trip is not waited for: then the order of packets no longer depends on clocks.
 */
public final class Upgrades
    implements Machine<Upgrades.Command, DcutrMessage, Upgrades.Timer, Upgrades.Event> {
  /** Below these odds a punch costs more than it is expected to save. */
  private static final double WORTH_A_TRY = 0.1;

  private static final long PUNCH_MS = 6_000;

  /**
   * After a failure. A NAT that was hit too early gives our port away for as long as it remembers
   * that: Linux does for 30 s over UDP, and 120 s over TCP.
   */
  private static final long SILENCE_MS = 31_000;

  private static final long LONG_SILENCE_MS = 121_000;

  /** go-libp2p dials for up to 10 s before it sends CONNECT. */
  private static final long EXPECT_MS = 12_000;

  /** After a conversation that led to no try; four times as long each time. */
  private static final long FIRST_PAUSE_MS = 2_000;

  /** Predicted ports of all our listeners together. */
  private static final int GUESSES = 6;

  /**
   * How it punches.
   *
   * @param hops of the packets that open our NAT; 0: there are none
   * @param withPrivate whether the network between NATs is a private one
   */
  public record Rules(int hops, boolean withPrivate) {}

  /** What the machine is told of a peer. */
  public sealed interface Command {
    /** Of whom. */
    PeerId peer();
  }

  /**
   * Only relays lead to it.
   *
   * @param called whether it has dialed us there, so that we begin
   * @param speaks whether it may speak DCUtR: it has said so, or nothing yet
   */
  public record Relayed(PeerId peer, boolean called, boolean speaks) implements Command {}

  /** A direct connection leads to it. */
  public record Direct(PeerId peer, Multiaddr address) implements Command {}

  /** Nothing leads to it. */
  public record Gone(PeerId peer) implements Command {}

  /** A round trip through the relay took so long. */
  public record Measured(PeerId peer, long rttMs) implements Command {}

  /** Our ports as they are now; answers {@link Look}. */
  public record Looked(PeerId peer, List<Port> ports) implements Command {}

  /** The phase of a peer has lasted long enough. */
  public record Timer(PeerId peer, long turn) {}

  /** What the machine asks for, and tells. */
  public sealed interface Event {}

  /** Find out what our ports are. */
  public record Look(PeerId peer) implements Event {}

  /** Run a {@link Punch}, whose packets bear these tokens. */
  public record Begin(Punch.Plan plan, Bytes ours, Bytes theirs) implements Event {}

  /** Tell it this. */
  public record Tell(PeerId peer, Punch.Command command) implements Event {}

  /**
   * Dial the addresses that the peer advertises.
   *
   * @param near whether it is behind our own NAT, where its private addresses count
   */
  public record DialKnown(PeerId peer, boolean near) implements Event {}

  /**
   * What came of a conversation.
   *
   * @param number of the try, from 1
   * @param tookMs from the first CONNECT
   * @param detail the two NATs and the transport
   * @param odds on which it was tried, or not
   */
  public record Attempt(
      PeerId peer, Outcome outcome, int number, long tookMs, String detail, Odds odds)
      implements Event {
    @Override
    public String toString() {
      String what =
          switch (outcome) {
            case DIRECT -> "punched a hole in " + tookMs + " ms at try " + number;
            case FAILED -> "stays relayed, for try " + number + " at a punch has failed";
            case HOPELESS ->
                "stays relayed, for a punch is hopeless; forward a port to one of the two";
            case THROTTLED ->
                "stays relayed for now, for too many punches have failed in five minutes";
          };
      return peer + ", " + detail + ": " + what + "; odds " + odds;
    }
  }

  /** How an {@link Attempt} ended. */
  public enum Outcome {
    /** There is a direct connection. */
    DIRECT,
    /** Nothing got through. */
    FAILED,
    /** Not tried, for its odds. */
    HOPELESS,
    /** Not tried, for too many have failed in the last five minutes. */
    THROTTLED
  }

  private enum Phase {
    /** Nothing is under way. */
    RESTING,
    /** They are about to begin. */
    EXPECTING,
    /** We wait for our ports, to begin. */
    PREPARING,
    /** We wait for their CONNECT. */
    ASKING,
    /** We wait for our ports, to answer. */
    ANSWERING,
    /** We have answered, and wait for SYNC. */
    OPENED,
    PUNCHING
  }

  /** A peer to which only relays lead. */
  private static final class Remote {
    final PeerId peer;

    /** Each costs timers, and perhaps a probe. */
    final TokenBucket questions;

    boolean called;
    Phase phase = Phase.RESTING;

    /** Names the phase in timers, and in our question. */
    long turn;

    long rttMs = Long.MAX_VALUE;
    long pauseMs = FIRST_PAUSE_MS;
    @Nullable Outcome last;

    // Of the conversation under way.
    long beganMs;
    long question;
    int number;
    Bytes token = Bytes.EMPTY;
    Connect theirs = NOTHING;
    List<Port> ports = List.of();
    List<Path> paths = List.of();

    Remote(PeerId peer, long nowMs) {
      this.questions = new TokenBucket(6, 0.1, nowMs);
      this.peer = peer;
    }

    boolean isTrying() {
      return phase == Phase.OPENED || phase == Phase.PUNCHING;
    }
  }

  private static final Connect NOTHING = new Connect(List.of(), Bytes.EMPTY, false);

  private final PeerId self;
  private final Rules rules;
  private final Beliefs beliefs;
  private final RandomGenerator random;
  private final Map<PeerId, Remote> remotes = new LinkedHashMap<>();
  private final Tries tries = new Tries();
  private long turns;

  /** When the input that is being handled came, and where its effects go. */
  private long nowMs;

  private Outbox<DcutrMessage, Timer, Event> out = new Outbox<>();

  /** Nobody is relayed yet. */
  public Upgrades(PeerId self, Rules rules, Beliefs beliefs, RandomGenerator random) {
    this.self = self;
    this.rules = rules;
    this.beliefs = beliefs;
    this.random = random;
  }

  /** Whether a direct connection to a peer may be seconds away. */
  public boolean isUnderWay(PeerId peer) {
    Remote remote = remotes.get(peer);
    return remote != null && remote.phase != Phase.RESTING;
  }

  @Override
  public void handle(
      In<Command, DcutrMessage, Timer> in,
      long timeMs,
      Outbox<DcutrMessage, Timer, Event> effects) {
    nowMs = timeMs;
    out = effects;
    switch (in) {
      case In.Do<Command, DcutrMessage, Timer>(Command command) -> obey(command);
      case In.Fired<Command, DcutrMessage, Timer>(Timer(PeerId peer, long turn)) ->
          remote(peer).filter(remote -> remote.turn == turn).ifPresent(this::late);
      case In.Asked<Command, DcutrMessage, Timer>(PeerId from, long question, Connect theirs) ->
          asked(from, question, theirs);
      case In.Answered<Command, DcutrMessage, Timer>(long turn, Connect theirs) ->
          asking(turn).ifPresent(remote -> answered(remote, theirs));
      case In.Failed<Command, DcutrMessage, Timer>(long turn, var why) ->
          asking(turn).ifPresent(remote -> answered(remote, NOTHING));
      case In.Received<Command, DcutrMessage, Timer>(PeerId from, Sync sync) ->
          remote(from)
              .filter(remote -> remote.phase == Phase.OPENED)
              .ifPresent(remote -> go(remote, 0));
      case In.PeerUp<Command, DcutrMessage, Timer> toldByCommands -> {}
      case In.PeerDown<Command, DcutrMessage, Timer> toldByCommands -> {}
      default -> throw in.unexpected();
    }
  }

  private void obey(Command command) {
    Optional<Remote> known = remote(command.peer());
    switch (command) {
      case Relayed relayed -> relayed(relayed);
      case Measured(var peer, long rttMs) ->
          known.ifPresent(remote -> remote.rttMs = Math.min(remote.rttMs, rttMs));
      case Looked(var peer, var ports) -> known.ifPresent(remote -> looked(remote, ports));
      case Direct(var peer, Multiaddr address) -> {
        known.filter(Remote::isTrying).ifPresent(remote -> succeeded(remote, address));
        remotes.remove(peer);
      }
      case Gone(var peer) -> {
        // The end of a circuit says nothing about NATs, and the punch may still get through.
        known
            .filter(Remote::isTrying)
            .ifPresent(remote -> out.emit(new Tell(peer, new Punch.Stop(true))));
        remotes.remove(peer);
      }
    }
  }

  private void relayed(Relayed now) {
    boolean isNew = !remotes.containsKey(now.peer);
    Remote remote = remotes.computeIfAbsent(now.peer, peer -> new Remote(peer, nowMs));
    boolean newlyCalled = now.called && !remote.called;
    remote.called = now.called;
    if (newlyCalled && remote.phase == Phase.RESTING) {
      begin(remote);
    } else if (isNew && now.speaks && tries.pauseMs(now.peer, nowMs) == 0) {
      enter(remote, Phase.EXPECTING, EXPECT_MS);
      out.emit(new Look(now.peer)); // so that the answer need not wait for it
    } else if (!now.speaks && remote.phase == Phase.EXPECTING) {
      rest(remote);
    }
  }

  private void late(Remote remote) {
    switch (remote.phase) {
      case RESTING -> {
        if (remote.called) {
          begin(remote);
        }
      }
      case EXPECTING, PREPARING, ASKING, ANSWERING -> rest(remote);
      case OPENED, PUNCHING -> failed(remote);
    }
  }

  // The conversation.

  private void begin(Remote remote) {
    if (tries.pauseMs(remote.peer, nowMs) > 0) {
      rest(remote);
    } else {
      enter(remote, Phase.PREPARING, PUNCH_MS);
      out.emit(new Look(remote.peer));
    }
  }

  /** Where both have called each other, both begin; the greater PeerId gives way. */
  private void asked(PeerId from, long question, Connect theirs) {
    Remote remote = remotes.get(from);
    boolean leads = theirs.isKaiku() && self.compareTo(from) < 0;
    if (remote == null
        || !remote.questions.take(nowMs)
        || (leads && remote.called && (remote.phase == Phase.ASKING || remote.isTrying()))) {
      out.reply(question, NOTHING);
      return;
    }
    if (remote.isTrying()) {
      failed(remote);
    }
    remote.question = question;
    remote.theirs = theirs;
    remote.beganMs = nowMs;
    enter(remote, Phase.ANSWERING, PUNCH_MS);
    out.emit(new Look(from));
  }

  private void looked(Remote remote, List<Port> ports) {
    if (remote.phase != Phase.PREPARING && remote.phase != Phase.ANSWERING) {
      return;
    }
    remote.token = StunMessage.newId(random);
    remote.ports = ports;
    remote.number = tries.number(remote.peer, nowMs);
    if (remote.phase == Phase.PREPARING) {
      remote.beganMs = nowMs;
      enter(remote, Phase.ASKING, EXPECT_MS);
      out.ask(remote.peer, remote.turn, new Connect(offers(ports), remote.token, false));
      return;
    }
    boolean tried = plan(remote, Role.INITIATOR, hops(remote));
    if (tried) {
      enter(remote, Phase.OPENED, PUNCH_MS);
    }
    out.reply(remote.question, new Connect(offers(ports), remote.token, tried && hops(remote) > 0));
  }

  private void answered(Remote remote, Connect theirs) {
    remote.theirs = theirs;
    if (plan(remote, Role.RESPONDER, theirs.opened() ? 0 : hops(remote)) || theirs.opened()) {
      out.send(remote.peer, new Sync());
    }
    if (!remote.paths.isEmpty()) {
      go(remote, theirs.opened() ? 0 : Math.min(remote.rttMs, nowMs - remote.beganMs) / 2);
    }
  }

  private void go(Remote remote, long inMs) {
    enter(remote, Phase.PUNCHING, inMs + PUNCH_MS);
    out.emit(new Tell(remote.peer, new Punch.Go(inMs)));
  }

  /** The second try relies on timing alone, in case that the opener was too short or too long. */
  private int hops(Remote remote) {
    return remote.number == 2 ? 0 : rules.hops;
  }

  /** Predicted ports are offered like any others, so that every libp2p tries them. */
  private static List<Offer> offers(List<Port> ports) {
    List<Offer> offers = new ArrayList<>();
    for (Port port : ports) {
      if (port.nat().mapping() != Nat.Mapping.SEQUENTIAL) {
        offers.add(new Offer(port.address(), port.nat()));
      }
      int end = port.next() == 0 ? 0 : Math.min(65_536, port.next() + GUESSES / ports.size());
      for (int number = port.next(); number < end; number++) {
        offers.add(new Offer(Port.withNumber(port.address(), number), port.nat()));
      }
    }
    return offers;
  }

  // The decision.

  /** Begins a try if it is worth it and allowed; else the peer rests. */
  private boolean plan(Remote remote, Role role, int hops) {
    List<Path> possible = paths(remote);
    boolean near =
        possible.stream()
            .anyMatch(
                path -> path.to().ip().equals(path.ours().flatMap(port -> port.address().ip())));
    if (near || possible.isEmpty()) {
      out.emit(new DialKnown(remote.peer, near));
    }
    List<Path> hopeful =
        possible.stream().filter(path -> odds(remote, path).mean() > WORTH_A_TRY).toList();
    remote.paths = tries.begin(remote.peer, hopeful, nowMs);
    if (remote.paths.isEmpty()) {
      Outcome why = hopeful.isEmpty() ? Outcome.HOPELESS : Outcome.THROTTLED;
      if (!possible.isEmpty() && remote.last != why) {
        report(remote, why, best(remote, possible));
      }
      rest(remote);
      return false;
    }
    // go-libp2p before 0.41 has the roles the other way round.
    boolean swapped = remote.number == Tries.PER_PEER && !remote.theirs.isKaiku();
    Role ours = (role == Role.INITIATOR) != swapped ? Role.INITIATOR : Role.RESPONDER;
    var plan = new Punch.Plan(remote.peer, remote.paths, ours, hops, remote.theirs.isKaiku());
    out.emit(
        new Begin(plan, remote.token, plan.introduces() ? remote.theirs.token() : remote.token));
    return true;
  }

  /** Ports below 1024 are those of other services, but for 443, where peers hide from firewalls. */
  private List<Path> paths(Remote remote) {
    List<Path> paths = new ArrayList<>();
    for (Offer offer : remote.theirs.offers()) {
      Multiaddr address = offer.address();
      int number = Port.numberOf(address);
      if (Port.isOutside(address, rules.withPrivate) && (number >= 1_024 || number == 443)) {
        paths.add(
            new Path(
                offer, remote.ports.stream().filter(port -> port.kind().has(address)).findFirst()));
      }
    }
    return paths;
  }

  private Path best(Remote remote, List<Path> paths) {
    return Collections.max(paths, Comparator.comparingDouble(path -> odds(remote, path).mean()));
  }

  private Odds odds(Remote remote, Path path) {
    return beliefs.odds(question(remote, path), nowMs);
  }

  /**
   * Peers name their NATs themselves and can fail on purpose. So the prior of a pair is so heavy
   * that no number of failures makes a good one hopeless; those of one peer do, for that peer.
   */
  private static Question question(Remote remote, Path path) {
    String pair = "punch " + nameOf(path);
    return new Question(
        path.ourNat().punchPrior(path.theirs().nat()),
        List.of(
            new Subject(pair, 20, Duration.ofDays(1)),
            new Subject(pair + " " + remote.peer, 1, Duration.ofHours(6))));
  }

  private static String nameOf(Path path) {
    return "over " + path.kind() + " from " + path.ourNat() + " to " + path.theirs().nat();
  }

  // The end of a try.

  /** The paths that lost the race prove nothing, and neither does a way that we did not punch. */
  private void succeeded(Remote remote, Multiaddr address) {
    out.emit(new Tell(remote.peer, new Punch.Stop(true)));
    Optional<Path> won =
        remote.paths.stream()
            .filter(path -> path.kind().has(address) && path.to().ip().equals(address.ip()))
            .findFirst();
    report(remote, Outcome.DIRECT, won.orElse(remote.paths.getFirst()));
    won.ifPresent(path -> beliefs.succeeded(question(remote, path), nowMs - remote.beganMs, nowMs));
    address.ip().ifPresent(host -> tries.proved(remote.peer, host, nowMs));
  }

  /** A try that the other side has not joined proves nothing. */
  private void failed(Remote remote) {
    out.emit(new Tell(remote.peer, new Punch.Stop(false)));
    report(remote, Outcome.FAILED, best(remote, remote.paths));
    if (remote.phase == Phase.PUNCHING) {
      remote.paths.stream()
          .map(path -> question(remote, path))
          .distinct()
          .forEach(question -> beliefs.failed(question, 1, nowMs));
    }
    // The third try with a foreign peer has to come before its circuit ends.
    boolean patient = remote.number > 1 && remote.theirs.isKaiku();
    tries.failed(remote.peer, patient ? LONG_SILENCE_MS : SILENCE_MS, nowMs);
    rest(remote);
  }

  private void report(Remote remote, Outcome outcome, Path path) {
    remote.last = outcome;
    Odds odds = odds(remote, path);
    String what = "punch " + nameOf(path) + " (" + outcome.name().toLowerCase(Locale.ROOT) + ")";
    beliefs.decided(remote.peer, new Decision(nowMs, what, odds));
    out.emit(
        new Attempt(
            remote.peer, outcome, remote.number, nowMs - remote.beganMs, nameOf(path), odds));
  }

  /** Tries that failed together, for the ports that they took from each other, come back apart. */
  private void rest(Remote remote) {
    long pauseMs = tries.pauseMs(remote.peer, nowMs);
    if (pauseMs == 0) {
      pauseMs = remote.pauseMs;
      remote.pauseMs = Math.min(4 * pauseMs, Tries.WINDOW_MS);
    }
    enter(remote, Phase.RESTING, pauseMs + random.nextLong(1 + pauseMs / 10));
  }

  private void enter(Remote remote, Phase phase, long forMs) {
    remote.phase = phase;
    remote.turn = ++turns;
    out.after(forMs, new Timer(remote.peer, remote.turn));
  }

  private Optional<Remote> remote(PeerId peer) {
    return Optional.ofNullable(remotes.get(peer));
  }

  private Optional<Remote> asking(long turn) {
    return remotes.values().stream().filter(remote -> remote.turn == turn).findFirst();
  }
}
