package io.kaiku.discovery.rendezvous.core;

import io.kaiku.discovery.core.DiscoveredPeers;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Discover;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Discovered;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Heard;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Register;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Registered;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Status;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Unregister;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.record.SignedRecord;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Lists a peer at rendezvous points, finds those who are listed there, and dials a few of them; and
 * is such a point itself, if it is to be (libp2p specs: rendezvous/README.md).
 */
public final class Rendezvous
    implements Machine<Rendezvous.Command, RendezvousRpc, Rendezvous.Timer, Rendezvous.Event> {
  /** The protocol id. */
  public static final String PROTOCOL = "/rendezvous/1.0.0";

  /** Registrations that we ask for at a time. */
  public static final int PAGE = 100;

  /** The first pause before a point is asked again, doubled each time nothing has changed. */
  static final long FIRST_PAUSE_MS = 5_000;

  /** The longest: who comes later finds us, so little is missed. */
  static final long LONGEST_PAUSE_MS = 60_000;

  private static final long TICK_MS = 1_000;
  private static final long EXPIRE_MS = 60_000;

  /**
   * What a peer does.
   *
   * @param namespace where it is listed
   * @param points where it asks
   * @param bounds of what it keeps, if it is a point
   */
  public record Config(String namespace, List<PeerId> points, Bounds bounds) {}

  /**
   * What a point keeps.
   *
   * @param perPeer registrations of one peer
   * @param total of all
   * @param totalBytes of all
   * @param ttlSeconds the longest that is granted, whatever is asked for
   */
  public record Bounds(int perPeer, int total, long totalBytes, long ttlSeconds) {}

  /** What the machine is told. */
  public sealed interface Command {
    /**
     * What to say of ourselves; empty if nobody can dial us.
     *
     * @param record our signed peer record as the RFC has it, which rust-libp2p wants
     * @param deployed the same as other implementations have it
     */
    record Own(Bytes record, Bytes deployed) implements Command {}

    /** We end: nobody is to look for us any more. */
    record Leave() implements Command {}
  }

  /** Pending at most once. */
  public enum Timer {
    /** Asks, dials and forgets. */
    TICK
  }

  /** What the local peer is told. */
  public sealed interface Event {
    /** Somebody is listed at a point, with these addresses. */
    record Found(PeerId point, SignedRecord record) implements Event {}

    /** A point does not do what we want. */
    record Refused(PeerId point, String why) implements Event {}

    /** No point lists us any more. */
    record Left() implements Event {}
  }

  /** A point that we ask, one question at a time. */
  private static final class Point {
    final PeerId peer;
    long exchange;
    boolean listed;
    boolean deployed;
    boolean complained;
    long renewMs;
    long discoverMs;
    long pauseMs = FIRST_PAUSE_MS;
    Bytes cookie = Bytes.EMPTY;

    Point(PeerId peer, long nowMs) {
      this.peer = peer;
      this.renewMs = nowMs;
      this.discoverMs = nowMs;
    }
  }

  private final PeerId self;
  private final Config config;
  private final RandomGenerator random;
  private final DiscoveredPeers found;
  private final RegistrationStore registrations;
  private final Set<PeerId> connected = new LinkedHashSet<>();
  private final List<Point> points = new ArrayList<>();
  private final Map<Long, Point> asked = new LinkedHashMap<>();
  private Command.Own own = new Command.Own(Bytes.EMPTY, Bytes.EMPTY);
  private long exchanges;
  private long expiredMs;
  private boolean ticking;
  private boolean leaving;

  /**
   * Nobody is listed, and we are listed nowhere.
   *
   * @param former greater than every number that a former life has given to a registration
   * @param random spreads questions and chooses whom to dial
   */
  public Rendezvous(PeerId self, Config config, long former, RandomGenerator random, long nowMs) {
    this.self = self;
    this.config = config;
    this.random = random;
    this.found = new DiscoveredPeers(random);
    this.registrations = new RegistrationStore(config.bounds(), former);
    this.expiredMs = nowMs;
    config.points().stream()
        .filter(point -> !point.equals(self))
        .forEach(point -> points.add(new Point(point, nowMs)));
  }

  @Override
  public void handle(
      In<Command, RendezvousRpc, Timer> in, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, RendezvousRpc, Timer>(Command command) -> told(command, nowMs, out);
      case In.Asked<Command, RendezvousRpc, Timer>(
              PeerId from,
              long exchange,
              RendezvousRpc question) ->
          out.reply(exchange, answer(from, question, nowMs));
      case In.Answered<Command, RendezvousRpc, Timer>(long exchange, RendezvousRpc answer) ->
          answered(exchange, answer, nowMs, out);
      case In.Failed<Command, RendezvousRpc, Timer>(long exchange, var why) ->
          failed(asked.remove(exchange), why.detail(), nowMs, out);
      case In.Fired<Command, RendezvousRpc, Timer>(Timer tick) -> tick(nowMs, out);
      case In.PeerUp<Command, RendezvousRpc, Timer>(PeerId peer, var link) -> {
        connected.add(peer);
        found.up(peer, nowMs);
        points.stream()
            .filter(point -> point.peer.equals(peer))
            .forEach(point -> point.renewMs = nowMs); // it may have begun anew, and know nobody
      }
      case In.PeerDown<Command, RendezvousRpc, Timer>(PeerId peer) -> {
        connected.remove(peer);
        found.down(peer, nowMs);
      }
      case In.Unreachable<Command, RendezvousRpc, Timer>(PeerId peer, var why) ->
          found.unreachable(peer);
      default -> throw in.unexpected();
    }
  }

  /** As a point. */
  private RendezvousRpc answer(PeerId from, RendezvousRpc question, long nowMs) {
    return switch (question) {
      case Register register -> registrations.register(from, register, connected::contains, nowMs);
      case Discover discover -> registrations.discover(discover, nowMs);
      case Unregister(String namespace) -> {
        registrations.unregister(from, namespace);
        yield new Heard();
      }
      case Registered answer -> new Heard();
      case Discovered answer -> new Heard();
      case Heard heard -> heard;
    };
  }

  private void told(Command command, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    switch (command) {
      case Command.Own changed -> {
        if (!changed.deployed().equals(own.deployed())) {
          own = changed;
          points.forEach(point -> point.renewMs = nowMs);
        }
        if (!ticking) {
          ticking = true;
          out.after(random.nextLong(TICK_MS / 4), Timer.TICK);
        }
      }
      case Command.Leave() -> {
        leaving = true;
        asked.clear();
        for (Point point : points) {
          if (point.listed && connected.contains(point.peer)) {
            ask(point, new Unregister(config.namespace()), out);
          }
        }
        leaveIfOver(out);
      }
    }
  }

  private void tick(long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    if (nowMs - expiredMs >= EXPIRE_MS) {
      expiredMs = nowMs;
      registrations.expire(nowMs);
      found.expire(nowMs);
    }
    if (!leaving) {
      found.toDial(nowMs).forEach(out::dial);
      points.stream()
          .filter(point -> point.exchange == 0)
          .forEach(point -> next(point, nowMs, out));
      out.after(TICK_MS + random.nextLong(TICK_MS / 4), Timer.TICK);
    }
  }

  private void next(Point point, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    Bytes record = point.deployed ? own.deployed() : own.record();
    if (!record.isEmpty() && nowMs - point.renewMs >= 0) {
      long ttlSeconds = RegistrationStore.DEFAULT_TTL_SECONDS;
      ask(point, new Register(config.namespace(), record, Optional.empty(), ttlSeconds), out);
    } else if (nowMs - point.discoverMs >= 0) {
      ask(point, new Discover(config.namespace(), PAGE, point.cookie), out);
    }
  }

  private void ask(Point point, RendezvousRpc question, Outbox<RendezvousRpc, Timer, Event> out) {
    point.exchange = ++exchanges;
    asked.put(point.exchange, point);
    out.ask(point.peer, point.exchange, question);
  }

  private void answered(
      long exchange, RendezvousRpc answer, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    Point point = asked.remove(exchange);
    if (point == null) {
      return;
    }
    switch (answer) {
      case Registered(Status status, long ttlSeconds) when status == Status.OK -> {
        settled(point);
        point.listed = true;
        point.renewMs = nowMs + 500 * Math.clamp(ttlSeconds, 10, RegistrationStore.MAX_TTL_SECONDS);
      }
      case Registered(Status status, long ttlSeconds)
          when status == Status.INVALID_SIGNED_PEER_RECORD && !point.deployed -> {
        point.exchange = 0;
        point.deployed = true;
      }
      case Discovered(Status status, var listed, Bytes cookie) when status == Status.OK -> {
        settled(point);
        point.cookie = cookie;
        boolean news = false;
        for (Register one : listed) {
          news |= found(point, one, nowMs, out);
        }
        point.pauseMs = news ? FIRST_PAUSE_MS : Math.min(2 * point.pauseMs, LONGEST_PAUSE_MS);
        point.discoverMs = listed.size() >= PAGE ? nowMs : nowMs + point.pauseMs;
      }
      case Discovered(Status status, var listed, Bytes cookie)
          when status == Status.INVALID_COOKIE && !point.cookie.isEmpty() -> {
        point.exchange = 0;
        point.cookie = Bytes.EMPTY;
      }
      case Registered(Status status, long ttl) -> failed(point, "it answers " + status, nowMs, out);
      case Discovered(Status status, var listed, Bytes cookie) ->
          failed(point, "it answers " + status, nowMs, out);
      case Heard heard -> leaveIfOver(out);
      case Register register -> failed(point, "it asks back", nowMs, out);
      case Unregister unregister -> failed(point, "it asks back", nowMs, out);
      case Discover discover -> failed(point, "it asks back", nowMs, out);
    }
  }

  /** If a point answers again, others may be reached again, too. */
  private void settled(Point point) {
    point.exchange = 0;
    if (point.complained) {
      point.complained = false;
      found.forgetFailures();
    }
  }

  /** Listed peers are as many as a point says, so only their signatures are believed. */
  private boolean found(
      Point point, Register listed, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    SignedRecord record = listed.opened().orElse(null);
    if (record == null
        || record.peer().equals(self)
        || !listed.namespace().equals(config.namespace())) {
      return false;
    }
    long ttlSeconds = Math.clamp(listed.ttlSeconds(), 1, RegistrationStore.MAX_TTL_SECONDS);
    boolean news =
        found.put(record.peer(), record.record().addresses(), nowMs + 1_000 * ttlSeconds, nowMs);
    if (news) {
      out.emit(new Event.Found(point.peer, record));
    }
    return news;
  }

  /** It is asked again later, first for what it has refused. */
  private void failed(
      @Nullable Point point, String why, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    if (leaving) {
      leaveIfOver(out);
    } else if (point != null) {
      point.exchange = 0;
      point.pauseMs = Math.min(2 * point.pauseMs, LONGEST_PAUSE_MS);
      point.renewMs = point.renewMs - nowMs > 0 ? point.renewMs : nowMs + point.pauseMs;
      point.discoverMs = nowMs + point.pauseMs;
      if (!point.complained) {
        point.complained = true;
        out.emit(new Event.Refused(point.peer, why));
      }
    }
  }

  private void leaveIfOver(Outbox<RendezvousRpc, Timer, Event> out) {
    if (leaving && asked.isEmpty()) {
      out.emit(new Event.Left());
    }
  }
}
