package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.reach.Port;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * The AutoNAT client: has several servers dial each local address, and repeats the tests
 * periodically (libp2p specs: autonat/autonat-v2.md).
 *
 * <p>The reachability of an address is a Beta posterior over the latest vote of each server host.
 * The weight of a vote decays with its age, and is a fifth if a newer vote came from the same
 * network.
 */
public final class AutonatClient
    implements Machine<
        AutonatClient.SetAddresses,
        AutonatMessage,
        AutonatClient.Tick,
        AutonatClient.ReachabilityChanged> {
  /** The number of server hosts that test an address, if that many are connected. */
  private static final int TARGET_VOTES = 3;

  /** The number of concurrent requests that servers accept from one peer. */
  private static final int MAX_REQUESTS_PER_SERVER = 2;

  private static final int MAX_ADDRESSES = 16;
  private static final long TICK_MS = 10_000;

  /** The delay after a rejected or failed request. Servers limit requests per minute. */
  private static final long BACKOFF_MS = 30_000;

  /** The age at which a vote is replaced by a new test, with the same server or another. */
  private static final long RETEST_MS = 600_000;

  private static final double HALF_LIFE_MS = 3_600_000;

  /**
   * Replaces the local addresses. Private addresses are tested only if {@code allowPrivate} is set.
   */
  public record SetAddresses(List<Multiaddr> addresses) {}

  /** The periodic timer that starts the tests that are due. */
  public record Tick() {}

  /**
   * The reachability of an address has been determined for the first time, or has changed.
   *
   * @param results the reachability of every address for which it has been determined
   */
  public record ReachabilityChanged(
      Multiaddr address, Odds odds, Map<Multiaddr, Boolean> results) {}

  private record Vote(boolean reachable, long timeMs) {}

  private record PendingTest(Multiaddr address, PeerId server, InetAddress host) {}

  private static final class Server {
    final InetAddress host;

    /** The addresses that the server has refused to dial, for example because it lacks QUIC. */
    final Set<Multiaddr> refused = new LinkedHashSet<>();

    long availableAtMs;

    Server(InetAddress host, long nowMs) {
      this.host = host;
      this.availableAtMs = nowMs;
    }
  }

  private final boolean allowPrivate;
  private final RandomGenerator random;

  /** The latest vote of each server host on each address, newest last. */
  private final Map<Multiaddr, LinkedHashMap<InetAddress, Vote>> votesByAddress = new TreeMap<>();

  private final Map<PeerId, Server> servers = new LinkedHashMap<>();
  private final Map<Long, PendingTest> pending = new LinkedHashMap<>();
  private final Map<Multiaddr, Boolean> results = new TreeMap<>();
  private long lastRequestId;
  private boolean isTickScheduled;

  /** Creates a client that tests private addresses only if {@code allowPrivate}. */
  public AutonatClient(boolean allowPrivate, RandomGenerator random) {
    this.allowPrivate = allowPrivate;
    this.random = random;
  }

  @Override
  public void handle(
      In<SetAddresses, AutonatMessage, Tick> in,
      long nowMs,
      Outbox<AutonatMessage, Tick, ReachabilityChanged> out) {
    switch (in) {
      case In.Do<SetAddresses, AutonatMessage, Tick>(SetAddresses(var addresses)) ->
          setAddresses(addresses);
      case In.PeerUp<SetAddresses, AutonatMessage, Tick>(PeerId peer, var link) ->
          link.address().ip().ifPresent(host -> servers.put(peer, new Server(host, nowMs)));
      case In.PeerDown<SetAddresses, AutonatMessage, Tick>(PeerId peer) -> servers.remove(peer);
      case In.Fired<SetAddresses, AutonatMessage, Tick> tick -> isTickScheduled = false;
      case In.Answered<SetAddresses, AutonatMessage, Tick>(long requestId, var message) -> {
        Outcome outcome =
            message instanceof Response response ? response.outcome() : Outcome.INTERNAL_ERROR;
        onOutcome(requestId, outcome, nowMs, out);
      }
      case In.Failed<SetAddresses, AutonatMessage, Tick>(long requestId, var reason) ->
          onOutcome(requestId, Outcome.INTERNAL_ERROR, nowMs, out);
      default -> throw in.unexpected();
    }
    votesByAddress.forEach((address, votes) -> startTests(address, votes, nowMs, out));
    if (!isTickScheduled && !votesByAddress.isEmpty()) {
      isTickScheduled = true;
      out.after(TICK_MS, new Tick());
    }
  }

  private void setAddresses(List<Multiaddr> addresses) {
    List<Multiaddr> tested =
        addresses.stream()
            .filter(address -> Port.isOutside(address, allowPrivate))
            // Most servers cannot dial these, and would report them as unreachable.
            .filter(address -> !BrowserAddresses.contains(address))
            .limit(MAX_ADDRESSES)
            .toList();
    votesByAddress.keySet().retainAll(tested);
    results.keySet().retainAll(tested);
    servers.values().forEach(server -> server.refused.retainAll(tested));
    tested.forEach(address -> votesByAddress.putIfAbsent(address, new LinkedHashMap<>()));
  }

  /** Sends requests to random servers until enough hosts have a recent or a pending vote. */
  private void startTests(
      Multiaddr address,
      Map<InetAddress, Vote> votes,
      long nowMs,
      Outbox<AutonatMessage, Tick, ReachabilityChanged> out) {
    Set<InetAddress> hosts = new LinkedHashSet<>();
    votes.entrySet().stream()
        .filter(vote -> nowMs - vote.getValue().timeMs < RETEST_MS)
        .forEach(vote -> hosts.add(vote.getKey()));
    pendingTests(address).forEach(test -> hosts.add(test.host));
    if (hosts.size() >= TARGET_VOTES) {
      return;
    }
    var shuffled = new ArrayList<>(servers.entrySet());
    Collections.shuffle(shuffled, random);
    for (var entry : shuffled) {
      Server server = entry.getValue();
      if (hosts.size() < TARGET_VOTES
          && isAvailable(entry.getKey(), server, nowMs)
          && canTest(server, address)
          && hosts.add(server.host)) {
        pending.put(++lastRequestId, new PendingTest(address, entry.getKey(), server.host));
        out.ask(entry.getKey(), lastRequestId, new Request(List.of(address), random.nextLong()));
      }
    }
  }

  private boolean isAvailable(PeerId peer, Server server, long nowMs) {
    return nowMs - server.availableAtMs >= 0
        && pending.values().stream().filter(test -> test.server.equals(peer)).count()
            < MAX_REQUESTS_PER_SERVER;
  }

  /** Requires a public server for a public address, because a local one does not cross the NAT. */
  private static boolean canTest(Server server, Multiaddr address) {
    boolean isPublic = Multiaddr.of(server.host, Protocol.TCP, 1).scope() == AddressScope.PUBLIC;
    return !server.refused.contains(address)
        && (isPublic || address.scope() != AddressScope.PUBLIC);
  }

  private void onOutcome(
      long requestId,
      Outcome outcome,
      long nowMs,
      Outbox<AutonatMessage, Tick, ReachabilityChanged> out) {
    PendingTest test = Objects.requireNonNull(pending.remove(requestId));
    Server server = servers.getOrDefault(test.server, new Server(test.host, nowMs));
    LinkedHashMap<InetAddress, Vote> votes = votesByAddress.get(test.address);
    if (votes == null) {
      return;
    }
    switch (outcome) {
      case OK, DIAL_ERROR -> votes.putLast(test.host, new Vote(outcome == Outcome.OK, nowMs));
      case DIAL_REFUSED -> server.refused.add(test.address);
      case REQUEST_REJECTED, DIAL_BACK_ERROR, INTERNAL_ERROR ->
          server.availableAtMs = nowMs + BACKOFF_MS;
    }
    if (votes.size() > TARGET_VOTES) {
      votes.pollFirstEntry();
    }
    // A server proves a success by delivering our nonce, whereas a lying server can report a
    // failure
    // immediately. A tie therefore counts as reachable, and an address is reported as unreachable
    // only after its pending tests have ended.
    Odds odds = odds(votes, nowMs);
    boolean reachable = odds.mean() > 0.45;
    boolean settled =
        !votes.isEmpty() && (reachable || pendingTests(test.address).findAny().isEmpty());
    if (settled && !Objects.equals(results.put(test.address, reachable), reachable)) {
      out.emit(new ReachabilityChanged(test.address, odds, new TreeMap<>(results)));
    }
  }

  private static Odds odds(SequencedMap<InetAddress, Vote> votes, long nowMs) {
    Set<IpPrefix> networks = new LinkedHashSet<>();
    double successes = 0;
    double failures = 0;
    for (var entry : votes.reversed().entrySet()) {
      Vote vote = entry.getValue();
      double weight = networks.add(IpPrefix.siteOf(entry.getKey())) ? 1 : 0.2;
      weight *= StrictMath.pow(0.5, (nowMs - vote.timeMs) / HALF_LIFE_MS);
      successes += vote.reachable ? weight : 0;
      failures += vote.reachable ? 0 : weight;
    }
    return new Odds(0.5 + successes, 0.5 + failures, successes, failures, 0);
  }

  private Stream<PendingTest> pendingTests(Multiaddr address) {
    return pending.values().stream().filter(test -> test.address.equals(address));
  }
}
