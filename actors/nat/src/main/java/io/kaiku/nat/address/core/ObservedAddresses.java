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
 * Counts as which public addresses other peers see our listeners, and believes what several groups
 * of observers agree on (libp2p specs: identify, "observedAddr"; go-libp2p's observed address
 * manager).
 *
 * <p>An observer is an IPv4 address or an IPv6 /56. Each connection has one vote, which it may
 * change; claims that nobody could use are refused whoever makes them. Confined to one thread.
 */
public final class ObservedAddresses {
  /** Addresses that one of our listeners may have; those with most observers count. */
  private static final int MAX_PER_LISTENER = 3;

  /** Connections of one group of observers that are listened to, and of all. */
  private static final int MAX_PER_OBSERVER = 8;

  private static final int MAX_OBSERVATIONS = 1_024;

  /** Groups that a diagnosis is made of. */
  private static final int MAX_SIGHTINGS = 16;

  /**
   * How long a vote outlives its connection: a short cut does not change our addresses, and a new
   * address of ours takes the place of the old one within that time.
   */
  private static final long RETENTION_MS = 35_000;

  private static final int IP4_GROUP = 32;
  private static final int IP6_GROUP = 56;
  private static final IpPrefix NAT64 =
      IpPrefix.of(Multiaddr.of("/ip6/64:ff9b::").ip().orElseThrow(), 96);

  /** What became of a claim; the names fit counters. */
  public enum Verdict {
    /** It counts. */
    COUNTED,
    /** The same connection said the same before. */
    REPEATED,
    /** It came over a relay, whose address it would be. */
    RELAYED,
    /** Our end of the connection is none of our listeners, so nobody else could use the address. */
    NOT_A_LISTENER,
    /** It is not an address that everybody could reach: private, loopback, multicast, port 0. */
    NOT_PUBLIC,
    /** It is of another family or transport than our end of the connection. */
    OTHER_KIND,
    /** This observer, or all of them, have said enough. */
    TOO_MANY
  }

  private final int minObservers;
  private final boolean withPrivate;
  private final Map<Long, Vote> votes = new LinkedHashMap<>();
  private final Map<IpPrefix, Integer> votesByGroup = new LinkedHashMap<>();
  private final Map<Multiaddr, Endpoint> listeners = new LinkedHashMap<>();

  /**
   * Nobody has seen us yet.
   *
   * @param minObservers groups of observers that must agree before an address counts
   * @param withPrivate whether private addresses count, too
   */
  public ObservedAddresses(int minObservers, boolean withPrivate) {
    this.withPrivate = withPrivate;
    this.minObservers = minObservers;
  }

  /** Says where we listen now; unspecified addresses stand for every interface. */
  public void listeners(List<Multiaddr> addresses) {
    listeners.clear();
    addresses.forEach(each -> Endpoint.of(each).ifPresent(bound -> listeners.put(each, bound)));
  }

  /**
   * Takes a claim of a peer over a connection of its own (identify, {@code observedAddr}).
   *
   * @param connection unique among the connections of the process
   * @param observer the address of the other end
   * @param local our end
   * @param claimed what the other end sees us as
   */
  public Verdict observe(
      long connection, Multiaddr observer, Multiaddr local, Multiaddr claimed, long nowMs) {
    if (observer.has(Protocol.P2P_CIRCUIT) || claimed.has(Protocol.P2P_CIRCUIT)) {
      return Verdict.RELAYED;
    }
    Optional<Endpoint> end = Endpoint.of(local).filter(this::isListener);
    if (end.isEmpty()) {
      return Verdict.NOT_A_LISTENER;
    }
    Optional<Endpoint> seen = Endpoint.of(claimed);
    if (seen.isPresent() && !seen.get().isOutside(withPrivate)) {
      return Verdict.NOT_PUBLIC;
    }
    Optional<InetAddress> ip = observer.ip();
    if (seen.filter(end.get()::isLike).isEmpty() || ip.isEmpty()) {
      return Verdict.OTHER_KIND;
    }
    return count(connection, new Vote(groupOf(ip.get()), end.get(), seen.get(), true, 0), nowMs);
  }

  /** A connection is gone: its vote holds a little longer. */
  public void closed(long connection, long nowMs) {
    votes.computeIfPresent(connection, (id, vote) -> vote.until(nowMs + RETENTION_MS));
  }

  /**
   * The addresses that enough observers agree on, for every listener those with most of them first.
   */
  public List<Multiaddr> advertised(long nowMs) {
    expire(nowMs);
    Set<Multiaddr> advertised = new LinkedHashSet<>();
    listeners.forEach(
        (listener, bound) ->
            agreedOn(bound).forEach(agreed -> advertised.add(agreed.with(listener))));
    return List.copyOf(advertised);
  }

