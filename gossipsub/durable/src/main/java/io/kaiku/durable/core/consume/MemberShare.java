package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import java.util.Collections;
import java.util.SortedSet;

/** The buckets that a {@link SubscriptionMember} should own, and the reasons to give them up. */
final class MemberShare {
  /** For how long a keeper's report of a member with another role counts. */
  private static final long STAND_BY_MS = 3_000;

  /** Whether all calls of the handler hang, or its subscriber has no demand. */
  boolean isStuck;

  boolean isPaused;

  private final KeeperView view;
  private final KeeperVotes votes;
  private final LeaseHolder leases;

  /** Until when it takes no events, because its handler would skip those of another member. */
  private long standsByUntilMs = Long.MIN_VALUE;

  /** The members from which the buckets were computed; empty while this one is unavailable. */
  private SortedSet<Long> members = Collections.emptySortedSet();

  private long buckets;

  MemberShare(KeeperView view, KeeperVotes votes, LeaseHolder leases) {
    this.view = view;
    this.votes = votes;
    this.leases = leases;
  }

  long buckets() {
    return buckets;
  }

  SortedSet<Long> members() {
    return members;
  }

  void standBy(long nowMs) {
    standsByUntilMs = nowMs + STAND_BY_MS;
  }

  boolean isGivenUp(long nowMs) {
    return isStuck || isPaused || nowMs < standsByUntilMs;
  }

  void update(boolean isAvailable, long nowMs) {
    SortedSet<Long> before = members;
    members = isAvailable ? votes.members(nowMs) : Collections.emptySortedSet();
    if (members.isEmpty()) {
      // It keeps what it owns until that lapses, because the keepers may respond again before.
      buckets = leases.owned();
    } else if (!members.equals(before)) {
      buckets = BucketShares.of(view.client, members);
    }
  }
}
