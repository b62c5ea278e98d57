package io.kaiku.reach.dcutr;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.id.PeerId;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The punches of the last five minutes that did not lead to the hosts which they were sent to. A
 * peer can name anybody's address, and identities cost nothing: these bounds are what keeps it from
 * having us scan or flood a third party.
 */
final class Tries {
  static final long WINDOW_MS = 300_000;
  static final int PER_PEER = 3;

  /** Addresses in one /24 or /48, and altogether. */
  private static final int PER_NETWORK = 64;

  private static final int ALTOGETHER = 1_024;

  private static final class Try {
    final PeerId peer;
    final List<InetAddress> hosts;
    long atMs;

    /** That has to follow it; 0 unless it has failed. */
    long silenceMs;

    Try(PeerId peer, List<InetAddress> hosts, long atMs) {
      this.peer = peer;
      this.hosts = hosts;
      this.atMs = atMs;
    }
  }

  private final List<Try> tries = new ArrayList<>();

  /** Begins a try, with those of the paths that the bounds allow. */
  List<Punch.Path> begin(PeerId peer, List<Punch.Path> wanted, long nowMs) {
    if (of(peer, nowMs).size() >= PER_PEER) {
      return List.of();
    }
    Try one = new Try(peer, new ArrayList<>(), nowMs);
    tries.add(one);
    List<Punch.Path> allowed = new ArrayList<>();
    for (Punch.Path path : wanted) {
      InetAddress host = path.to().ip().orElseThrow();
      if (allowed.size() < Punch.MAX_DIALS
          && hosts().count() < ALTOGETHER
          && hosts().filter(IpPrefix.siteOf(host)::contains).count() < PER_NETWORK) {
        one.hosts.add(host);
        allowed.add(path);
      }
    }
    return allowed;
  }

  /** The newest try with a peer has come to nothing. */
  void failed(PeerId peer, long silenceMs, long nowMs) {
    List<Try> its = of(peer, nowMs);
    if (!its.isEmpty()) {
      its.getLast().silenceMs = silenceMs;
      its.getLast().atMs = nowMs;
    }
  }

  /** The peer is at this host, so what went there troubled no third party. */
  void proved(PeerId peer, InetAddress host, long nowMs) {
    for (Try one : of(peer, nowMs)) {
      one.hosts.removeIf(host::equals);
      one.silenceMs = 0;
    }
  }

  /** Which try the next one is, from 1. */
  int number(PeerId peer, long nowMs) {
    return 1 + (int) of(peer, nowMs).stream().filter(one -> one.silenceMs > 0).count();
  }

  /** How long it is until we may begin the next try. */
  long pauseMs(PeerId peer, long nowMs) {
    List<Try> its = of(peer, nowMs);
    if (its.size() >= PER_PEER) {
      return its.getLast().atMs + WINDOW_MS - nowMs;
    }
    return its.isEmpty() ? 0 : Math.max(0, its.getLast().atMs + its.getLast().silenceMs - nowMs);
  }

  private List<Try> of(PeerId peer, long nowMs) {
    tries.removeIf(one -> one.hosts.isEmpty() || nowMs - one.atMs >= WINDOW_MS);
    return tries.stream().filter(one -> one.peer.equals(peer)).toList();
  }

  private Stream<InetAddress> hosts() {
    return tries.stream().flatMap(one -> one.hosts.stream());
  }
}
