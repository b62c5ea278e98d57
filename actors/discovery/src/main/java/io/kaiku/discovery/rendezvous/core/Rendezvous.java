package io.kaiku.discovery.rendezvous.core;

import io.kaiku.discovery.core.DiscoveredPeers;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Discover;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.DiscoverResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.NoResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Register;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.RegisterResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Status;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Unregister;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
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
 * The rendezvous protocol (libp2p specs, rendezvous/README.md). As a client, it registers the local
 * peer at the configured points, discovers the peers registered there and dials a few of them. As a
 * server, it answers requests from a {@link RegistrationStore}.
 */
public final class Rendezvous
    implements Machine<Rendezvous.Command, RendezvousRpc, Rendezvous.Timer, Rendezvous.Event> {
  /** The protocol ID. */
  public static final String PROTOCOL = "/rendezvous/1.0.0";

  /** The number of registrations that the client requests at a time. */
  public static final int PAGE_SIZE = 100;

  /**
   * The interval between requests to a point. It doubles while they fail or find no new peer. A
   * long interval misses little, because a new peer discovers the existing ones itself.
   */
  static final Backoff BACKOFF = new Backoff(5_000, 60_000);

  private static final long TICK_MS = 1_000;
  private static final long EXPIRY_INTERVAL_MS = 60_000;

  /**
   * The configuration of the state machine.
   *
   * @param namespace the namespace in which the client registers and discovers
   * @param points the rendezvous points that the client uses
   * @param bounds the limits of the server
   */
  public record Config(String namespace, List<PeerId> points, Bounds bounds) {}

  /**
   * The limits of a rendezvous point.
   *
   * @param perPeer the maximum number of registrations of one peer
   * @param total the maximum number of registrations
   * @param totalBytes the maximum size of all registrations
   * @param ttlSeconds the longest TTL that is granted
   */
  public record Bounds(int perPeer, int total, long totalBytes, long ttlSeconds) {}

  /** A command from the local peer. */
  public sealed interface Command {
    /**
     * Sets the signed peer record to register. Both forms are empty if the peer has no address.
     *
     * @param rfcRecord the format of RFC 0003, which rust-libp2p requires and which is tried first
     * @param commonRecord the format of the other implementations
     */
    record SetSelf(Bytes rfcRecord, Bytes commonRecord) implements Command {}

    /** Unregisters from all connected points and stops discovering. */
    record Shutdown() implements Command {}
  }

  /**
   * The timer that triggers the periodic work of the client and the server. It is scheduled again
   * each time it fires.
   */
  public enum Timer {
    /** Expires registrations, dials and sends the requests that are due. */
    TICK
  }

  /** A notification from the state machine to its actor. */
  public sealed interface Event {
    /** A point returned a peer record with new addresses. */
    record PeerDiscovered(PeerId point, SignedRecord record) implements Event {}

    /** A request to a point failed. Reported once, until a request succeeds again. */
    record RequestFailed(PeerId point, String reason) implements Event {}

    /** {@link Command.Shutdown} has completed. */
    record Unregistered() implements Event {}
  }

  /** The client's state for one point, which has at most one request in flight. */
  private static final class Point {
    final PeerId peer;
    long exchange;
    boolean registered;

    /** Whether the point has rejected the record format of RFC 0003. */
    boolean usesCommonFormat;

    boolean failing;
    long renewMs;
    long discoverMs;
    long backoffMs = BACKOFF.minMs();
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
  private final DiscoveredPeers discovered;
  private final RegistrationStore registrations;
  private final Set<PeerId> connected = new LinkedHashSet<>();
  private final List<Point> points = new ArrayList<>();
  private final Map<Long, Point> inFlight = new LinkedHashMap<>();
  private Command.SetSelf selfRecords = new Command.SetSelf(Bytes.EMPTY, Bytes.EMPTY);
  private long lastExchange;
  private long expiredMs;
  private boolean ticking;
  private boolean shuttingDown;

  /**
   * Creates the state machine.
   *
   * @param lastSeq a number above all registration sequence numbers of earlier runs
   * @param random adds jitter and chooses which peers to dial
   */
  public Rendezvous(PeerId self, Config config, long lastSeq, RandomGenerator random, long nowMs) {
    this.self = self;
    this.config = config;
    this.random = random;
    this.discovered = new DiscoveredPeers(random);
    this.registrations = new RegistrationStore(config.bounds(), lastSeq);
    this.expiredMs = nowMs;
    config.points().stream()
        .filter(point -> !point.equals(self))
        .forEach(point -> points.add(new Point(point, nowMs)));
  }

  @Override
  public void handle(
      In<Command, RendezvousRpc, Timer> in, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, RendezvousRpc, Timer>(Command command) -> onCommand(command, nowMs, out);
      case In.Asked<Command, RendezvousRpc, Timer>(
              PeerId from,
              long exchange,
              RendezvousRpc request) ->
          out.reply(exchange, serve(from, request, nowMs));
      case In.Answered<Command, RendezvousRpc, Timer>(long exchange, RendezvousRpc response) ->
          onResponse(exchange, response, nowMs, out);
      case In.Failed<Command, RendezvousRpc, Timer>(long exchange, var reason) ->
          onFailure(inFlight.remove(exchange), reason.detail(), nowMs, out);
      case In.Fired<Command, RendezvousRpc, Timer>(Timer tick) -> tick(nowMs, out);
      case In.PeerUp<Command, RendezvousRpc, Timer>(PeerId peer, var link) -> {
        connected.add(peer);
        discovered.connected(peer, nowMs);
        points.stream()
            .filter(point -> point.peer.equals(peer))
            .forEach(point -> point.renewMs = nowMs); // the rendezvous point may have restarted
      }
      case In.PeerDown<Command, RendezvousRpc, Timer>(PeerId peer) -> {
        connected.remove(peer);
        discovered.disconnected(peer, nowMs);
      }
      case In.Unreachable<Command, RendezvousRpc, Timer>(PeerId peer, var reason) ->
          discovered.dialFailed(peer);
      default -> throw in.unexpected();
    }
  }

  private RendezvousRpc serve(PeerId from, RendezvousRpc request, long nowMs) {
    return switch (request) {
      case Register register -> registrations.register(from, register, connected::contains, nowMs);
      case Discover discover -> registrations.discover(discover, nowMs);
      case Unregister(String namespace) -> {
        registrations.unregister(from, namespace);
        yield new NoResponse();
      }
      case RegisterResponse response -> new NoResponse();
      case DiscoverResponse response -> new NoResponse();
      case NoResponse none -> none;
    };
  }

  private void onCommand(Command command, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    switch (command) {
      case Command.SetSelf changed -> {
        if (!changed.commonRecord().equals(selfRecords.commonRecord())) {
          selfRecords = changed;
          points.forEach(point -> point.renewMs = nowMs);
        }
        if (!ticking) {
          ticking = true;
          out.after(random.nextLong(TICK_MS / 4), Timer.TICK);
        }
      }
      case Command.Shutdown() -> {
        shuttingDown = true;
        inFlight.clear();
        for (Point point : points) {
          if (point.registered && connected.contains(point.peer)) {
            send(point, new Unregister(config.namespace()), out);
          }
        }
        finishShutdownIfIdle(out);
      }
    }
  }

  private void tick(long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    if (nowMs - expiredMs >= EXPIRY_INTERVAL_MS) {
      expiredMs = nowMs;
      registrations.expire(nowMs);
      discovered.expire(nowMs);
    }
    if (!shuttingDown) {
      discovered.selectDials(nowMs).forEach(out::dial);
      points.stream()
          .filter(point -> point.exchange == 0)
          .forEach(point -> sendIfDue(point, nowMs, out));
      out.after(TICK_MS + random.nextLong(TICK_MS / 4), Timer.TICK);
    }
  }

  private void sendIfDue(Point point, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    Bytes record = point.usesCommonFormat ? selfRecords.commonRecord() : selfRecords.rfcRecord();
    if (!record.isEmpty() && nowMs - point.renewMs >= 0) {
      long ttlSeconds = RegistrationStore.DEFAULT_TTL_SECONDS;
      send(point, new Register(config.namespace(), record, Optional.empty(), ttlSeconds), out);
    } else if (nowMs - point.discoverMs >= 0) {
      send(point, new Discover(config.namespace(), PAGE_SIZE, point.cookie), out);
    }
  }

  private void send(Point point, RendezvousRpc request, Outbox<RendezvousRpc, Timer, Event> out) {
    point.exchange = ++lastExchange;
    inFlight.put(point.exchange, point);
    out.ask(point.peer, point.exchange, request);
  }

  private void onResponse(
      long exchange, RendezvousRpc response, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    Point point = inFlight.remove(exchange);
    if (point == null) {
      return;
    }
    switch (response) {
      case RegisterResponse(Status status, long ttlSeconds) when status == Status.OK -> {
        onSuccess(point);
        point.registered = true;
        point.renewMs = nowMs + 500 * Math.clamp(ttlSeconds, 10, RegistrationStore.MAX_TTL_SECONDS);
      }
      case RegisterResponse(Status status, long ttlSeconds)
          when status == Status.INVALID_SIGNED_PEER_RECORD && !point.usesCommonFormat -> {
        point.exchange = 0;
        point.usesCommonFormat = true;
      }
      case DiscoverResponse(Status status, var page, Bytes cookie) when status == Status.OK -> {
        onSuccess(point);
        point.cookie = cookie;
        boolean isNew = false;
        for (Register registration : page) {
          isNew |= onRegistration(point, registration, nowMs, out);
        }
        point.backoffMs = isNew ? BACKOFF.minMs() : BACKOFF.nextMs(point.backoffMs);
        point.discoverMs = page.size() >= PAGE_SIZE ? nowMs : nowMs + point.backoffMs;
      }
      case DiscoverResponse(Status status, var page, Bytes cookie)
          when status == Status.INVALID_COOKIE && !point.cookie.isEmpty() -> {
        point.exchange = 0;
        point.cookie = Bytes.EMPTY;
      }
      case RegisterResponse(Status status, long ttl) ->
          onFailure(point, "it responded with " + status, nowMs, out);
      case DiscoverResponse(Status status, var page, Bytes cookie) ->
          onFailure(point, "it responded with " + status, nowMs, out);
      // Expected for Unregister, which is sent only during shutdown and so is not reported.
      case NoResponse none ->
          onFailure(point, "it closed the stream without a response", nowMs, out);
      case Register register -> onFailure(point, "it responded with a request", nowMs, out);
      case Unregister unregister -> onFailure(point, "it responded with a request", nowMs, out);
      case Discover discover -> onFailure(point, "it responded with a request", nowMs, out);
    }
  }

  /** Ends a request. If the point has recovered, unreachable peers may have recovered too. */
  private void onSuccess(Point point) {
    point.exchange = 0;
    if (point.failing) {
      point.failing = false;
      discovered.resetBackoff();
    }
  }

  /**
   * Records a discovered peer and returns whether it has new addresses. A point is untrusted, so
   * only validly signed records are accepted.
   */
  private boolean onRegistration(
      Point point, Register registration, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    SignedRecord record = registration.verified().orElse(null);
    if (record == null
        || record.peer().equals(self)
        || !registration.namespace().equals(config.namespace())) {
      return false;
    }
    long ttlSeconds = Math.clamp(registration.ttlSeconds(), 1, RegistrationStore.MAX_TTL_SECONDS);
    boolean isNew =
        discovered.put(
            record.peer(), record.record().addresses(), nowMs + 1_000 * ttlSeconds, nowMs);
    if (isNew) {
      out.emit(new Event.PeerDiscovered(point.peer, record));
    }
    return isNew;
  }

  /** Backs off from a point. A registration that is due is retried before discovery. */
  private void onFailure(
      @Nullable Point point, String reason, long nowMs, Outbox<RendezvousRpc, Timer, Event> out) {
    if (shuttingDown) {
      finishShutdownIfIdle(out);
    } else if (point != null) {
      point.exchange = 0;
      point.backoffMs = BACKOFF.nextMs(point.backoffMs);
      point.renewMs = point.renewMs - nowMs > 0 ? point.renewMs : nowMs + point.backoffMs;
      point.discoverMs = nowMs + point.backoffMs;
      if (!point.failing) {
        point.failing = true;
        out.emit(new Event.RequestFailed(point.peer, reason));
      }
    }
  }

  private void finishShutdownIfIdle(Outbox<RendezvousRpc, Timer, Event> out) {
    if (shuttingDown && inFlight.isEmpty()) {
      out.emit(new Event.Unregistered());
    }
  }
}
