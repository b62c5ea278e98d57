package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.BucketOffsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.random.RandomGenerator;

/**
 * Divides the buckets among the members of a subscription. Each member computes its own share from
 * the IDs that the keepers report.
 *
 * <p>The method is rendezvous hashing with bounded loads: shares differ by at most one bucket, and
 * few buckets move when a member joins or leaves. Every ID is negative.
 */
public final class BucketShares {
  /** The IDs below this belong to members that need the order of all keys. */
  private static final long EXCLUSIVE_BELOW = Long.MIN_VALUE + (1L << 48);

  private record Choice(long member, int bucket) {}

  private BucketShares() {}

  /** Returns the ID of a new member that takes an equal share. Keepers use -1 for each other. */
  public static long newMemberId(RandomGenerator random) {
    return random.nextLong(EXCLUSIVE_BELOW, -1);
  }

  /** Returns the ID of a new member that takes all buckets or none, if all others do so too. */
  public static long newExclusiveId(RandomGenerator random) {
    return random.nextLong(Long.MIN_VALUE, EXCLUSIVE_BELOW);
  }

  /**
   * Returns an ID like {@link #newExclusiveId} that yields to those of earlier seconds, so that a
   * leader stays when another candidate starts. Two equal IDs only keep the later member waiting.
   *
   * @param serial differs between the members that a peer starts within a second
   */
  public static long newSeniorId(long clockMs, int serial) {
    return Long.MIN_VALUE + ((clockMs / 1_000) % (1L << 30) << 18) + (serial & 0x3ffff);
  }

  /** Returns the bit mask of the buckets that {@code member} owns among {@code members}. */
  static long of(long member, SortedSet<Long> members) {
    if (members.last() < EXCLUSIVE_BELOW) {
      return member == members.first() ? -1 : 0;
    }
    List<Choice> choices = new ArrayList<>();
    members.forEach(
        one -> BucketOffsets.forEach(-1, bucket -> choices.add(new Choice(one, bucket))));
    choices.sort(Comparator.comparingLong(choice -> rank(choice.member, choice.bucket)));
    int least = BucketOffsets.BUCKETS / members.size();
    int spare = BucketOffsets.BUCKETS % members.size();
    Map<Long, Long> shares = new HashMap<>();
    long assigned = 0;
    for (Choice choice : choices) {
      long share = shares.getOrDefault(choice.member, 0L);
      if (!BucketOffsets.contains(assigned, choice.bucket)
          && Long.bitCount(share) < least + Math.min(1, spare)) {
        spare -= Long.bitCount(share) == least ? 1 : 0;
        assigned |= 1L << choice.bucket;
        shares.put(choice.member, share | 1L << choice.bucket);
      }
    }
    return shares.getOrDefault(member, 0L);
  }

  private static long rank(long member, int bucket) {
    long mixed = (member + bucket * 0x9e3779b97f4a7c15L) * 0xbf58476d1ce4e5b9L;
    return (mixed ^ (mixed >>> 29)) * 0x94d049bb133111ebL;
  }
}
