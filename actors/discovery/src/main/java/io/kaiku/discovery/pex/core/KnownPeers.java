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
 * The peers learned by peer exchange, and the policy for dialing and evicting them. It holds at
 * most {@link PeerExchangeConfig#maxKnown} peers, and disconnected ones expire.
 */
final class KnownPeers {
  private final PeerExchangeConfig config;

  /** The known peers, ordered from the least to the most recently seen or advertised. */
  private final Map<PeerId, State> states = new LinkedHashMap<>();

  private final Map<Bytes, PeerId> byMetadata = new LinkedHashMap<>();

  KnownPeers(PeerExchangeConfig config) {
    this.config = config;
  }

  Optional<KnownPeer> get(PeerId id) {
    return Optional.ofNullable(states.get(id)).map(state -> state.peer);
  }

  /** Returns the peer that is stored with exactly this entry, if any, and refreshes its expiry. */
  Optional<KnownPeer> refresh(PexEntry entry, PeerId from, long nowMs) {
    var id = byMetadata.get(entry.metadata());
    if (id == null) {
      return Optional.empty();
    }
    var state = states.get(id);
    if (state == null || !state.peer.entry().equals(entry)) {
      return Optional.empty();
    }
    state.firstHand |= id.equals(from);
    state.missing = false;
    touch(state, nowMs);
    return Optional.of(state.peer);
  }

  /**
   * Stores a peer if its entry is newer, or if it is unknown and room can be made. While a peer is
   * connected, the entry that it sent itself wins, whatever its sequence numbers.
   *
   * @param evicted called with the peer that is evicted to make room
   * @return whether the peer was stored
   */
  boolean put(
      KnownPeer peer, PeerId from, boolean connected, long nowMs, Consumer<PeerId> evicted) {
    var id = peer.metadata().peerId();
    boolean firstHand = connected && id.equals(from);
    var state = states.get(id);
    if (state == null) {
      if (states.size() >= config.maxKnown()) {
        var victim = selectVictim();
        if (victim == null) {
          return false;
        }
        remove(victim.id());
        evicted.accept(victim.id());
      }
      state = new State(peer, from, connected, nowMs);
      states.put(id, state);
    } else {
      if (!firstHand && (state.firstHand || !peer.supersedes(state.peer))) {
        return false;
      }
      byMetadata.remove(state.peer.entry().metadata());
      state.peer = peer;
      state.missing = false;
      state.failures = 0;
      state.nextDialMs = nowMs;
      touch(state, nowMs);
    }
    state.firstHand = firstHand;
    byMetadata.put(peer.entry().metadata(), id);
    return true;
  }

  void connected(PeerId id, long nowMs) {
    var state = states.get(id);
    if (state != null) {
      state.connected = true;
      state.everConnected = true;
      state.missing = false;
      state.failures = 0;
      touch(state, nowMs);
    }
  }

  void disconnected(PeerId id, long nowMs) {
    var state = states.get(id);
    if (state != null) {
      state.connected = false;
      state.firstHand = false;
      state.missing = true;
      state.nextDialMs = nowMs;
      touch(state, nowMs);
    }
  }

  /** Removes and returns the disconnected peers that have not been advertised within the TTL. */
  List<PeerId> expire(long nowMs) {
    var expired = new ArrayList<PeerId>();
    for (var state : states.values()) {
      if (nowMs - state.lastSeenMs < PeerExchangeConfig.PEER_TTL_MS) {
        break;
      }
      if (!state.connected) {
        expired.add(state.id());
      }
    }
    expired.forEach(this::remove);
    return expired;
  }

  /**
   * Returns the peers to dial now and starts their back-off. Data centres with the fewest
   * connections come first.
   *
   * <p>A peer that disconnected and has not been advertised since is dialed even if no connection
   * is needed, because the network may have split into parts that each meet the target.
   *
   * @param minConnections the minimum number of connections to a data centre, regardless of {@code
   *     wanted}
   */
  List<PeerId> selectDials(
      int wanted,
      Map<String, Integer> connections,
      ToIntFunction<String> minConnections,
      DialBudgets budgets,
      long nowMs,
      RandomGenerator random) {
    var candidates = new ArrayList<State>();
    for (var state : states.values()) {
      if (!state.connected && nowMs - state.nextDialMs >= 0) {
        candidates.add(state);
      }
    }
    Collections.shuffle(candidates, random);
    candidates.sort(
        Comparator.comparingInt(state -> connections.getOrDefault(state.dataCentre(), 0)));
    var chosen = new ArrayList<PeerId>();
    for (var state : candidates) {
      boolean isBelowMinimum =
          connections.getOrDefault(state.dataCentre(), 0)
              < minConnections.applyAsInt(state.dataCentre());
      boolean isWanted =
          chosen.size() < wanted
              || ((state.missing || isBelowMinimum)
                  && chosen.size() < PeerExchangeConfig.DIALS_PER_TICK);
      if (isWanted && state.tryDial(budgets, nowMs)) {
        chosen.add(state.id());
        connections.merge(state.dataCentre(), 1, Integer::sum);
        state.nextDialMs = nowMs + PeerExchangeConfig.BACKOFF.delayMs(state.failures);
        state.failures++;
      }
    }
    return chosen;
  }

  private void touch(State state, long nowMs) {
    state.lastSeenMs = nowMs;
    states.remove(state.id());
    states.put(state.id(), state);
  }

  /**
   * Returns the peer to evict, or null if all are connected. It is the oldest never-connected peer
   * of the source that advertised the most of them, so a flooding source evicts only its own
   * entries. If there is none, it is the oldest disconnected peer.
   */
  private @Nullable State selectVictim() {
    var bySource = new LinkedHashMap<PeerId, Integer>();
    for (var state : states.values()) {
      if (!state.everConnected) {
        bySource.merge(state.source, 1, Integer::sum);
      }
    }
    State victim = null;
    for (var state : states.values()) {
      if (!state.connected
          && (victim == null
              || state.evictionPriority(bySource) > victim.evictionPriority(bySource))) {
        victim = state;
      }
    }
    return victim;
  }

  private void remove(PeerId id) {
    var state = states.remove(id);
    if (state != null) {
      byMetadata.remove(state.peer.entry().metadata());
    }
  }

  private static final class State {
    KnownPeer peer;

    /**
     * The remote peer that first advertised this peer. Dials are charged to its budget. It never
     * changes, so that advertising an entry again cannot move it to another budget.
     */
    final PeerId source;

    boolean connected;
    boolean everConnected;

    /** Whether the peer has sent this entry itself and is still connected. */
    boolean firstHand;

    /** Whether the peer disconnected and has not been advertised since. */
    boolean missing;

    long lastSeenMs;
    long nextDialMs;
    int failures;

    State(KnownPeer peer, PeerId source, boolean connected, long nowMs) {
      this.peer = peer;
      this.source = source;
      this.connected = connected;
      this.everConnected = connected;
      this.lastSeenMs = nowMs;
      this.nextDialMs = nowMs;
    }

    PeerId id() {
      return peer.metadata().peerId();
    }

    String dataCentre() {
      return peer.metadata().dataCentre();
    }

    /**
     * Returns the number of never-connected peers that this peer's source has advertised, or 0 if
     * this peer was ever connected.
     */
    int evictionPriority(Map<PeerId, Integer> bySource) {
      return everConnected ? 0 : bySource.getOrDefault(source, 0);
    }

    boolean tryDial(DialBudgets budgets, long nowMs) {
      int addresses = peer.record().addresses().size();
      return everConnected
          ? budgets.tryRedial(addresses, nowMs)
          : budgets.tryDial(source, addresses, nowMs);
    }
  }
}
