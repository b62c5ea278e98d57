package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.AddressScope;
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
 * Finds out at which of our addresses others reach us: has several hosts dial each, and again later
 * (libp2p specs: autonat/autonat-v2.md).
 *
 * <p>The belief in an address is a Beta posterior over the last word of each host. A word fades
 * with its age, and counts a fifth if a newer one came from the same network.
 */
public final class AutonatClient
    implements Machine<
        AutonatClient.Own, AutonatMessage, AutonatClient.Look, AutonatClient.Reached> {
  /** Hosts that are asked about an address, if there are so many. */
  private static final int ENOUGH = 3;

  /** Questions that servers take of one peer at a time. */
  private static final int AT_ONCE = 2;

  private static final int MAX_ADDRESSES = 16;
  private static final long LOOK_MS = 10_000;

  /** After a server was busy; it counts by the minute. */
  private static final long BUSY_MS = 30_000;

  /** After this a word is old, and the host is asked again or another in its place. */
  private static final long AGAIN_MS = 600_000;

  private static final double HALF_LIFE_MS = 3_600_000;

  /** These are our addresses that others may reach. */
  public record Own(List<Multiaddr> addresses) {}

  /** It is time to look whether anything is to be asked. */
  public record Look() {}

  /** The verdict on an address is new, or another. */
  public record Reached(Multiaddr address, Odds odds, Map<Multiaddr, Boolean> addresses) {}

  private record Word(boolean reached, long atMs) {}

  private record Asked(Multiaddr address, PeerId peer, InetAddress host) {}

  private static final class Server {
    final InetAddress host;

    /** Addresses that it does not dial, such as those of QUIC. */
    final Set<Multiaddr> refused = new LinkedHashSet<>();

    long freeAtMs;

    Server(InetAddress host, long nowMs) {
      this.host = host;
      this.freeAtMs = nowMs;
    }
  }

  private final RandomGenerator random;

  /** What hosts have said of each address, the newest last. */
  private final Map<Multiaddr, LinkedHashMap<InetAddress, Word>> words = new TreeMap<>();

  private final Map<PeerId, Server> servers = new LinkedHashMap<>();
  private final Map<Long, Asked> asked = new LinkedHashMap<>();
  private final Map<Multiaddr, Boolean> verdicts = new TreeMap<>();
  private long exchanges;
  private boolean looking;

  /** Nothing is known yet. */
  public AutonatClient(RandomGenerator random) {
    this.random = random;
  }

  @Override
  public void handle(
      In<Own, AutonatMessage, Look> in, long nowMs, Outbox<AutonatMessage, Look, Reached> out) {
    switch (in) {
      case In.Do<Own, AutonatMessage, Look>(Own(var addresses)) -> {
        List<Multiaddr> tested = addresses.stream().limit(MAX_ADDRESSES).toList();
        words.keySet().retainAll(tested);
        verdicts.keySet().retainAll(tested);
        servers.values().forEach(server -> server.refused.retainAll(tested));
        tested.forEach(each -> words.putIfAbsent(each, new LinkedHashMap<>()));
      }
      case In.PeerUp<Own, AutonatMessage, Look>(PeerId peer, var link) ->
          link.address().ip().ifPresent(host -> servers.put(peer, new Server(host, nowMs)));
      case In.PeerDown<Own, AutonatMessage, Look>(PeerId peer) -> servers.remove(peer);
      case In.Fired<Own, AutonatMessage, Look> due -> looking = false;
      case In.Answered<Own, AutonatMessage, Look>(long exchange, var answer) ->
          answered(
              exchange,
              answer instanceof Response said ? said.outcome() : Outcome.FAILED,
              nowMs,
              out);
      case In.Failed<Own, AutonatMessage, Look>(long exchange, var why) ->
          answered(exchange, Outcome.FAILED, nowMs, out);
      default -> throw in.unexpected();
    }
    words.forEach((address, said) -> ask(address, said, nowMs, out));
    if (!looking && !words.isEmpty()) {
      looking = true;
      out.after(LOOK_MS, new Look());
    }
  }

  private void ask(
      Multiaddr address,
      Map<InetAddress, Word> said,
      long nowMs,
      Outbox<AutonatMessage, Look, Reached> out) {
    Set<InetAddress> hosts = new LinkedHashSet<>();
    said.entrySet().stream()
        .filter(word -> nowMs - word.getValue().atMs < AGAIN_MS)
        .forEach(word -> hosts.add(word.getKey()));
    underWay(address).forEach(question -> hosts.add(question.host));
    if (hosts.size() >= ENOUGH) {
      return;
    }
    var shuffled = new ArrayList<>(servers.entrySet());
    Collections.shuffle(shuffled, random);
    for (var each : shuffled) {
      Server server = each.getValue();
      if (hosts.size() < ENOUGH
          && isFree(each.getKey(), server, nowMs)
          && canTest(server, address)
          && hosts.add(server.host)) {
        asked.put(++exchanges, new Asked(address, each.getKey(), server.host));
        out.ask(each.getKey(), exchanges, new Request(List.of(address), random.nextLong()));
      }
    }
  }

  private boolean isFree(PeerId peer, Server server, long nowMs) {
    return nowMs - server.freeAtMs >= 0
        && asked.values().stream().filter(question -> question.peer.equals(peer)).count() < AT_ONCE;
  }

  /** A neighbour in our own network says nothing about the way from outside. */
  private static boolean canTest(Server server, Multiaddr address) {
    boolean outside = Multiaddr.of(server.host, Protocol.TCP, 1).scope() == AddressScope.PUBLIC;
    return !server.refused.contains(address) && (outside || address.scope() != AddressScope.PUBLIC);
  }

  private void answered(
      long exchange, Outcome outcome, long nowMs, Outbox<AutonatMessage, Look, Reached> out) {
    Asked question = Objects.requireNonNull(asked.remove(exchange));
    Server server = servers.getOrDefault(question.peer, new Server(question.host, nowMs));
    LinkedHashMap<InetAddress, Word> said = words.get(question.address);
    if (said == null) {
      return;
    }
    switch (outcome) {
      case REACHED, NOT_REACHED ->
          said.putLast(question.host, new Word(outcome == Outcome.REACHED, nowMs));
      case REFUSED -> server.refused.add(question.address);
      case REJECTED, NOT_TAKEN, FAILED -> server.freeAtMs = nowMs + BUSY_MS;
    }
    if (said.size() > ENOUGH) {
      said.pollFirstEntry();
    }
    // A liar is quick to say no, and a yes comes with our nonce.
    Odds odds = odds(said, nowMs);
    boolean reached = odds.mean() > 0.45;
    boolean settled =
        !said.isEmpty() && (reached || underWay(question.address).findAny().isEmpty());
    if (settled && !Objects.equals(verdicts.put(question.address, reached), reached)) {
      out.emit(new Reached(question.address, odds, new TreeMap<>(verdicts)));
    }
  }

  private static Odds odds(SequencedMap<InetAddress, Word> said, long nowMs) {
    Set<IpPrefix> networks = new LinkedHashSet<>();
    double yes = 0;
    double no = 0;
    for (var each : said.reversed().entrySet()) {
      Word word = each.getValue();
      double weight = networks.add(IpPrefix.siteOf(each.getKey())) ? 1 : 0.2;
      weight *= StrictMath.pow(0.5, (nowMs - word.atMs) / HALF_LIFE_MS);
      yes += word.reached ? weight : 0;
      no += word.reached ? 0 : weight;
    }
    return new Odds(0.5 + yes, 0.5 + no, yes, no, 0);
  }

  private Stream<Asked> underWay(Multiaddr address) {
    return asked.values().stream().filter(question -> question.address.equals(address));
  }
}
