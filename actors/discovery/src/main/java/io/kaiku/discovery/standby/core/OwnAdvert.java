package io.kaiku.discovery.standby.core;

/** Decides when the local peer issues its advert for one role, and numbers it. */
final class OwnAdvert {
  private RoleState state = RoleState.UNAVAILABLE;
  private long seq;
  private long issuedMs;
  private boolean isRefuting;
  private boolean hasNewAddresses;

  /**
   * Handles a copy that a neighbour holds. One from an earlier run must be refuted if it outranks
   * the current advert, or claims a service that has ended.
   */
  void received(Advert copy) {
    isRefuting |= copy.seq() > seq || (copy.state().isActing() && !state.isActing());
    seq = Math.max(seq, copy.seq());
  }

  void addressesChanged() {
    hasNewAddresses = true;
  }

  boolean isRefuting() {
    return isRefuting;
  }

  /** Returns whether an advert must be issued for the current state. */
  boolean isDue(RoleState current, long nowMs) {
    boolean isOutdated = hasNewAddresses || nowMs - issuedMs >= StandbyRoster.REFRESH_MS;
    return isRefuting || current != state || (isOutdated && current != RoleState.UNAVAILABLE);
  }

  /** Records a new advert, and returns its sequence number. */
  long issue(RoleState current, long nowMs) {
    state = current;
    issuedMs = nowMs;
    isRefuting = false;
    hasNewAddresses = false;
    seq = Math.max(seq + 1, nowMs);
    return seq;
  }
}
