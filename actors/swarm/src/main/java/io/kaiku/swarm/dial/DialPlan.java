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

/**
 * Ranks a peer's addresses: decides the order in which they are dialed, and the delay before each.
 */
public final class DialPlan {
  private static final long RELAY_DELAY_MS = 500;

  /** Transport classes in dial order, with go-libp2p's delays. */
  private enum Kind {
    /** QUIC, which needs only one round trip for a secure connection. */
    QUIC(250, 30),
    /** TCP, WebSocket, and the in-memory transport. */
    STREAM(250, 30),
    /** WebTransport, WebRTC and anything else; dialed only if nothing better has responded. */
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

  /** An address, and the delay in milliseconds from the start of the dial until it is tried. */
  public record Step(Multiaddr address, long delayMs) {}

  /**
   * Ranks addresses to minimise the expected time to connect: by success probability divided by
   * handshake time (Smith's rule), which puts local addresses first. The likelier an address is to
   * succeed, the longer the next one waits. A relayed connection costs relay bandwidth and a hole
   * punch, so it is delayed while a direct success is likely.
   */
  static List<Step> rankByOdds(Map<Multiaddr, Odds> candidates) {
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
    // If all direct addresses are local, relayed addresses get half the delay: local addresses
    // respond sooner, and a peer that uses a relay is usually on another network, where they fail.
    boolean onlyLocal = steps.stream().map(Step::address).allMatch(DialPlan::isLocal);
    long relaysMs = noneInTime >= 0.25 ? 0 : onlyLocal ? RELAY_DELAY_MS / 2 : RELAY_DELAY_MS;
    steps.addAll(
        staggered(
            ranked.stream().filter(at -> at.scope() == AddressScope.RELAYED), odds, relaysMs));
    steps.sort(Comparator.comparingLong(Step::delayMs));
    return steps;
  }

  /**
   * Assigns start times. Each further address without a measured handshake time gets a shorter
   * wait.
   */
  private static List<Step> staggered(
      Stream<Multiaddr> ranked, Function<Multiaddr, Odds> oddsOf, long fromMs) {
    List<Step> steps = new ArrayList<>();
    long atMs = fromMs;
    int[] unmeasured = new int[2];
    for (Multiaddr address : ranked.toList()) {
      steps.add(new Step(address, atMs));
      Odds odds = oddsOf.apply(address);
      double nominalMs = handshakeMs(address);
      double expectedMs =
          odds.successes() > 0.1
              ? Math.clamp(odds.usualMs(), 20, 3 * nominalMs)
              : nominalMs / ++unmeasured[isLocal(address) ? 0 : 1];
      atMs +=
          Math.round(odds.mean() * 1.5 * expectedMs + (1 - odds.mean()) * Math.min(20, expectedMs));
    }
    return steps;
  }

  /** Returns the handshake time to assume for an address that has no measurement. */
  private static double handshakeMs(Multiaddr address) {
    double quicMs = isLocal(address) ? 25 : address.scope() == AddressScope.RELAYED ? 500 : 200;
    return switch (Kind.of(address)) {
      case QUIC -> quicMs;
      case STREAM -> 1.25 * quicMs;
      case OTHER -> 4 * quicMs;
    };
  }

  /** Returns whether an address is a loopback, link-local or private one. */
  static boolean isLocal(Multiaddr address) {
    return nearness(address.scope()) < nearness(AddressScope.PUBLIC);
  }

  /**
   * Ranks addresses by go-libp2p's fixed rules, with the staggered starts of Happy Eyeballs (RFC
   * 8305). The result is sorted by delay. {@link #rankByOdds} uses this order to break ties.
   *
   * <p>Local, public and relayed addresses are ranked separately. Local and public ones start
   * together; relayed ones start 500 ms later if there is a direct address. Within a group, QUIC
   * precedes TCP and WebSocket, which precede all other transports. For each transport the first
   * IPv6 address starts, then the first IPv4 address, then the rest. Plain TCP precedes WebSocket
   * because it is cheaper, and lower ports come first because they are more likely to be listen
   * ports.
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
