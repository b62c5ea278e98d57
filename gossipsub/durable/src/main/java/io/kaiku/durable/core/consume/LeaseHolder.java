package io.kaiku.durable.core.consume;

import static io.kaiku.durable.core.rpc.BucketOffsets.forEach;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The leases of one member: which buckets it claims, and which of them a majority of the keepers
 * has granted.
 *
 * <p>A grant counts from when its request was sent, and for less time than the keeper keeps it. The
 * member therefore stops before any keeper votes for another, as long as their monotonic clocks run
 * at about the same rate.
 */
final class LeaseHolder {
  static final long VALID_MS = Leases.DURATION_MS * 9 / 10;

  private final KeeperView view;
  private final Lease[] leases = new Lease[BucketOffsets.BUCKETS];

  /** The buckets that are claimed. */
  private long claimed;

  /** Those of them that a majority has granted. */
  private long owned;

  private long highestToken;

  /** A time up to which no owned lease lapses. */
  private long validUntilMs = Long.MAX_VALUE;

  private static final class Lease {
    final long token;

    /** The first heartbeat with this claim. */
    final long sinceRequest;

    final Map<PeerId, Long> untilMs = new HashMap<>();

    /** The latest end that a majority has granted. It stays valid when the keepers change. */
    long agreedUntilMs = Long.MIN_VALUE;

    Lease(long token, long sinceRequest) {
      this.token = token;
      this.sinceRequest = sinceRequest;
    }
  }

  LeaseHolder(KeeperView view) {
    this.view = view;
  }

  long claimed() {
    return claimed;
  }

  long owned() {
    return owned;
  }

  /** Returns a time up to which no owned lease lapses. It is known after {@link #expire}. */
  long validUntilMs() {
    return validUntilMs;
  }

  long tokenOf(int bucket) {
    return leases[bucket].token;
  }

  /**
   * Claims buckets with a new token. It is at least the time of day, which covers keepers that have
   * forgotten theirs.
   */
  void claim(long buckets, long nextRequest, long nowMs) {
    if (buckets != 0) {
      highestToken = Math.max(highestToken + 1, view.clockMs(nowMs));
      forEach(buckets, bucket -> leases[bucket] = new Lease(highestToken, nextRequest));
      claimed |= buckets;
    }
  }

  void release(long buckets) {
    claimed &= ~buckets;
    owned &= ~buckets;
  }

  List<Claim> claims() {
    List<Claim> claims = new ArrayList<>();
    for (boolean renewal : new boolean[] {true, false}) {
      Map<Long, Long> byToken = new TreeMap<>();
      forEach(
          renewal ? owned : claimed & ~owned,
          bucket -> byToken.merge(leases[bucket].token, 1L << bucket, (some, more) -> some | more));
      byToken.forEach((token, buckets) -> claims.add(new Claim(buckets, token, renewal)));
    }
    return claims;
  }

  /**
   * Counts a keeper's response to a heartbeat, and returns the buckets that are owned as a result.
   */
  long onGrant(
      PeerId from, Leases result, long request, long sentMs, long nextRequest, long nowMs) {
    highestToken = Math.max(highestToken, result.highestToken());
    long before = owned;
    long outbid = 0;
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      if (BucketOffsets.contains(claimed, bucket) && request >= leases[bucket].sinceRequest) {
        if (BucketOffsets.contains(result.granted(), bucket)) {
          leases[bucket].untilMs.merge(from, sentMs + VALID_MS, Math::max);
          owned |=
              BucketOffsets.contains(owned, bucket) || untilMs(bucket) > nowMs ? 1L << bucket : 0;
        }
        outbid |= result.outbid() & 1L << bucket;
      }
    }
    claim(outbid & ~owned, nextRequest, nowMs);
    validUntilMs = Long.MIN_VALUE;
    return owned & ~before;
  }

  /** Counts a keeper's renewal of all owned leases. */
  void onRenewed(PeerId from, long sentMs) {
    forEach(owned, bucket -> leases[bucket].untilMs.merge(from, sentMs + VALID_MS, Math::max));
    validUntilMs = Long.MIN_VALUE;
  }

  /**
   * Releases the leases that have run out, and returns their buckets. It must precede any use of a
   * lease.
   */
  long expire(long nowMs) {
    if (nowMs < validUntilMs) {
      return 0;
    }
    long lapsed = 0;
    validUntilMs = Long.MAX_VALUE;
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      long untilMs = BucketOffsets.contains(owned, bucket) ? untilMs(bucket) : Long.MAX_VALUE;
      if (untilMs <= nowMs) {
        lapsed |= 1L << bucket;
      } else {
        validUntilMs = Math.min(validUntilMs, untilMs);
      }
    }
    release(lapsed);
    return lapsed;
  }

  /** It uses no stream, because each grant calls it for every bucket. */
  private long untilMs(int bucket) {
    long[] votes = new long[view.keepers().size()];
    int count = 0;
    for (PeerId keeper : view.keepers()) {
      votes[count++] = leases[bucket].untilMs.getOrDefault(keeper, Long.MIN_VALUE);
    }
    Arrays.sort(votes);
    Lease lease = leases[bucket];
    lease.agreedUntilMs = Math.max(lease.agreedUntilMs, votes[(votes.length - 1) / 2]);
    return lease.agreedUntilMs;
  }
}
