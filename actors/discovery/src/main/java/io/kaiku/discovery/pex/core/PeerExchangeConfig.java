package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.limit.Backoff;

/**
 * The parameters of {@link PeerExchange}.
 *
 * @param targetDegree the desired number of connections to peers of the network
 * @param maxKnown the maximum number of remembered peers
 */
public record PeerExchangeConfig(int targetDegree, int maxKnown) {
  /** The interval of the periodic announcement to each neighbour. */
  static final long ANNOUNCE_INTERVAL_MS = 30_000;

  /** The number of entries that an announcement repeats, which renews them at the receiver. */
  static final int REPEATED_ENTRIES = 4;

  /**
   * Until it has sent this many announcements, a peer sends one in each tick. The JIT compiler thus
   * sees requests and new substreams while it profiles the code that they share with events. It
   * would otherwise discard that code at each of the first periodic announcements.
   */
  static final int EARLY_ANNOUNCEMENTS = 18;

  /** How long a disconnected peer is remembered after it was last advertised. */
  static final long PEER_TTL_MS = 3_600_000;

  /** The mean interval of connection maintenance. */
  static final long TICK_MS = 1_000;

  /** The minimum time for which changes are batched before they are announced. */
  static final long BATCH_DELAY_MS = 200;

  /** The batching delay per neighbour, which limits announcements to about 100 per second. */
  static final long BATCH_DELAY_PER_NEIGHBOUR_MS = 10;

  /** How long a new neighbour counts towards the target before its metadata is known. */
  static final long METADATA_GRACE_MS = 5_000;

  /**
   * How long a dial in progress counts as a connection. Otherwise slow handshakes on a busy host
   * would cause more dials, which slow them further.
   */
  static final long DIAL_GRACE_MS = 5_000;

  /** The delay between failed dials of one peer. */
  static final Backoff BACKOFF = new Backoff(2_000, 300_000);

  /** The maximum number of dials per tick. */
  static final int DIALS_PER_TICK = 4;

  /** The burst, and the rate per minute, of the dials that one source may cause. */
  static final int DIALS_PER_SOURCE = 8;

  /** A dial is charged once for every this many addresses of the peer. */
  static final int ADDRESSES_PER_DIAL = 8;

  /** The burst, and the rate per minute, of each shared budget in {@link DialBudgets}. */
  static final int SHARED_DIALS = 32;

  /** The burst size of the rate limit on verifying the entries from one sender. */
  static final int VERIFY_BURST = 64;

  /** The sustained rate, per second, at which the entries from one sender are verified. */
  static final double VERIFY_PER_SECOND = 16;

  /**
   * The maximum number of conflicting entries that wait to be sent to one neighbour. Further ones
   * are dropped.
   */
  static final int MAX_CONFLICTS = 4;

  /**
   * How many times in a burst the local entry may be reissued with higher sequence numbers. After
   * that, it is reissued at most once per announcement interval.
   */
  static final int RENUMBER_BURST = 2;

  public PeerExchangeConfig {
    if (targetDegree < 1 || maxKnown < targetDegree) {
      throw new IllegalArgumentException(
          "kaiku.peers needs 1 <= target-degree <= max-known, not "
              + targetDegree
              + " and "
              + maxKnown);
    }
  }

  /** Returns whether the target is high enough for connections that serve a particular purpose. */
  public boolean shapesConnections() {
    return targetDegree >= 4;
  }
}
