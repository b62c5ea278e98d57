package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.Direction;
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
import java.util.SequencedMap;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Kaiku's peer exchange protocol. Each peer sends its neighbours the signed entries of the peers
 * that it is connected to, and dials known peers until it reaches its connection target. One seed
 * is therefore enough to join a network, and the network survives the loss of the seed.
 */
public final class PeerExchange
    implements Machine<PeerExchange.SetSelf, PexMessage, PeerExchange.Timer, PeerExchange.Event> {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/peers/1.0.0";

  /** The only command: sets the local peer's entry. The first one also starts the periodic tick. */
  public record SetSelf(PexEntry entry) {}

  /** The timers of peer exchange. At most one timer of each kind is scheduled at a time. */
  public enum Timer {
    /** Expires peers, sends the periodic announcements and dials. */
    TICK,
    /** Announces the accumulated changes to all neighbours. */
    ANNOUNCE
  }

  /** An output of the state machine: a notification, or a task that its actor must perform. */
  public sealed interface Event {
    /**
     * A peer with the same network name as the local peer is new, or has a newer record or
     * metadata.
     */
    record PeerUpdated(KnownPeer peer) implements Event {}

    /** A disconnected peer expired or was evicted. */
    record PeerRemoved(PeerId peer) implements Event {}

    /**
     * Another peer holds an entry of the local peer with a sequence number up to {@code seq}, for
     * example from a run whose clock was ahead. The local entry must be issued with higher numbers.
     */
    record Outranked(long seq) implements Event {}

    /** Entries of a message were ignored. */
    record Ignored(PeerId from, Cause cause, int entries) implements Event {}

    /** A peer is about to be dialed as a test, which an earlier failure must not prevent. */
    record Probing(KnownPeer peer) implements Event {}

    /**
     * Running peers of another data centre cannot be dialed; see {@link SplitDetector}.
     *
     * @param failure why the dial of one of them has failed
     */
    record Split(String dataCentre, String failure) implements Event {}

    /** The peers of a {@link Split} can be dialed again, or have stopped. */
    record SplitEnded(String dataCentre) implements Event {}
  }

  /** The reason for ignoring entries. The constant names are part of metric names. */
  public enum Cause {
    /** A signature is wrong, or the entry is malformed. */
    FORGED,
    /** The entry has another network name. */
    OTHER_NETWORK,
    /** The sender exceeded its rate limit for signature checks. */
    RATE
  }

  /** Checks the signatures of an entry. Simulations share the results between their peers. */
  interface Verifier {
    KnownPeer verify(PexEntry entry) throws MalformedException;
  }

  private final PeerExchangeConfig config;
  private final PeerMetadata self;
  private final RandomGenerator random;
  private final Verifier verifier;
  private final KnownPeers known;
  private final SequencedMap<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final DialBudgets budgets = new DialBudgets(neighbours);
  private final SplitDetector splits;

  /** The destinations of the announcements in flight, by request number. */
  private final Map<Long, PeerId> inFlight = new LinkedHashMap<>();

  /** The start times of the dials that count towards the connection target. */
  private final Map<PeerId, Long> dialing = new LinkedHashMap<>();

  private final TokenBucket renumberings =
      new TokenBucket(
          PeerExchangeConfig.RENUMBER_BURST, 1_000.0 / PeerExchangeConfig.ANNOUNCE_INTERVAL_MS, 0);

  private long lastExchange;

  /** Counts the changes of what this peer announces. */
  private long version;

  /**
   * The value of {@link #version} when the local entry or a neighbour's existing entry last
   * changed. Such a change is sent without waiting for the periodic announcement.
   */
  private long replacedVersion;

  private PexEntry selfEntry;
  private List<KnownPeer> remembered;
  private boolean ticking;
  private boolean announcePending;

  /**
   * Creates the state machine.
   *
   * @param self the local peer's ID, network name and data centre
   * @param selfEntry the local peer's signed entry
   * @param remembered the verified peers of an earlier run or actor incarnation
   * @param random adds jitter and chooses among equivalent peers
   */
  public PeerExchange(
      PeerExchangeConfig config,
      PeerMetadata self,
      PexEntry selfEntry,
      List<KnownPeer> remembered,
      RandomGenerator random) {
    this(config, self, selfEntry, remembered, random, KnownPeer::verify);
  }

  PeerExchange(
      PeerExchangeConfig config,
      PeerMetadata self,
      PexEntry selfEntry,
      List<KnownPeer> remembered,
      RandomGenerator random,
      Verifier verifier) {
    this.verifier = verifier;
    this.config = config;
    this.self = self;
    this.selfEntry = selfEntry;
    this.remembered = remembered;
    this.random = random;
    this.known = new KnownPeers(config);
    this.splits = new SplitDetector(self.dataCentre(), neighbours, budgets, random);
  }

  @Override
  public void handle(
      In<SetSelf, PexMessage, Timer> in, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    for (var peer : remembered) {
      var id = peer.metadata().peerId();
      // The local identity or network name may have changed since the peer was stored.
      if (peer.metadata().sharesNetwork(self) && !id.equals(self.peerId())) {
        known.put(peer, id, false, nowMs, evicted -> emitRemoved(evicted, out));
      }
    }
    remembered = List.of();
    switch (in) {
      case In.Do<SetSelf, PexMessage, Timer>(SetSelf(var changed)) -> {
        if (!changed.equals(selfEntry)) {
          selfEntry = changed;
          replacedVersion = ++version;
          scheduleAnnouncement(out);
        }
        scheduleTick(out);
      }
      case In.Asked<SetSelf, PexMessage, Timer>(var from, long exchange, var message) -> {
        onMessage(from, message, nowMs, out);
        out.reply(exchange, PexMessage.ACK);
      }
      case In.Answered<SetSelf, PexMessage, Timer>(long exchange, var ack) ->
          onAnnounced(exchange, true, nowMs, out);
      case In.Failed<SetSelf, PexMessage, Timer>(long exchange, var reason) ->
          onAnnounced(exchange, false, nowMs, out);
      case In.Unreachable<SetSelf, PexMessage, Timer>(var peer, var reason) -> {
        dialing.remove(peer);
        splits.failed(peer, reason.detail(), nowMs);
        dial(nowMs, out);
      }
      case In.Fired<SetSelf, PexMessage, Timer>(Timer timer) -> onTimer(timer, nowMs, out);
      case In.PeerUp<SetSelf, PexMessage, Timer>(var peer, var link) -> {
        var neighbour = new Neighbour(link.direction() == Direction.INBOUND, nowMs);
        neighbour.isSlow = link.slow();
        neighbour.entryVersion = ++version;
        neighbours.put(peer, neighbour);
        dialing.remove(peer);
        known.connected(peer, nowMs);
        splits.connected(peer, nowMs);
        announce(peer, neighbour, nowMs, out);
        scheduleAnnouncement(out);
        scheduleTick(out);
      }
      case In.PeerDown<SetSelf, PexMessage, Timer>(var peer) -> {
        neighbours.remove(peer);
        known.disconnected(peer, nowMs);
      }
      default -> throw in.unexpected();
    }
  }

  private void onTimer(Timer timer, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    switch (timer) {
      case TICK -> {
        ticking = false;
        known.expire(nowMs).forEach(peer -> emitRemoved(peer, out));
        Set<PeerId> witnesses = splits.tick(hasRoom(), nowMs, out);
        neighbours.forEach(
            (peer, neighbour) -> {
              if (nowMs - neighbour.announcedMs >= PeerExchangeConfig.ANNOUNCE_INTERVAL_MS
                  || witnesses.contains(peer)) {
                neighbour.needsWanted = true;
                announce(peer, neighbour, nowMs, out);
              }
            });
        if (lastExchange < PeerExchangeConfig.EARLY_ANNOUNCEMENTS && !neighbours.isEmpty()) {
          var newest = neighbours.lastEntry();
          announce(newest.getKey(), newest.getValue(), nowMs, out);
        }
        dial(nowMs, out);
        scheduleTick(out);
      }
      case ANNOUNCE -> {
        announcePending = false;
        neighbours.forEach(
            (peer, neighbour) -> {
              if (hasUrgentNews(neighbour)) {
                announce(peer, neighbour, nowMs, out);
              }
            });
      }
    }
  }

  /**
   * Returns whether a neighbour cannot wait for the periodic announcement. New peers are urgent
   * only until it has been sent enough of them to reach its connection target.
   */
  private boolean hasUrgentNews(Neighbour neighbour) {
    return neighbour.sentVersion < replacedVersion
        || !neighbour.conflicts.isEmpty()
        || !neighbour.wanted.isEmpty()
        || (neighbour.sentVersion < version && neighbour.sentEntries < config.targetDegree());
  }

  /**
   * Sends an announcement. If one is in flight, a single up-to-date one follows when it completes.
   */
  private void announce(
      PeerId peer, Neighbour neighbour, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    if (neighbour.isSlow && selfEntry.equals(neighbour.sentSelf) && neighbour.conflicts.isEmpty()) {
      return;
    }
    neighbour.announcedMs = nowMs;
    neighbour.needsUpdate = neighbour.pendingExchange != 0;
    if (!neighbour.needsUpdate) {
      neighbour.pendingExchange = ++lastExchange;
      inFlight.put(lastExchange, peer);
      out.ask(peer, lastExchange, messageFor(peer, neighbour));
    }
  }

  private void onAnnounced(
      long exchange, boolean delivered, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    PeerId peer = inFlight.remove(exchange);
    Neighbour neighbour = peer == null ? null : neighbours.get(peer);
    if (peer != null && neighbour != null && neighbour.pendingExchange == exchange) {
      neighbour.pendingExchange = 0;
      if (!delivered) {
        neighbour.sentVersion = 0;
        neighbour.sentEntries = 0;
        neighbour.sentSelf = null;
      }
      if (neighbour.needsUpdate) {
        announce(peer, neighbour, nowMs, out);
      }
    }
  }

  /**
   * Returns the local entry, pending conflicts, the connected peers that the receiver wants or that
   * are new to it, and a few others. A receiver with hardly any connections is sent as many others
   * as fit.
   */
  private PexMessage messageFor(PeerId receiver, Neighbour neighbour) {
    var sample = new ArrayList<PexEntry>();
    var repeated = new ArrayList<PexEntry>();
    var requested = new ArrayList<PexEntry>();
    neighbours.forEach(
        (peer, other) -> {
          if (!peer.equals(receiver) && !neighbour.isSlow) {
            var unrequested = other.entryVersion > neighbour.sentVersion ? sample : repeated;
            known
                .get(peer)
                .map(KnownPeer::entry)
                .filter(entry -> !neighbour.conflicts.contains(entry))
                .ifPresent((neighbour.wanted.contains(peer) ? requested : unrequested)::add);
          }
        });
    neighbour.sentVersion = version;
    neighbour.sentSelf = selfEntry;
    neighbour.sentEntries += sample.size();
    Collections.shuffle(sample, random);
    Collections.shuffle(repeated, random);
    int limit = neighbour.isWellConnected ? PeerExchangeConfig.REPEATED_ENTRIES : repeated.size();
    sample.addAll(repeated.subList(0, Math.min(limit, repeated.size())));
    sample.addAll(0, requested);
    neighbour.wanted = List.of();
    sample.addAll(0, neighbour.conflicts);
    neighbour.conflicts.clear();
    var entries = new ArrayList<PexEntry>();
    entries.add(selfEntry);
    int bytes = selfEntry.size();
    for (var entry : sample) {
      bytes += entry.size() + PexMessage.ENTRY_OVERHEAD;
      if (entries.size() == PexMessage.MAX_ENTRIES || bytes > PexMessage.MAX_ENTRY_BYTES) {
        break;
      }
      entries.add(entry);
    }
    List<PeerId> wanted = neighbour.needsWanted ? splits.wantedFrom(receiver) : List.of();
    neighbour.needsWanted = false;
    return new PexMessage(entries, wanted);
  }

  private void onMessage(
      PeerId from, PexMessage message, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    var neighbour = neighbours.get(from);
    if (neighbour == null) {
      return;
    }
    neighbour.isWellConnected = message.entries().size() > PeerExchangeConfig.REPEATED_ENTRIES;
    var ignored = new EnumMap<Cause, Integer>(Cause.class);
    for (var entry : message.entries()) {
      if (entry.equals(selfEntry)) {
        continue;
      }
      var current = known.refresh(entry, from, nowMs);
      if (current.isPresent()) {
        splits.announced(current.get(), from, nowMs);
        continue;
      }
      if (!neighbour.verifications.take(nowMs)) {
        ignored.merge(Cause.RATE, 1, Integer::sum);
        continue;
      }
      try {
        learn(from, verifier.verify(entry), nowMs, out, ignored);
      } catch (MalformedException e) {
        ignored.merge(Cause.FORGED, 1, Integer::sum);
      }
    }
    ignored.forEach((cause, entries) -> out.emit(new Event.Ignored(from, cause, entries)));
    if (message.wanted().stream().anyMatch(neighbours::containsKey)) {
      neighbour.wanted = message.wanted();
      scheduleAnnouncement(out);
    }
  }

  private void learn(
      PeerId from,
      KnownPeer peer,
      long nowMs,
      Outbox<PexMessage, Timer, Event> out,
      Map<Cause, Integer> ignored)
      throws MalformedException {
    var id = peer.metadata().peerId();
    if (!peer.metadata().sharesNetwork(self)) {
      ignored.merge(Cause.OTHER_NETWORK, 1, Integer::sum);
      return;
    }
    if (id.equals(self.peerId())) {
      if (peer.outranks(verifier.verify(selfEntry)) && renumberings.take(nowMs)) {
        out.emit(new Event.Outranked(Math.max(peer.metadata().seq(), peer.record().seq())));
      }
      return;
    }
    var before = known.get(id);
    Neighbour neighbour = neighbours.get(id);
    boolean connected = neighbour != null;
    if (known.put(peer, from, connected, nowMs, evicted -> emitRemoved(evicted, out))) {
      out.emit(new Event.PeerUpdated(peer));
      splits.announced(peer, from, nowMs);
      before.ifPresent(replaced -> reportConflict(id, replaced, peer));
      if (neighbour != null) {
        neighbour.entryVersion = ++version;
        if (before.isPresent()) {
          replacedVersion = version;
        }
        scheduleAnnouncement(out);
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

  private void emitRemoved(PeerId peer, Outbox<PexMessage, Timer, Event> out) {
    splits.remove(peer);
    out.emit(new Event.PeerRemoved(peer));
  }

  private void dial(long nowMs, Outbox<PexMessage, Timer, Event> out) {
    dialing.values().removeIf(startMs -> nowMs - startMs >= PeerExchangeConfig.DIAL_GRACE_MS);
    int missing = config.targetDegree() - countMembers(nowMs) - dialing.size();
    int wanted = Math.min(missing, PeerExchangeConfig.DIALS_PER_TICK);
    for (PeerId peer :
        known.selectDials(
            wanted, connectionsByDataCentre(), this::minConnections, budgets, nowMs, random)) {
      dialing.put(peer, nowMs);
      out.dial(peer);
    }
  }

  /**
   * Returns the minimum number of connections to a data centre. Events are gossiped within the
   * local one, and need one connection to enter each of the others.
   */
  private int minConnections(String dataCentre) {
    if (self.dataCentre().isEmpty() || dataCentre.isEmpty() || !hasRoom()) {
      return 0;
    }
    return dataCentre.equals(self.dataCentre()) ? config.targetDegree() / 2 : 1;
  }

  /** Returns whether the peer may add connections beyond its target. */
  private boolean hasRoom() {
    return config.shapesConnections() && neighbours.size() < 4 * config.targetDegree();
  }

  /**
   * Counts the connected peers of the same network. A peer whose metadata is still unknown counts
   * during a grace period.
   */
  private int countMembers(long nowMs) {
    int members = 0;
    for (var neighbour : neighbours.entrySet()) {
      boolean isInGrace =
          nowMs - neighbour.getValue().connectedMs < PeerExchangeConfig.METADATA_GRACE_MS;
      if (isInGrace || known.get(neighbour.getKey()).isPresent()) {
        members++;
      }
    }
    return members;
  }

  /** Counts the connections to each data centre, including the dials in progress. */
  private Map<String, Integer> connectionsByDataCentre() {
    var connections = new LinkedHashMap<String, Integer>();
    Stream.concat(neighbours.keySet().stream(), dialing.keySet().stream())
        .flatMap(peer -> known.get(peer).stream())
        .forEach(peer -> connections.merge(peer.metadata().dataCentre(), 1, Integer::sum));
    return connections;
  }

  /**
   * Schedules an announcement to all neighbours. The delay grows with their number, so that a seed
   * with hundreds of them is not overloaded by its own announcements.
   */
  private void scheduleAnnouncement(Outbox<PexMessage, Timer, Event> out) {
    if (!announcePending && !neighbours.isEmpty()) {
      announcePending = true;
      long delayMs =
          Math.max(
              PeerExchangeConfig.BATCH_DELAY_MS,
              PeerExchangeConfig.BATCH_DELAY_PER_NEIGHBOUR_MS * neighbours.size());
      out.after(delayMs + random.nextLong(delayMs), Timer.ANNOUNCE);
    }
  }

  private void scheduleTick(Outbox<PexMessage, Timer, Event> out) {
    if (!ticking) {
      ticking = true;
      out.after(
          PeerExchangeConfig.TICK_MS / 2 + random.nextLong(PeerExchangeConfig.TICK_MS), Timer.TICK);
    }
  }

  /** A connected peer that supports the protocol. */
  static final class Neighbour {
    final TokenBucket verifications;
    final TokenBucket dials;
    final Set<PexEntry> conflicts = new LinkedHashSet<>();
    final boolean isInbound;
    final long connectedMs;
    long announcedMs;
    boolean needsUpdate;

    /**
     * Whether it is behind a slow line. A device dials through its neighbour, so it needs no
     * entries of other peers.
     */
    boolean isSlow;

    /** The local entry that it was last sent. */
    @Nullable PexEntry sentSelf;

    /** The peers that it has asked for since the last announcement to it. */
    List<PeerId> wanted = List.of();

    /**
     * Whether the next announcement to it asks for peers. A mere response does not, or two peers
     * would prompt each other without end.
     */
    boolean needsWanted;

    /** The version at which its entry was last new to the other neighbours. */
    long entryVersion;

    /** The version that it was last sent. */
    long sentVersion;

    /** The number of new entries in all announcements to it. */
    long sentEntries;

    /** Whether its last message showed that it has several other neighbours. */
    boolean isWellConnected;

    /** The request number of the announcement in flight, or 0. */
    long pendingExchange;

    Neighbour(boolean isInbound, long nowMs) {
      this.isInbound = isInbound;
      verifications =
          new TokenBucket(
              PeerExchangeConfig.VERIFY_BURST, PeerExchangeConfig.VERIFY_PER_SECOND, nowMs);
      dials = DialBudgets.bucket(PeerExchangeConfig.DIALS_PER_SOURCE);
      connectedMs = nowMs;
      announcedMs = nowMs;
    }
  }
}
