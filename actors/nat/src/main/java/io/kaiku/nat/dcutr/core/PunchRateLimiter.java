package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.id.PeerId;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Limits hole punch attempts over a sliding window of five minutes. A remote peer can name any
 * address and create identities for free, so these limits keep it from using this peer to scan or
 * flood a third party. An address no longer counts once the peer has been reached on its host.
 */
final class PunchRateLimiter {
  static final long WINDOW_MS = 300_000;
  static final int MAX_ATTEMPTS_PER_PEER = 3;

  /** The maximum number of addresses that are tried per window in one IPv4 /24 or IPv6 /48. */
  private static final int MAX_ADDRESSES_PER_NETWORK = 64;

  private static final int MAX_ADDRESSES = 1_024;

  private static final class Entry {
    final PeerId peer;

    /** The host of each address that the attempt has used. */
    final List<InetAddress> hosts = new ArrayList<>();

    long timeMs;

    /** The delay before the next attempt; 0 unless this attempt has failed. */
    long backoffMs;

    Entry(PeerId peer, long timeMs) {
      this.peer = peer;
      this.timeMs = timeMs;
    }
  }

  private final List<Entry> entries = new ArrayList<>();

  /** Records an attempt and returns those of its pairs that the limits allow. */
  List<CandidatePair> acquire(PeerId peer, List<CandidatePair> wanted, long nowMs) {
    if (entriesOf(peer, nowMs).size() >= MAX_ATTEMPTS_PER_PEER) {
      return List.of();
    }
    Entry entry = new Entry(peer, nowMs);
    entries.add(entry);
    List<CandidatePair> allowed = new ArrayList<>();
    for (CandidatePair pair : wanted) {
      InetAddress host = pair.remoteAddress().ip().orElseThrow();
      if (allowed.size() < SimultaneousConnect.MAX_DIALS
          && hosts().count() < MAX_ADDRESSES
          && hosts().filter(IpPrefix.siteOf(host)::contains).count() < MAX_ADDRESSES_PER_NETWORK) {
        entry.hosts.add(host);
        allowed.add(pair);
      }
    }
    return allowed;
  }

  /** Records that the latest attempt with a peer has failed. */
  void onFailure(PeerId peer, long backoffMs, long nowMs) {
    List<Entry> attempts = entriesOf(peer, nowMs);
    if (!attempts.isEmpty()) {
      attempts.getLast().backoffMs = backoffMs;
      attempts.getLast().timeMs = nowMs;
    }
  }

  /**
   * Stops counting the addresses of the host on which a peer was reached, because that host is not
   * a third party.
   */
  void onSuccess(PeerId peer, InetAddress host, long nowMs) {
    for (Entry entry : entriesOf(peer, nowMs)) {
      entry.hosts.removeIf(host::equals);
      entry.backoffMs = 0;
    }
  }

  /** Returns the number of the next attempt with a peer, starting at 1. */
  int nextAttemptNumber(PeerId peer, long nowMs) {
    return 1 + (int) entriesOf(peer, nowMs).stream().filter(entry -> entry.backoffMs > 0).count();
  }

  /** Returns the time until the local peer may start the next attempt. */
  long delayMs(PeerId peer, long nowMs) {
    List<Entry> attempts = entriesOf(peer, nowMs);
    if (attempts.isEmpty()) {
      return 0;
    }
    Entry latest = attempts.getLast();
    long waitMs = attempts.size() >= MAX_ATTEMPTS_PER_PEER ? WINDOW_MS : latest.backoffMs;
    return Math.max(0, latest.timeMs + waitMs - nowMs);
  }

  private List<Entry> entriesOf(PeerId peer, long nowMs) {
    entries.removeIf(entry -> entry.hosts.isEmpty() || nowMs - entry.timeMs >= WINDOW_MS);
    return entries.stream().filter(entry -> entry.peer.equals(peer)).toList();
  }

  private Stream<InetAddress> hosts() {
    return entries.stream().flatMap(entry -> entry.hosts.stream());
  }
}
