package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Odds;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/** In which order, and how long after one another, the addresses of a peer are tried. */
public final class DialPlan {
  private static final long RELAY_DELAY_MS = 500;

  /** Kinds of transports in the order in which they are tried, with go-libp2p's delays. */
  private enum Kind {
    /** One round trip to a secure connection. */
    QUIC(250, 30),
    /** TCP, and WebSocket over it; memory for tests. */
    STREAM(250, 30),
    /** WebTransport, WebRTC, and what else there is: tried when nothing better answered. */
    OTHER(1_000, 100);

    final long publicDelayMs;
    final long localDelayMs;

    Kind(long publicDelayMs, long localDelayMs) {
      this.publicDelayMs = publicDelayMs;
      this.localDelayMs = localDelayMs;
    }

    static Kind of(Multiaddr address) {
      if (address.has(Protocol.WEBTRANSPORT) || address.has(Protocol.WEBRTC_DIRECT)) {
        return OTHER;
      }
      if (address.has(Protocol.QUIC_V1)) {
        return QUIC;
      }
      return address.has(Protocol.TCP) || address.has(Protocol.MEMORY) ? STREAM : OTHER;
    }
  }

  private DialPlan() {}

  /** An address and when it is tried, in milliseconds from the beginning. */
  public record Step(Multiaddr address, long delayMs) {}

  /**
   * The order of least expected time: by odds over the time that a handshake takes (Smith's rule),
   * which puts local networks first. The likelier an address, the longer the next one waits for it.
   * A circuit costs a relay's bytes and a punch, so it waits while a direct success is likely.
   */
  static List<Step> byOdds(Map<Multiaddr, Odds> candidates) {
    Function<Multiaddr, Odds> odds = candidates::get;
    List<Multiaddr> ranked =
        rank(candidates.keySet()).stream()
            .map(Step::address)
            .sorted(Comparator.comparingDouble(at -> -odds.apply(at).mean() / handshakeMs(at)))
            .toList();
    List<Step> steps = new ArrayList<>();
    steps.addAll(
        staggered(ranked.stream().filter(at -> at.scope() != AddressScope.RELAYED), odds, 0));
    double noneInTime = 1;
    for (Step step : steps) {
      noneInTime *= step.delayMs < RELAY_DELAY_MS ? 1 - odds.apply(step.address).mean() : 1;
    }
    // Local addresses answer sooner, and those of a relayed peer are mostly of another network.
    boolean onlyLocal = steps.stream().map(Step::address).allMatch(DialPlan::isLocal);
    long relaysMs = noneInTime >= 0.25 ? 0 : onlyLocal ? RELAY_DELAY_MS / 2 : RELAY_DELAY_MS;
    steps.addAll(
        staggered(
            ranked.stream().filter(at -> at.scope() == AddressScope.RELAYED), odds, relaysMs));
    steps.sort(Comparator.comparingLong(Step::delayMs));
    return steps;
  }

  /** The more have stayed silent, the less a guess is waited for. */
  private static List<Step> staggered(
      Stream<Multiaddr> ranked, Function<Multiaddr, Odds> beliefs, long fromMs) {
    List<Step> steps = new ArrayList<>();
    long atMs = fromMs;
    int[] guesses = new int[2];
    for (Multiaddr address : ranked.toList()) {
      steps.add(new Step(address, atMs));
      Odds odds = beliefs.apply(address);
      double nominalMs = handshakeMs(address);
      double takesMs =
          odds.successes() > 0.1
              ? Math.clamp(odds.usualMs(), 20, 3 * nominalMs)
              : nominalMs / ++guesses[isLocal(address) ? 0 : 1];
      atMs += Math.round(odds.mean() * 1.5 * takesMs + (1 - odds.mean()) * Math.min(20, takesMs));
    }
    return steps;
  }

  /** Before one was measured. */
  private static double handshakeMs(Multiaddr address) {
    double quicMs = isLocal(address) ? 25 : address.scope() == AddressScope.RELAYED ? 500 : 200;
    return switch (Kind.of(address)) {
      case QUIC -> quicMs;
      case STREAM -> 1.25 * quicMs;
      case OTHER -> 4 * quicMs;
    };
  }

