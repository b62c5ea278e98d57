package io.kaiku.discovery.standby.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The live servers of one role. Only a connection proves that a server is alive; the roster
 * separates the standbys from the dedicated servers.
 */
final class RoleWatch {
  /** The number of dedicated servers that a standby redials when too few are left. */
  private static final int MAX_REMEMBERED = 8;

  /** The rate limit on hand-overs, each of which makes every peer publish its records again. */
  static final int HAND_OVER_BURST = 8;

  private static final double HAND_OVERS_PER_SECOND = 1.0 / 60;

  /** A reason to hand data over to a server, which applies once. */
  private record Occasion(PeerId standby, RoleState state, boolean hasDedicated) {}

  final StandbyRole role;
  private final PeerId self;
  private final StandbyRoster roster;
  private final Set<PeerId> neighbours;

  /** The connected peers that announce the role's protocol, or that are configured as seeds. */
  private final Set<PeerId> servers = new LinkedHashSet<>();

  private final LinkedHashSet<PeerId> remembered = new LinkedHashSet<>();
  private final TokenBucket handOvers = new TokenBucket(HAND_OVER_BURST, HAND_OVERS_PER_SECOND, 0);
  private Set<Occasion> occasions = new LinkedHashSet<>();

  RoleWatch(StandbyRole role, PeerId self, StandbyRoster roster, Set<PeerId> neighbours) {
    this.role = role;
    this.self = self;
    this.roster = roster;
    this.neighbours = neighbours;
  }

  void setServer(PeerId peer, boolean isServer) {
    if (isServer) {
      servers.add(peer);
    } else {
      servers.remove(peer);
    }
  }

  boolean isServer(PeerId peer) {
    return servers.contains(peer);
  }

  /** Returns some of the dedicated servers. A configured seed is one, even if it is a standby. */
  List<PeerId> dedicated() {
    return servers.stream()
        .filter(peer -> role == StandbyRole.SEED || !roster.contains(peer, role))
        .limit(MAX_REMEMBERED)
        .toList();
  }

  /** Adds the current dedicated servers to the remembered ones, and returns those. */
  List<PeerId> rememberDedicated() {
    dedicated().forEach(remembered::addLast);
    while (remembered.size() > MAX_REMEMBERED) {
      remembered.removeFirst();
    }
    return List.copyOf(remembered.reversed());
  }

  /** Returns the adverts of other standbys in a state, the preferred one first. */
  List<StandbyRoster.Entry> others(RoleState state) {
    return roster.inState(role, state).stream()
        .filter(entry -> !entry.peer().equals(self))
        .toList();
  }

  /**
   * Counts the servers and the rivals of the local standby.
   *
   * @param recentMs a standby that has taken over since then is expected to connect shortly
   */
  Election.View view(boolean isReachable, boolean mayTakeOver, long recentMs) {
    List<StandbyRoster.Entry> claimed = others(RoleState.SERVING);
    List<StandbyRoster.Entry> serving =
        claimed.stream().filter(entry -> serves(entry.peer())).toList();
    List<StandbyRoster.Entry> candidates = others(RoleState.CANDIDATE);
    int expected =
        (int)
            claimed.stream()
                .filter(entry -> !serves(entry.peer()) && entry.issuedMs() > recentMs)
                .count();
    return new Election.View(
        isReachable,
        mayTakeOver,
        dedicated().size(),
        serving.size(),
        countBetter(serving),
        expected + candidates.size(),
        expected + countBetter(candidates));
  }

  /**
   * Returns the servers that may lack the local peer's data since the previous call: a standby that
   * has taken over, which may be the local peer, or a dedicated server that replaces one. A server
   * beyond the rate limit is returned by a later call.
   */
  List<PeerId> newServers(long nowMs) {
    List<PeerId> dedicated = dedicated();
    Set<Occasion> current = new LinkedHashSet<>();
    Set<PeerId> found = new LinkedHashSet<>();
    for (StandbyRoster.Entry entry :
        Stream.of(RoleState.SERVING, RoleState.DRAINING)
            .flatMap(state -> roster.inState(role, state).stream())
            .toList()) {
      PeerId standby = entry.peer();
      var occasion = new Occasion(standby, entry.advert().state(), !dedicated.isEmpty());
      boolean isUsable =
          occasion.state == RoleState.SERVING && (standby.equals(self) || serves(standby));
      if (!occasion.hasDedicated && !isUsable) {
        continue;
      }
      PeerId server = occasion.hasDedicated ? dedicated.getFirst() : standby;
      if (occasions.contains(occasion)) {
        current.add(occasion);
      } else if (found.contains(server) || handOvers.take(nowMs)) {
        current.add(occasion);
        found.add(server);
      }
    }
    occasions = current;
    return List.copyOf(found);
  }

  /** Returns whether a standby is connected and serves. Every member can serve as a seed. */
  private boolean serves(PeerId standby) {
    return (role == StandbyRole.SEED ? neighbours : servers).contains(standby);
  }

  private int countBetter(List<StandbyRoster.Entry> entries) {
    return (int) entries.stream().filter(entry -> entry.peer().compareTo(self) < 0).count();
  }
}
