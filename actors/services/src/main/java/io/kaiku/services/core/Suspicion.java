package io.kaiku.services.core;

/**
 * A circuit breaker for one replica. After a call without a response, the replica is avoided for a
 * few seconds. It then gets one trial call at a time until it responds. Not thread-safe.
 */
public final class Suspicion {
  private static final long PAUSE_MS = 5_000;

  /** The longest wait for the result of a trial call, and for a caller to make one. */
  private static final long TRIAL_MS = 60_000;

  private boolean failed;
  private long pauseEndMs;
  private long trialEndMs;

  /** Records a call that got no response. */
  public void onFailure(long nowMs) {
    failed = true;
    pauseEndMs = nowMs + PAUSE_MS;
    trialEndMs = pauseEndMs;
  }

  /** Records that the replica has been chosen for a call with a timeout. */
  public void onCall(long timeoutMs, long nowMs) {
    if (failed && !isSuspect(nowMs)) {
      trialEndMs = nowMs + Math.min(timeoutMs, TRIAL_MS);
    }
  }

  /**
   * Records a response. A response during the pause is ignored, because its call may precede the
   * failure.
   */
  public void onResponse(long nowMs) {
    failed &= nowMs < pauseEndMs;
  }

  /** Returns whether callers should prefer other replicas. */
  public boolean isSuspect(long nowMs) {
    return failed && nowMs < trialEndMs;
  }

  /** Returns whether there is no recent failure to remember. */
  public boolean isClear(long nowMs) {
    return !failed || nowMs >= trialEndMs + TRIAL_MS;
  }
}
