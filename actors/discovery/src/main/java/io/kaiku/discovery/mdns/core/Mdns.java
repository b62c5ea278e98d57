package io.kaiku.discovery.mdns.core;

import io.kaiku.discovery.core.DiscoveredPeers;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Peer discovery by multicast DNS (libp2p specs, discovery/mdns.md). Queries the LAN for peers,
 * responds to queries, and dials a few of the discovered peers. All responses are multicast, so one
 * peer's query serves every peer on the link.
 *
 * <p>Departure from the spec: in a private network the service name is not derived from the network
 * key. It is configured, as in go-libp2p and js-libp2p.
 */
public final class Mdns implements Machine<Mdns.Command, Void, Mdns.Timer, Mdns.Event> {
  /** The TTL of the records in the local peer's responses. */
  public static final int TTL_SECONDS = 120;

  /**
   * The interval between queries. At its longest, three responses can be lost before a peer
   * expires.
   */
  static final Backoff QUERY_INTERVAL = new Backoff(1_000, 1_000L * TTL_SECONDS / 4);

  /**
   * The longest time for which the queries of other peers can suppress the local peer's own query.
   */
  static final long MAX_SUPPRESSION_MS = 10 * QUERY_INTERVAL.maxMs();

  /** The minimum interval between responses (RFC 6762, section 6). */
  static final long MIN_RESPONSE_INTERVAL_MS = 1_000;

  private static final long TICK_MS = 500;
  private static final long MIN_TTL_SECONDS = 60;
  private static final long MAX_TTL_SECONDS = 3_600;

  /** An input that the actor passes to the state machine. */
  public sealed interface Command {
    /** A socket was opened on a new link. */
    record LinkAdded() implements Command {}

    /** The local listen addresses have changed. */
    record AddressesChanged() implements Command {}

    /** A packet was received. */
    record PacketReceived(MdnsPacket packet) implements Command {}
  }

  /** The timers of mDNS discovery. At most one timer of each kind is scheduled at a time. */
  public enum Timer {
    /** Expires peers, dials and sends a query if one is due. */
    TICK,
    /** Sends the scheduled response. */
    RESPOND
  }

  /** An output of the state machine: a notification, or a task that its actor must perform. */
  public sealed interface Event {
    /** The actor must multicast a query with this DNS message ID. */
    record SendQuery(int queryId) implements Event {}

    /** The actor must multicast the local peer's addresses. */
    record SendResponse() implements Event {}

    /** The announced addresses of a peer have changed. An empty list means that it has left. */
    record PeerUpdated(PeerId peer, List<Multiaddr> addresses) implements Event {}
  }

  private final PeerId self;
  private final RandomGenerator random;
  private final DiscoveredPeers discovered;

  /** The DNS message ID by which the local peer recognises its own looped-back queries. */
  private final int queryId;

  private boolean ticking;
  private boolean responsePending;
  private long queryIntervalMs = QUERY_INTERVAL.minMs();
  private long nextQueryMs;
  private long lastQueryMs;
  private long lastRemoteQueryMs;
  private long lastResponseMs;

  /** Creates the state machine. {@code random} adds jitter and chooses which peers to dial. */
  public Mdns(PeerId self, RandomGenerator random, long nowMs) {
    this.self = self;
    this.random = random;
    this.discovered = new DiscoveredPeers(random);
    this.queryId = 1 + random.nextInt(0xffff);
    this.lastResponseMs = nowMs - MIN_RESPONSE_INTERVAL_MS;
    this.lastQueryMs = nowMs - MAX_SUPPRESSION_MS;
    this.lastRemoteQueryMs = nowMs - MAX_SUPPRESSION_MS;
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, Void, Timer>(Command command) -> onCommand(command, nowMs, out);
      case In.Fired<Command, Void, Timer>(Timer timer) -> onTimer(timer, nowMs, out);
      case In.PeerUp<Command, Void, Timer>(var peer, var link) -> discovered.connected(peer, nowMs);
      case In.PeerDown<Command, Void, Timer>(var peer) -> discovered.disconnected(peer, nowMs);
      case In.Unreachable<Command, Void, Timer>(var peer, var reason) ->
          discovered.dialFailed(peer);
      default -> throw in.unexpected();
    }
  }

  private void onCommand(Command command, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (command) {
      case Command.LinkAdded() -> {
        discovered.resetBackoff();
        queryIntervalMs = QUERY_INTERVAL.minMs();
        nextQueryMs = nowMs;
        lastQueryMs = nowMs - MAX_SUPPRESSION_MS;
        if (!ticking) {
          ticking = true;
          out.after(random.nextLong(TICK_MS / 4), Timer.TICK);
        }
      }
      case Command.AddressesChanged() -> scheduleResponse(nowMs, out);
      case Command.PacketReceived(MdnsPacket packet) -> {
        if (packet.isQuery()) {
          lastRemoteQueryMs = packet.id() == queryId ? lastRemoteQueryMs : nowMs;
          scheduleResponse(nowMs, out);
        }
        packet.announcements().forEach(announcement -> onAnnouncement(announcement, nowMs, out));
      }
    }
  }

  private void onTimer(Timer timer, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (timer) {
      case TICK -> {
        discovered
            .expire(nowMs)
            .forEach(peer -> out.emit(new Event.PeerUpdated(peer, discovered.addresses(peer))));
        discovered.selectDials(nowMs).forEach(out::dial);
        if (nowMs - nextQueryMs >= 0) {
          query(nowMs, out);
        }
        out.after(TICK_MS + random.nextLong(TICK_MS), Timer.TICK);
      }
      case RESPOND -> {
        responsePending = false;
        lastResponseMs = nowMs;
        out.emit(new Event.SendResponse());
      }
    }
  }

  /** Sends a query unless another peer sent one recently (RFC 6762, section 7.3). */
  private void query(long nowMs, Outbox<Void, Timer, Event> out) {
    boolean isSuppressed = nowMs - lastRemoteQueryMs < queryIntervalMs;
    if (!isSuppressed || nowMs - lastQueryMs >= MAX_SUPPRESSION_MS) {
      lastQueryMs = nowMs;
      out.emit(new Event.SendQuery(queryId));
      scheduleResponse(nowMs, out);
    }
    nextQueryMs = nowMs + queryIntervalMs + random.nextLong(queryIntervalMs / 4);
    queryIntervalMs = QUERY_INTERVAL.nextMs(queryIntervalMs);
  }

  /** Schedules a response after a random delay, to avoid collisions (RFC 6762, section 6). */
  private void scheduleResponse(long nowMs, Outbox<Void, Timer, Event> out) {
    if (!responsePending) {
      responsePending = true;
      long earliestMs = Math.max(0, lastResponseMs + MIN_RESPONSE_INTERVAL_MS - nowMs);
      out.after(earliestMs + 20 + random.nextLong(100), Timer.RESPOND);
    }
  }

  private void onAnnouncement(
      MdnsAnnouncement announcement, long nowMs, Outbox<Void, Timer, Event> out) {
    PeerId peer = announcement.peer();
    if (peer.equals(self)) {
      return;
    }
    if (announcement.ttlSeconds() == 0) {
      if (discovered.remove(peer)) {
        out.emit(new Event.PeerUpdated(peer, List.of()));
      }
      return;
    }
    long ttlSeconds = Math.clamp(announcement.ttlSeconds(), MIN_TTL_SECONDS, MAX_TTL_SECONDS);
    if (discovered.put(peer, announcement.addresses(), nowMs + 1_000 * ttlSeconds, nowMs)) {
      out.emit(new Event.PeerUpdated(peer, discovered.addresses(peer)));
    }
  }
}
