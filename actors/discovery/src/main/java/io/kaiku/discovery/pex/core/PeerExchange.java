package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Peers of one network tell one another whom they are connected to, and each keeps enough
 * connections, so that one seed is enough and may go (docs/protocol.md).
 */
public final class PeerExchange
    implements Machine<PeerExchange.Own, PexMessage, PeerExchange.Timer, PeerExchange.Event> {
  /** The protocol id. */
  public static final String PROTOCOL = "/kaiku/peers/1.0.0";

  /** Begins; {@code entry} is what to say of ourselves. A later one replaces it. */
  public record Own(PexEntry entry) {}

  /** Timers; each is pending at most once. */
  public enum Timer {
    /** Looks after connections and forgets old peers. */
    TICK,
    /** What is gathered since the last change is announced now. */
    ANNOUNCE
  }

  /** What the local peer is told. */
  public sealed interface Event {
    /** A peer of our network is known, newly or with a newer record or card. */
    record Known(KnownPeer peer) implements Event {}

    /** A peer is not connected, and was not named for long or had to make room. */
    record Forgotten(PeerId peer) implements Event {}

    /**
     * Another peer holds an entry of the local peer with a sequence number up to {@code seq}, for
     * example from a run whose clock was ahead. The local entry must be issued with higher numbers.
     */
    record Outranked(long seq) implements Event {}

    /** Entries of an exchange were not believed. */
    record Ignored(PeerId from, Cause cause, int entries) implements Event {}
  }

  /** Why entries were not believed; the names of counters. */
  public enum Cause {
    /** A signature is wrong, or something is malformed. */
    FORGED,
    /** Of another network. */
    OTHER_NETWORK,
    /** More new entries than may be verified for one sender. */
    RATE
  }

  private final PeerExchangeConfig config;
  private final PeerMetadata self;
  private final RandomGenerator random;
  private final KnownPeers known;
  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final DialBudgets budgets = new DialBudgets(neighbours);

  /** Those who are being told, by the number of the announcement. */
  private final Map<Long, PeerId> telling = new LinkedHashMap<>();

  private final TokenBucket renumberings =
      new TokenBucket(
          PeerExchangeConfig.RENUMBER_BURST, 1_000.0 / PeerExchangeConfig.ANNOUNCE_MS, 0);

  private long announcements;
  private PexEntry own;
  private List<KnownPeer> remembered;
  private boolean ticking;
  private boolean announcing;

  /**
   * The exchange of one peer.
   *
   * @param self who we are, and of which network
   * @param own what to say of ourselves
   * @param remembered peers that a former life of this machine has verified
   * @param random spreads announcements in time and chooses among equal peers
   */
  public PeerExchange(
      PeerExchangeConfig config,
      PeerMetadata self,
      PexEntry own,
      List<KnownPeer> remembered,
      RandomGenerator random) {
    this.config = config;
    this.self = self;
    this.own = own;
    this.remembered = remembered;
    this.random = random;
    this.known = new KnownPeers(config);
  }

  @Override
  public void handle(
      In<Own, PexMessage, Timer> in, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    for (var peer : remembered) {
      var id = peer.card().peerId();
      if (peer.card().sharesNetwork(self) && !id.equals(self.peerId())) { // we may be others now
        known.put(peer, id, false, nowMs, gone -> forgotten(gone, out));
      }
    }
    remembered = List.of();
    switch (in) {
      case In.Do<Own, PexMessage, Timer>(Own(var changed)) -> {
        if (!changed.equals(own)) {
          own = changed;
          announceSoon(out);
        }
        tickLater(out);
      }
      case In.Asked<Own, PexMessage, Timer>(var from, long number, var exchange) -> {
        received(from, exchange, nowMs, out);
        out.reply(number, PexMessage.HEARD);
      }
      case In.Answered<Own, PexMessage, Timer>(long number, var heard) -> told(number, nowMs, out);
      case In.Failed<Own, PexMessage, Timer>(long number, var why) -> told(number, nowMs, out);
      case In.Unreachable<Own, PexMessage, Timer> dialed -> dial(nowMs, out);
      case In.Fired<Own, PexMessage, Timer>(Timer timer) -> fired(timer, nowMs, out);
      case In.PeerUp<Own, PexMessage, Timer>(var peer, var link) -> {
        var neighbour = new Neighbour(nowMs);
        neighbours.put(peer, neighbour);
        known.connected(peer, nowMs);
        announce(peer, neighbour, nowMs, out);
        announceSoon(out);
        tickLater(out);
      }
      case In.PeerDown<Own, PexMessage, Timer>(var peer) -> {
        neighbours.remove(peer);
        known.disconnected(peer, nowMs);
        announceSoon(out);
      }
      default -> throw in.unexpected();
    }
  }

  private void fired(Timer timer, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    switch (timer) {
      case TICK -> {
        ticking = false;
        known.forgetOld(nowMs).forEach(peer -> forgotten(peer, out));
        neighbours.forEach(
            (peer, neighbour) -> {
              if (nowMs - neighbour.announcedMs >= PeerExchangeConfig.ANNOUNCE_MS) {
                announce(peer, neighbour, nowMs, out);
              }
            });
        dial(nowMs, out);
        tickLater(out);
      }
      case ANNOUNCE -> {
        announcing = false;
        neighbours.forEach((peer, neighbour) -> announce(peer, neighbour, nowMs, out));
      }
    }
  }

  /** One at a time: who is slow to hear is told the latest when he has heard the last. */
  private void announce(
      PeerId peer, Neighbour neighbour, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    neighbour.announcedMs = nowMs;
    neighbour.behind = neighbour.told != 0;
    if (!neighbour.behind) {
      neighbour.told = ++announcements;
      telling.put(announcements, peer);
      out.ask(peer, announcements, exchangeFor(peer, neighbour));
    }
  }

  private void told(long number, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    PeerId peer = telling.remove(number);
    Neighbour neighbour = peer == null ? null : neighbours.get(peer);
    if (peer != null && neighbour != null && neighbour.told == number) {
      neighbour.told = 0;
      if (neighbour.behind) {
        announce(peer, neighbour, nowMs, out);
      }
    }
  }

  /** Returns the local entry, then pending conflicts, then a random sample of connected peers. */
  private PexMessage exchangeFor(PeerId receiver, Neighbour neighbour) {
    var others = new ArrayList<PexEntry>();
    for (var peer : neighbours.keySet()) {
      if (!peer.equals(receiver)) {
        known.get(peer).ifPresent(found -> others.add(found.entry()));
      }
    }
    others.removeAll(neighbour.conflicts);
    Collections.shuffle(others, random);
    others.addAll(0, neighbour.conflicts);
    neighbour.conflicts.clear();
    var entries = new ArrayList<PexEntry>();
    entries.add(own);
    int bytes = own.size();
    for (var entry : others) {
      bytes += entry.size() + PexMessage.ENTRY_OVERHEAD;
      if (entries.size() == PexMessage.MAX_ENTRIES || bytes > PexMessage.MAX_ENTRY_BYTES) {
        break;
      }
      entries.add(entry);
    }
    return new PexMessage(entries);
  }

  private void received(
      PeerId from, PexMessage exchange, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    var neighbour = neighbours.get(from);
    if (neighbour == null) {
      return;
    }
    var ignored = new EnumMap<Cause, Integer>(Cause.class);
    for (var entry : exchange.entries()) {
      if (entry.equals(own) || known.isCurrent(entry, from, nowMs)) {
        continue;
      }
      if (!neighbour.verifications.take(nowMs)) {
        ignored.merge(Cause.RATE, 1, Integer::sum);
        continue;
      }
      try {
        learn(from, KnownPeer.verified(entry), nowMs, out, ignored);
      } catch (MalformedException e) {
        ignored.merge(Cause.FORGED, 1, Integer::sum);
      }
    }
    ignored.forEach((cause, entries) -> out.emit(new Event.Ignored(from, cause, entries)));
  }

  private void learn(
      PeerId from,
      KnownPeer peer,
      long nowMs,
      Outbox<PexMessage, Timer, Event> out,
      Map<Cause, Integer> ignored)
      throws MalformedException {
    var id = peer.card().peerId();
    if (!peer.card().sharesNetwork(self)) {
      ignored.merge(Cause.OTHER_NETWORK, 1, Integer::sum);
      return;
    }
    if (id.equals(self.peerId())) {
      if (peer.outranks(KnownPeer.verified(own)) && renumberings.take(nowMs)) {
        out.emit(new Event.Outranked(Math.max(peer.card().seq(), peer.record().seq())));
      }
      return;
    }
    var before = known.get(id);
    boolean connected = neighbours.containsKey(id);
    if (known.put(peer, from, connected, nowMs, gone -> forgotten(gone, out))) {
      out.emit(new Event.Known(peer));
      before.ifPresent(replaced -> reportConflict(id, replaced, peer));
      if (connected) {
        announceSoon(out);
      }
    } else if (before.isPresent() && connected) {
      reportConflict(id, peer, before.get());
    } else if (before.isPresent()) {
      reportConflict(from, before.get(), peer);
    }
  }

  /**
   * Adds {@code suspect} to the next announcement to a neighbour if it outranks {@code other}. A
   * stale entry with a high sequence number thus travels to its owner, which refutes it with a
   * higher one, as SWIM does with incarnation numbers.
   */
  private void reportConflict(PeerId to, KnownPeer suspect, KnownPeer other) {
    var neighbour = neighbours.get(to);
    if (neighbour != null
        && suspect.outranks(other)
        && neighbour.conflicts.size() < PeerExchangeConfig.MAX_CONFLICTS) {
      neighbour.conflicts.add(suspect.entry());
    }
  }

  private static void forgotten(PeerId peer, Outbox<PexMessage, Timer, Event> out) {
    out.emit(new Event.Forgotten(peer));
  }

  private void dial(long nowMs, Outbox<PexMessage, Timer, Event> out) {
    int wanted =
        Math.min(config.targetDegree() - members(nowMs), PeerExchangeConfig.DIALS_PER_TICK);
    known
        .toDial(wanted, connectionsByDataCentre(), this::least, budgets, nowMs, random)
        .forEach(out::dial);
  }

  /** Events spread within a data centre, and enter each other by one connection. */
  private int least(String dataCentre) {
    int half = config.targetDegree() / 2;
    if (self.dataCentre().isEmpty()
        || dataCentre.isEmpty()
        || half < 2
        || neighbours.size() >= 4 * config.targetDegree()) {
      return 0;
    }
    return dataCentre.equals(self.dataCentre()) ? half : 1;
  }

  /**
   * Connected peers of our network. Those that have not said yet to which they belong count for a
   * while; those of other networks do not, however many they are.
   */
  private int members(long nowMs) {
    int members = 0;
    for (var neighbour : neighbours.entrySet()) {
      boolean fresh = nowMs - neighbour.getValue().upMs < PeerExchangeConfig.INTRODUCTION_MS;
      if (fresh || known.get(neighbour.getKey()).isPresent()) {
        members++;
      }
    }
    return members;
  }

  private Map<String, Integer> connectionsByDataCentre() {
    var connections = new LinkedHashMap<String, Integer>();
    for (var peer : neighbours.keySet()) {
      known
          .get(peer)
          .ifPresent(found -> connections.merge(found.card().dataCentre(), 1, Integer::sum));
    }
    return connections;
  }

  /**
   * Everybody is told of a change, so many changes are gathered for longer the more there are to be
   * told: a peer to which hundreds come and go must not do nothing but announce.
   */
  private void announceSoon(Outbox<PexMessage, Timer, Event> out) {
    if (!announcing && !neighbours.isEmpty()) {
      announcing = true;
      long gatherMs =
          Math.max(
              PeerExchangeConfig.GATHER_MS,
              PeerExchangeConfig.GATHER_MS_PER_NEIGHBOUR * neighbours.size());
      out.after(gatherMs + random.nextLong(gatherMs), Timer.ANNOUNCE);
    }
  }

  private void tickLater(Outbox<PexMessage, Timer, Event> out) {
    if (!ticking) {
      ticking = true;
      out.after(
          PeerExchangeConfig.TICK_MS / 2 + random.nextLong(PeerExchangeConfig.TICK_MS), Timer.TICK);
    }
  }

  /** A connected peer that speaks the protocol. */
  static final class Neighbour {
    final TokenBucket verifications;
    final TokenBucket dials;
    final Set<PexEntry> conflicts = new LinkedHashSet<>();
    final long upMs;
    long announcedMs;
    boolean behind;

    /** The announcement that is on its way to it; 0: none. */
    long told;

    Neighbour(long nowMs) {
      verifications =
          new TokenBucket(
              PeerExchangeConfig.VERIFY_BURST, PeerExchangeConfig.VERIFY_PER_SECOND, nowMs);
      dials = DialBudgets.bucket(PeerExchangeConfig.DIALS_PER_SOURCE);
      upMs = nowMs;
      announcedMs = nowMs;
    }
  }
}
