package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The peers of our network that were named to us: at most {@link PeerExchangeConfig#maxKnown},
 * those that are not connected only for a while.
 */
final class KnownPeers {
  private final PeerExchangeConfig config;

  /** In the order in which they were last named, the longest ago first. */
  private final Map<PeerId, Slot> slots = new LinkedHashMap<>();

  private final Map<Bytes, PeerId> byCard = new LinkedHashMap<>();

  KnownPeers(PeerExchangeConfig config) {
    this.config = config;
  }

  Optional<KnownPeer> get(PeerId id) {
    return Optional.ofNullable(slots.get(id)).map(slot -> slot.peer);
  }

  /** Whether exactly this entry is known already; if so, it counts as named again. */
  boolean isCurrent(PexEntry entry, PeerId from, long nowMs) {
    var id = byCard.get(entry.card());
    if (id == null) {
      return false;
    }
    var slot = slots.get(id);
    if (slot == null || !slot.peer.entry().equals(entry)) {
      return false;
    }
    slot.firstHand |= id.equals(from);
    slot.lost = false;
    named(slot, nowMs);
    return true;
  }

  /**
   * Takes a verified peer if it says something newer, or is not known and there is room for it.
   * While a peer is connected, the entry that it sent itself wins, whatever its sequence numbers.
   *
   * @param evicted told who is forgotten for it
   */
  boolean put(
      KnownPeer peer, PeerId from, boolean connected, long nowMs, Consumer<PeerId> evicted) {
    var id = peer.card().peerId();
    boolean firstHand = connected && id.equals(from);
    var slot = slots.get(id);
    if (slot == null) {
      if (slots.size() >= config.maxKnown()) {
        var victim = victim();
        if (victim == null) {
          return false;
        }
        remove(victim.id());
        evicted.accept(victim.id());
      }
      slot = new Slot(peer, from, connected, nowMs);
      slots.put(id, slot);
    } else {
      if (!firstHand && (slot.firstHand || !peer.supersedes(slot.peer))) {
        return false;
      }
      byCard.remove(slot.peer.entry().card());
      slot.peer = peer;
      slot.lost = false;
      slot.failures = 0;
      slot.nextDialMs = nowMs;
      named(slot, nowMs);
    }
    slot.firstHand = firstHand;
    byCard.put(peer.entry().card(), id);
    return true;
  }

  void connected(PeerId id, long nowMs) {
    var slot = slots.get(id);
    if (slot != null) {
      slot.connected = true;
      slot.met = true;
      slot.lost = false;
      slot.failures = 0;
      named(slot, nowMs);
    }
  }

  void disconnected(PeerId id, long nowMs) {
    var slot = slots.get(id);
    if (slot != null) {
      slot.connected = false;
      slot.firstHand = false;
      slot.lost = true;
      slot.nextDialMs = nowMs;
      named(slot, nowMs);
    }
  }

  /** Removes and returns those that are not connected and were not named for long. */
  List<PeerId> forgetOld(long nowMs) {
    var old = new ArrayList<PeerId>();
    for (var slot : slots.values()) {
      if (nowMs - slot.namedMs < PeerExchangeConfig.FORGET_MS) {
        break;
      }
      if (!slot.connected) {
        old.add(slot.id());
      }
    }
    old.forEach(this::remove);
    return old;
  }

  /**
   * Peers to dial now, those of the data centres with the fewest connections first; each that is
   * returned has its back-off begun. Whoever was connected and is not named by anybody since then
   * is dialed even if nobody is wanted: the network may be in two parts, each of which has enough
   * peers.
   *
   * @param least the connections that a data centre should have, whatever is wanted in all
   */
  List<PeerId> toDial(
      int wanted,
      Map<String, Integer> connections,
      ToIntFunction<String> least,
      DialBudgets budgets,
      long nowMs,
      RandomGenerator random) {
    var candidates = new ArrayList<Slot>();
    for (var slot : slots.values()) {
      if (!slot.connected && nowMs - slot.nextDialMs >= 0) {
        candidates.add(slot);
      }
    }
    Collections.shuffle(candidates, random);
    candidates.sort(
        Comparator.comparingInt(slot -> connections.getOrDefault(slot.dataCentre(), 0)));
    var chosen = new ArrayList<PeerId>();
    for (var slot : candidates) {
      boolean lacks =
          connections.getOrDefault(slot.dataCentre(), 0) < least.applyAsInt(slot.dataCentre());
      boolean isWanted =
          chosen.size() < wanted
              || ((slot.lost || lacks) && chosen.size() < PeerExchangeConfig.DIALS_PER_TICK);
      if (isWanted && slot.mayBeDialed(budgets, nowMs)) {
        chosen.add(slot.id());
        connections.merge(slot.dataCentre(), 1, Integer::sum);
        slot.nextDialMs = nowMs + slot.backoffMs();
        slot.failures++;
      }
    }
    return chosen;
  }

  private void named(Slot slot, long nowMs) {
    slot.namedMs = nowMs;
    slots.remove(slot.id());
    slots.put(slot.id(), slot);
  }

  /**
   * Who is forgotten first: of those that were never connected, the oldest of the source that has
   * named most of them, so that naming many displaces nobody that others have named; then the
   * oldest that is not connected.
   */
  private @Nullable Slot victim() {
    var bySource = new LinkedHashMap<PeerId, Integer>();
    for (var slot : slots.values()) {
      if (!slot.met) {
        bySource.merge(slot.source, 1, Integer::sum);
      }
    }
    Slot victim = null;
    for (var slot : slots.values()) {
      if (!slot.connected && (victim == null || slot.weight(bySource) > victim.weight(bySource))) {
        victim = slot;
      }
    }
    return victim;
  }

  private void remove(PeerId id) {
    var slot = slots.remove(id);
    if (slot != null) {
      byCard.remove(slot.peer.entry().card());
    }
  }

  private static final class Slot {
    KnownPeer peer;

    /** Who named it first: whoever repeats it must not decide whether it is dialed. */
    final PeerId source;

    boolean connected;
    boolean met;

    /** Whether the peer has sent this entry itself and is still connected. */
    boolean firstHand;

    /** Whether it was connected, and nobody has named it since then. */
    boolean lost;

    long namedMs;
    long nextDialMs;
    int failures;

    Slot(KnownPeer peer, PeerId source, boolean connected, long nowMs) {
      this.peer = peer;
      this.source = source;
      this.connected = connected;
      this.met = connected;
      this.namedMs = nowMs;
      this.nextDialMs = nowMs;
    }

    PeerId id() {
      return peer.card().peerId();
    }

    String dataCentre() {
      return peer.card().dataCentre();
    }

    /** How many its source has named; 0 if it was connected itself. */
    int weight(Map<PeerId, Integer> bySource) {
      return met ? 0 : bySource.getOrDefault(source, 0);
    }

    boolean mayBeDialed(DialBudgets budgets, long nowMs) {
      int addresses = peer.record().addresses().size();
      return met
          ? budgets.mayReturn(addresses, nowMs)
          : budgets.mayDialFor(source, addresses, nowMs);
    }

    long backoffMs() {
      return Math.min(
          PeerExchangeConfig.MAX_BACKOFF_MS,
          PeerExchangeConfig.FIRST_BACKOFF_MS << Math.min(failures, 20));
    }
  }
}
