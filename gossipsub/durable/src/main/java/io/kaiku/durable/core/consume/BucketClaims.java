package io.kaiku.durable.core.consume;

/**
 * Moves the claims of a member towards its {@link MemberShare}. An owner finishes its handler
 * before it gives a bucket up, and commits in the heartbeat that releases the lease.
 */
final class BucketClaims {
  private static final long MAX_RELEASE_DELAY_MS = 2_000;

  /** The buckets that the owner of a name works on. They drain like those of a running job. */
  long held;

  /** The only buckets that it claims. */
  long claimable = -1;

  private final boolean isSerial;
  private final LeaseHolder leases;
  private final MemberShare share;
  private final Dispatcher dispatcher;
  private final MemberCommits commits;

  /** The owned buckets that are given up as soon as their handler has returned. */
  private long leaving;

  /** When drained buckets are released even if the position does not fit into one heartbeat. */
  private long releaseMs;

  /** Until when it releases its buckets only all at once. */
  private long holdsAllUntilMs = Long.MIN_VALUE;

  BucketClaims(
      boolean isSerial,
      LeaseHolder leases,
      MemberShare share,
      Dispatcher dispatcher,
      MemberCommits commits) {
    this.isSerial = isSerial;
    this.leases = leases;
    this.share = share;
    this.dispatcher = dispatcher;
    this.commits = commits;
  }

  /** Returns the owned buckets that it is giving up. */
  long leaving() {
    return leaving;
  }

  /** Returns whether it owns exactly its share. */
  boolean isSettled() {
    return leases.claimed() == (share.buckets() & claimable) && leases.owned() == leases.claimed();
  }

  /**
   * Gives up some buckets in the next step. It claims those of its share again, with a new token.
   */
  void surrender(long buckets) {
    leaving |= buckets & leases.owned();
  }

  /** Gives up all buckets, because their leases belong to an earlier generation. */
  void surrenderAll() {
    leaving = leases.owned();
    leases.release(leases.claimed() & ~leaving);
  }

  /** Releases its buckets only all at once from now on. */
  void holdTogether() {
    holdsAllUntilMs = Long.MAX_VALUE;
  }

  /** Limits that rule, because a call that blocks must not hold the other buckets for long. */
  void onAbandoned(long nowMs) {
    holdsAllUntilMs = Math.min(holdsAllUntilMs, nowMs + MAX_RELEASE_DELAY_MS);
  }

  /** Releases and claims buckets, and returns whether that needs a heartbeat now. */
  boolean update(boolean isStopping, long nextRequest, long nowMs) {
    long wanted = isStopping ? 0 : wanted(nowMs);
    long claimedBefore = leases.claimed();
    leaving = (leaving | ~wanted) & leases.owned();
    dispatcher.deactivate(leaving);
    long done = releasable(nowMs);
    long unowned = leases.claimed() & ~leases.owned() & ~wanted;
    leases.release(((isSerial || nowMs < holdsAllUntilMs) && done != leaving ? 0 : done) | unowned);
    leaving &= leases.owned();
    boolean released = leases.claimed() != claimedBefore;
    long missing = wanted & ~leases.claimed() & ~dispatcher.draining() & ~held;
    // A bucket is not claimed in the step that releases it, so that the keepers see the release.
    leases.claim(released ? 0 : missing, nextRequest, nowMs);
    return released || missing != 0;
  }

  private long wanted(long nowMs) {
    if (!share.isGivenUp(nowMs)) {
      return share.buckets() & claimable;
    }
    // A stuck member keeps the buckets of its calls, and stores the dead letters that end them.
    long needed =
        dispatcher.window.active() & (dispatcher.queue.busy() | dispatcher.queue.givenUp());
    // A successor with the other buckets would overtake the unfinished event.
    return isSerial && needed != 0 ? leases.owned() : needed;
  }

  /**
   * Returns the buckets whose leases end now. They wait a while if one heartbeat cannot carry the
   * whole position.
   */
  private long releasable(long nowMs) {
    long drained = leaving & ~dispatcher.draining() & ~held;
    if (drained == 0) {
      releaseMs = nowMs + MAX_RELEASE_DELAY_MS;
      return 0;
    }
    return commits.fitsOneHeartbeat() || nowMs >= releaseMs ? drained : 0;
  }
}
