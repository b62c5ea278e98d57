package io.kaiku.nat.address.core;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.reach.Port;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Counts the external addresses at which remote peers observe our listeners, and confirms those on
 * which several observer groups agree (libp2p specs: identify, {@code observedAddr}; go-libp2p's
 * observed address manager).
 *
 * <p>An observer group is an IPv4 address or an IPv6 /56. Each connection has one vote, which it
 * may change. An address that remote peers could not dial is rejected, however many observers
 * report it. Not thread-safe.
 */
public final class ObservedAddresses {
  /**
   * The maximum number of confirmed addresses per listener. Those with the most observer groups are
   * chosen.
   */
  private static final int MAX_PER_LISTENER = 3;

  private static final int MAX_VOTES_PER_GROUP = 8;
  private static final int MAX_VOTES = 1_024;

  /** The number of observer groups on which the classification of a NAT is based. */
  private static final int MAX_SIGHTINGS = 16;

  /**
   * How long a vote counts after its connection has closed. A brief outage then does not change the
   * advertised addresses, and an outdated address is still dropped within this time.
   */
  private static final long RETENTION_MS = 35_000;

  private static final int IP4_GROUP_BITS = 32;
  private static final int IP6_GROUP_BITS = 56;
  private static final IpPrefix NAT64 =
      IpPrefix.of(Multiaddr.of("/ip6/64:ff9b::").ip().orElseThrow(), 96);

  /** How an observation was handled. The names appear in the counters {@code observed.*}. */
  public enum Result {
    /** The observation was counted as a new or changed vote. */
    COUNTED,
    /** The same connection has reported the same address before. */
    REPEATED,
    /** The observation arrived through a relay, so the reported address would be the relay's. */
    RELAYED,
    /** The local end of the connection is not a listener, so remote peers could not dial it. */
    NOT_A_LISTENER,
    /** The address is not publicly reachable: private, loopback, multicast, NAT64 or port 0. */
    NOT_PUBLIC,
    /** The address has another IP version or transport than the local end of the connection. */
    OTHER_KIND,
    /** The limit of votes, for this observer group or in total, has been reached. */
    TOO_MANY
  }

  private final int minObservers;
  private final boolean allowPrivate;
  private final Map<Long, Vote> votes = new LinkedHashMap<>();
  private final Map<IpPrefix, Integer> votesByGroup = new LinkedHashMap<>();
  private final Map<Multiaddr, Endpoint> listeners = new LinkedHashMap<>();

  /**
   * Creates an instance without observations.
   *
   * @param minObservers the number of observer groups that must agree to confirm an address
   * @param allowPrivate whether private addresses are counted too
   */
  public ObservedAddresses(int minObservers, boolean allowPrivate) {
    this.allowPrivate = allowPrivate;
    this.minObservers = minObservers;
  }

  /** Replaces the listen addresses. An unspecified IP address matches every interface. */
  public void setListeners(List<Multiaddr> addresses) {
    listeners.clear();
    addresses.forEach(
        address -> Endpoint.of(address).ifPresent(bound -> listeners.put(address, bound)));
  }

  /**
   * Records the address that the remote end of a connection has reported.
   *
   * @param connectionId unique within the process
   * @param observer the remote address of the connection
   * @param local the local address of the connection
   * @param reported our address as the remote end observes it
   */
  public Result observe(
      long connectionId, Multiaddr observer, Multiaddr local, Multiaddr reported, long nowMs) {
    if (observer.has(Protocol.P2P_CIRCUIT) || reported.has(Protocol.P2P_CIRCUIT)) {
      return Result.RELAYED;
    }
    Optional<Endpoint> internal = Endpoint.of(local).filter(this::isListener);
    if (internal.isEmpty()) {
      return Result.NOT_A_LISTENER;
    }
    Optional<Endpoint> external = Endpoint.of(reported);
    if (external.isPresent() && !external.get().isDialable(allowPrivate)) {
      return Result.NOT_PUBLIC;
    }
    Optional<InetAddress> ip = observer.ip();
    if (external.filter(internal.get()::hasSameProtocols).isEmpty() || ip.isEmpty()) {
      return Result.OTHER_KIND;
    }
    return count(
        connectionId, new Vote(groupOf(ip.get()), internal.get(), external.get(), true, 0), nowMs);
  }

  /** Starts the retention period of the vote of a closed connection. */
  public void onClosed(long connectionId, long nowMs) {
    votes.computeIfPresent(connectionId, (id, vote) -> vote.expiringAt(nowMs + RETENTION_MS));
  }

  /** Returns the confirmed addresses. Those of one listener are ordered by their votes. */
  public List<Multiaddr> confirmed(long nowMs) {
    expire(nowMs);
    Set<Multiaddr> confirmed = new LinkedHashSet<>();
    listeners.forEach(
        (listener, bound) ->
            confirmedFor(bound)
                .forEach(external -> confirmed.add(external.withSuffixOf(listener))));
    return List.copyOf(confirmed);
  }

  /** Returns the latest address that each group has reported for a listener, newest last. */
  Map<IpPrefix, Multiaddr> sightings(Multiaddr listener) {
    Endpoint bound = listeners.get(listener);
    Map<IpPrefix, Multiaddr> sightings = new LinkedHashMap<>();
    for (Vote vote : votes.values()) {
      boolean fits = sightings.size() < MAX_SIGHTINGS || sightings.containsKey(vote.group);
      if (fits && bound != null && vote.local.belongsTo(bound)) {
        sightings.remove(vote.group);
        sightings.put(vote.group, vote.reported.withSuffixOf(listener));
      }
    }
    return sightings;
  }