  /** Whether an address is one of this host, or of a private network. */
  static boolean isLocal(Multiaddr address) {
    return nearness(address.scope()) < nearness(AddressScope.PUBLIC);
  }

  /**
   * The fixed ranking of go-libp2p, with the staggered starts of RFC 8305, sorted by delay. Among
   * equal odds it is ours, too.
   *
   * <p>Local, public and relayed addresses are ranked apart; local and public ones start together,
   * relayed ones 500 ms later if there is a direct one. Within a group QUIC comes before TCP and
   * WebSocket, these before everything else; of each transport the first IPv6 address starts, then
   * the first IPv4 address, then the rest. WebSockets come after plain TCP, which costs less, and
   * lower ports first, since they are rather those of a listener.
   */
  public static List<Step> rank(Collection<Multiaddr> addresses) {
    List<Multiaddr> local = new ArrayList<>();
    List<Multiaddr> global = new ArrayList<>();
    List<Multiaddr> relayed = new ArrayList<>();
    for (Multiaddr address : addresses) {
      switch (address.scope()) {
        case LOOPBACK, LINK_LOCAL, PRIVATE -> local.add(address);
        case PUBLIC, NAME, OVERLAY, RESERVED, MULTICAST, UNSPECIFIED, NONE -> global.add(address);
        case RELAYED -> relayed.add(address);
      }
    }
    List<Step> steps = new ArrayList<>(addresses.size());
    boolean direct = !local.isEmpty() || !global.isEmpty();
    rank(local, 0, true, steps);
    rank(global, 0, false, steps);
    rank(relayed, direct ? RELAY_DELAY_MS : 0, false, steps);
    steps.sort(Comparator.comparingLong(Step::delayMs));
    return steps;
  }

  private static void rank(List<Multiaddr> group, long offsetMs, boolean local, List<Step> steps) {
    long lastMs = offsetMs;
    boolean first = true;
    for (Kind kind : Kind.values()) {
      List<Multiaddr> members =
          group.stream().filter(a -> Kind.of(a) == kind).sorted(ORDER).toList();
      if (!members.isEmpty()) {
        long delayMs = local ? kind.localDelayMs : kind.publicDelayMs;
        long startMs = first ? offsetMs : lastMs + delayMs;
        lastMs = stagger(happyEyeballs(members), startMs, delayMs, steps);
        first = false;
      }
    }
  }

  private static long stagger(
      List<Multiaddr> members, long startMs, long delayMs, List<Step> steps) {
    boolean both = members.size() > 1 && isIp6(members.get(0)) && !isIp6(members.get(1));
    long atMs = startMs;
    for (int i = 0; i < members.size(); i++) {
      atMs = startMs + delayMs * Math.min(i, both ? 2 : 1);
      steps.add(new Step(members.get(i), atMs));
    }
    return atMs;
  }

  private static List<Multiaddr> happyEyeballs(List<Multiaddr> sorted) {
    List<Multiaddr> members = new ArrayList<>(sorted);
    for (int i = 1; i < members.size() && isIp6(members.get(0)); i++) {
      if (!isIp6(members.get(i))) {
        members.add(1, members.remove(i));
        break;
      }
    }
    return members;
  }

  private static boolean isIp6(Multiaddr address) {
    return address.has(Protocol.IP6);
  }

  private static final Comparator<Multiaddr> ORDER =
      Comparator.<Multiaddr>comparingInt(address -> nearness(address.scope()))
          .thenComparingInt(address -> isIp6(address) ? 0 : 1)
          .thenComparing(address -> address.has(Protocol.WS) || address.has(Protocol.WSS))
          .thenComparingInt(DialPlan::port)
          .thenComparing(Comparator.naturalOrder());

  private static int nearness(AddressScope scope) {
    return switch (scope) {
      case LOOPBACK -> 0;
      case LINK_LOCAL -> 1;
      case PRIVATE -> 2;
      case PUBLIC -> 3;
      case NAME, OVERLAY, RELAYED, RESERVED, MULTICAST, UNSPECIFIED, NONE -> 4;
    };
  }

  private static int port(Multiaddr address) {
    return address.port(Protocol.TCP).orElse(address.port(Protocol.UDP).orElse(0));
  }
}