  /** What each group of observers has said last of a listener, the newest last. */
  Map<IpPrefix, Multiaddr> sightings(Multiaddr listener) {
    Endpoint bound = listeners.get(listener);
    Map<IpPrefix, Multiaddr> seen = new LinkedHashMap<>();
    for (Vote vote : votes.values()) {
      boolean room = seen.size() < MAX_SIGHTINGS || seen.containsKey(vote.group);
      if (room && bound != null && vote.local.isAt(bound)) {
        seen.remove(vote.group);
        seen.put(vote.group, vote.claimed.with(listener));
      }
    }
    return seen;
  }

  /** The groups that see a listener over a connection that is still open. */
  Set<IpPrefix> watching(Multiaddr listener) {
    Endpoint bound = listeners.get(listener);
    return votes.values().stream()
        .filter(vote -> vote.open && bound != null && vote.local.isAt(bound))
        .map(Vote::group)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** The open connections that see us elsewhere than where we are, the oldest vote first. */
  List<Long> behindNat() {
    return votes.entrySet().stream()
        .filter(
            each -> each.getValue().open && !each.getValue().claimed.equals(each.getValue().local))
        .map(Map.Entry::getKey)
        .toList();
  }

  /** How many connections have a vote. */
  public int size() {
    return votes.size();
  }

  private Verdict count(long connection, Vote vote, long nowMs) {
    Vote before = votes.get(connection);
    if (before != null && before.claimed.equals(vote.claimed)) {
      votes.remove(connection); // so that it is the newest
      votes.put(connection, vote);
      return Verdict.REPEATED;
    }
    if (before != null) {
      forget(before);
      votes.remove(connection);
    }
    if (votes.size() >= MAX_OBSERVATIONS) {
      expire(nowMs);
    }
    boolean full =
        votes.size() >= MAX_OBSERVATIONS
            || votesByGroup.getOrDefault(vote.group, 0) >= MAX_PER_OBSERVER;
    if (full) {
      return Verdict.TOO_MANY;
    }
    votes.put(connection, vote);
    votesByGroup.merge(vote.group, 1, Integer::sum);
    return Verdict.COUNTED;
  }

  private List<Endpoint> agreedOn(Endpoint listener) {
    Map<Endpoint, Set<IpPrefix>> groups = new LinkedHashMap<>();
    for (Vote vote : votes.values()) {
      if (vote.local.isAt(listener)) {
        groups.computeIfAbsent(vote.claimed, none -> new LinkedHashSet<>()).add(vote.group);
      }
    }
    List<Map.Entry<Endpoint, Set<IpPrefix>>> agreed = new ArrayList<>(groups.entrySet());
    agreed.removeIf(entry -> entry.getValue().size() < minObservers);
    agreed.sort(
        Comparator.<Map.Entry<Endpoint, Set<IpPrefix>>>comparingInt(e -> -e.getValue().size())
            .thenComparing(entry -> entry.getKey().address()));
    return agreed.stream().limit(MAX_PER_LISTENER).map(Map.Entry::getKey).toList();
  }

  private void expire(long nowMs) {
    votes
        .values()
        .removeIf(
            vote -> {
              boolean expired = vote.isExpired(nowMs);
              if (expired) {
                forget(vote);
              }
              return expired;
            });
  }

  private void forget(Vote vote) {
    votesByGroup.computeIfPresent(vote.group, (group, n) -> n == 1 ? null : n - 1);
  }

  private boolean isListener(Endpoint local) {
    return listeners.values().stream().anyMatch(local::isAt);
  }

  static IpPrefix groupOf(InetAddress ip) {
    return IpPrefix.of(ip, ip instanceof Inet4Address ? IP4_GROUP : IP6_GROUP);
  }

  private record Vote(
      IpPrefix group, Endpoint local, Endpoint claimed, boolean open, long untilMs) {
    Vote until(long timeMs) {
      return new Vote(group, local, claimed, false, timeMs);
    }

    boolean isExpired(long nowMs) {
      return !open && nowMs - untilMs >= 0;
    }
  }

  /** The first two steps of an address, IP and TCP or UDP, apart from what runs over them. */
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

    boolean isLike(Endpoint other) {
      return ip.protocol() == other.ip.protocol()
          && transport.protocol() == other.transport.protocol();
    }

    boolean isOutside(boolean withPrivate) {
      return Port.isOutside(address(), withPrivate)
          && transport.port() != 0
          && !NAT64.contains(ip.ip());
    }

    Multiaddr address() {
      return Multiaddr.of(List.of(ip, transport));
    }

    /** This endpoint with what a listener runs over its own. */
    Multiaddr with(Multiaddr listener) {
      List<Component> parts = listener.components();
      return address().encapsulate(Multiaddr.of(parts.subList(2, parts.size())));
    }

    /** Whether a connection that ends here may have come to this listener. */
    boolean isAt(Endpoint listener) {
      return isLike(listener)
          && transport.equals(listener.transport)
          && (ip.equals(listener.ip) || listener.ip.ip().isAnyLocalAddress());
    }
  }
}