  /** Returns the groups that observe a listener over a connection that is still open. */
  Set<IpPrefix> connectedGroups(Multiaddr listener) {
    Endpoint bound = listeners.get(listener);
    return votes.values().stream()
        .filter(vote -> vote.open && bound != null && vote.local.belongsTo(bound))
        .map(Vote::group)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** Returns the ids of the open connections whose address is translated, oldest vote first. */
  List<Long> translatedConnections() {
    return votes.entrySet().stream()
        .filter(
            entry ->
                entry.getValue().open && !entry.getValue().reported.equals(entry.getValue().local))
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Returns the number of votes. */
  public int size() {
    return votes.size();
  }

  private Result count(long connectionId, Vote vote, long nowMs) {
    Vote previous = votes.get(connectionId);
    if (previous != null && previous.reported.equals(vote.reported)) {
      votes.remove(connectionId); // moves the vote to the end of the order
      votes.put(connectionId, vote);
      return Result.REPEATED;
    }
    if (previous != null) {
      releaseGroupSlot(previous);
      votes.remove(connectionId);
    }
    if (votes.size() >= MAX_VOTES) {
      expire(nowMs);
    }
    if (votes.size() >= MAX_VOTES
        || votesByGroup.getOrDefault(vote.group, 0) >= MAX_VOTES_PER_GROUP) {
      return Result.TOO_MANY;
    }
    votes.put(connectionId, vote);
    votesByGroup.merge(vote.group, 1, Integer::sum);
    return Result.COUNTED;
  }

  private List<Endpoint> confirmedFor(Endpoint listener) {
    Map<Endpoint, Set<IpPrefix>> groups = new LinkedHashMap<>();
    for (Vote vote : votes.values()) {
      if (vote.local.belongsTo(listener)) {
        groups.computeIfAbsent(vote.reported, key -> new LinkedHashSet<>()).add(vote.group);
      }
    }
    List<Map.Entry<Endpoint, Set<IpPrefix>>> confirmed = new ArrayList<>(groups.entrySet());
    confirmed.removeIf(entry -> entry.getValue().size() < minObservers);
    confirmed.sort(
        Comparator.<Map.Entry<Endpoint, Set<IpPrefix>>>comparingInt(e -> -e.getValue().size())
            .thenComparing(entry -> entry.getKey().address()));
    return confirmed.stream().limit(MAX_PER_LISTENER).map(Map.Entry::getKey).toList();
  }

  private void expire(long nowMs) {
    votes
        .values()
        .removeIf(
            vote -> {
              boolean expired = vote.isExpired(nowMs);
              if (expired) {
                releaseGroupSlot(vote);
              }
              return expired;
            });
  }

  private void releaseGroupSlot(Vote vote) {
    votesByGroup.computeIfPresent(vote.group, (group, n) -> n == 1 ? null : n - 1);
  }

  private boolean isListener(Endpoint local) {
    return listeners.values().stream().anyMatch(local::belongsTo);
  }

  static IpPrefix groupOf(InetAddress ip) {
    return IpPrefix.of(ip, ip instanceof Inet4Address ? IP4_GROUP_BITS : IP6_GROUP_BITS);
  }

  private record Vote(
      IpPrefix group, Endpoint local, Endpoint reported, boolean open, long expiresAtMs) {
    Vote expiringAt(long timeMs) {
      return new Vote(group, local, reported, false, timeMs);
    }

    boolean isExpired(long nowMs) {
      return !open && nowMs - expiresAtMs >= 0;
    }
  }

  /** The IP address and the TCP or UDP port of a multiaddr (go-libp2p's "thin waist"). */
  private record Endpoint(Component ip, Component transport) {

    static Optional<Endpoint> of(Multiaddr address) {
      List<Component> parts = address.components();
      boolean fits =
          parts.size() >= 2
              && (parts.get(0).protocol() == Protocol.IP4
                  || parts.get(0).protocol() == Protocol.IP6)
              && (parts.get(1).protocol() == Protocol.TCP
                  || parts.get(1).protocol() == Protocol.UDP);
      return fits ? Optional.of(new Endpoint(parts.get(0), parts.get(1))) : Optional.empty();
    }

    boolean hasSameProtocols(Endpoint other) {
      return ip.protocol() == other.ip.protocol()
          && transport.protocol() == other.transport.protocol();
    }

    boolean isDialable(boolean allowPrivate) {
      return Port.isOutside(address(), allowPrivate)
          && transport.port() != 0
          && !NAT64.contains(ip.ip());
    }

    Multiaddr address() {
      return Multiaddr.of(List.of(ip, transport));
    }

    /** Appends the protocols that follow the port in a listen address, such as {@code quic-v1}. */
    Multiaddr withSuffixOf(Multiaddr listener) {
      List<Component> parts = listener.components();
      return address().encapsulate(Multiaddr.of(parts.subList(2, parts.size())));
    }

    /** Returns whether a connection with this local endpoint uses the port of a listener. */
    boolean belongsTo(Endpoint listener) {
      return hasSameProtocols(listener)
          && transport.equals(listener.transport)
          && (ip.equals(listener.ip) || listener.ip.ip().isAnyLocalAddress());
    }
  }
}
