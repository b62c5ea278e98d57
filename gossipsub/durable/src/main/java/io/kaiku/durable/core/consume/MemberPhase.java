package io.kaiku.durable.core.consume;

/**
 * How far a {@link SubscriptionMember} is from its end. It never returns to an earlier phase. In
 * the first two, it first opens its subscription, and can later wait for a turn or be quiescent.
 */
enum MemberPhase {
  RUNNING,
  /** It runs until it owns all buckets and has handled their events. */
  CATCHING_UP,
  /** It claims no bucket, finishes its calls, and commits in the heartbeat that releases them. */
  STOPPING,
  /** It stops after catching up, so its last heartbeats count as reading. */
  CAUGHT_UP,
  ENDED;

  boolean isStopping() {
    return compareTo(STOPPING) >= 0;
  }

  /** Returns the later of two phases. */
  MemberPhase advanceTo(MemberPhase next) {
    return compareTo(next) < 0 ? next : this;
  }
}
