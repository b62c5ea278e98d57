package io.kaiku.discovery.standby.core;

import java.util.random.RandomGenerator;

/**
 * Decides whether the local standby serves one role.
 *
 * <p>A standby that has seen a vacancy for half of the takeover time, plus a random delay, becomes
 * a candidate unless enough others already are. The candidates with the lowest PeerIds take over
 * after the second half. A standby that serves is never displaced by a candidate. There is no
 * quorum: each side of a partition gets its own servers, and the surplus steps down afterwards.
 */
final class Election {
  /** The factor by which the step-down time may grow while a dedicated server is flapping. */
  static final int MAX_DAMPING = 32;

  /**
   * A standby whose vacancy has lasted between one and two times this many takeover times ignores
   * other candidates, because they evidently do not fill it.
   */
  static final int MAX_DEFERRALS = 6;

  private static final long NEVER = Long.MIN_VALUE;

  /**
   * What the local peer knows about the role. All counts exclude the local peer.
   *
   * @param isReachable whether other peers can dial the local peer
   * @param mayTakeOver whether it can observe the role's servers at all
   * @param dedicated the connected servers that are not standbys
   * @param serving the connected standbys that serve
   * @param betterServing those of them with a lower PeerId
   * @param candidates the candidates, and the standbys that have just taken over and are not
   *     connected yet
   * @param betterCandidates those of them that take precedence over the local peer
   */
  record View(
      boolean isReachable,
      boolean mayTakeOver,
      int dedicated,
      int serving,
      int betterServing,
      int candidates,
      int betterCandidates) {}

  private final StandbyConfig config;
  private final RandomGenerator random;
  private RoleState state;
  private long enteredMs;

  /** While there is a vacancy: when to become a candidate, and when to stop deferring to others. */
  private long candidacyDueMs = NEVER;

  private long deferUntilMs;
  private long redundantSinceMs = NEVER;
  private long steppedDownMs = NEVER;
  private int damping = 1;

  /** Creates an election, in which a standby whose actor has restarted continues to serve. */
  Election(StandbyConfig config, boolean isServing, RandomGenerator random) {
    this.config = config;
    this.random = random;
    this.state = isServing ? RoleState.SERVING : RoleState.UNAVAILABLE;
  }

  RoleState state() {
    return state;
  }

  /** Advances the election. Called at every tick. */
  void update(View view, long nowMs) {
    boolean isShort = view.dedicated < config.minServers();
    int vacancies =
        isShort && view.isReachable && view.mayTakeOver ? config.replacements() - view.serving : 0;
    trackVacancy(vacancies > 0 && !state.isActing(), nowMs);
    boolean isRedundant = !isShort || view.betterServing >= config.replacements();
    if (!isRedundant || state != RoleState.SERVING) {
      redundantSinceMs = NEVER;
    } else if (redundantSinceMs == NEVER) {
      redundantSinceMs = nowMs;
    }
    RoleState next = next(view, vacancies, nowMs);
    if (next == state) {
      return;
    }
    if (next == RoleState.SERVING) {
      boolean isFlapping =
          steppedDownMs != NEVER && nowMs - steppedDownMs < MAX_DAMPING * config.stepDownMs();
      damping = isFlapping ? Math.min(2 * damping, MAX_DAMPING) : 1;
    } else if (next == RoleState.DRAINING) {
      steppedDownMs = nowMs;
    }
    state = next;
    enteredMs = nowMs;
  }

  private void trackVacancy(boolean isVacant, long nowMs) {
    long takeoverMs = config.takeoverMs();
    if (!isVacant) {
      candidacyDueMs = NEVER;
    } else if (candidacyDueMs == NEVER) {
      candidacyDueMs = nowMs + takeoverMs / 2 + random.nextLong(takeoverMs / 5);
      deferUntilMs =
          nowMs + MAX_DEFERRALS * takeoverMs + random.nextLong(MAX_DEFERRALS * takeoverMs);
    }
  }

  private RoleState next(View view, int vacancies, long nowMs) {
    RoleState idle = view.isReachable ? RoleState.READY : RoleState.UNAVAILABLE;
    long elapsedMs = nowMs - enteredMs;
    return switch (state) {
      case UNAVAILABLE, READY ->
          isTurn(vacancies, view.candidates, nowMs) ? RoleState.CANDIDATE : idle;
      case CANDIDATE -> {
        if (!isTurn(vacancies, view.betterCandidates, nowMs)) {
          yield idle;
        }
        yield elapsedMs >= config.takeoverMs() / 2 ? RoleState.SERVING : state;
      }
      case SERVING -> {
        boolean isReplaced =
            redundantSinceMs != NEVER && nowMs - redundantSinceMs >= damping * config.stepDownMs();
        yield isReplaced || !view.isReachable ? RoleState.DRAINING : state;
      }
      case DRAINING -> {
        if (vacancies > 0) {
          yield RoleState.SERVING; // The service is still running, so it needs no election.
        }
        yield elapsedMs >= config.drainMs() ? idle : state;
      }
    };
  }

  private boolean isTurn(int vacancies, int rivals, long nowMs) {
    return vacancies > 0
        && nowMs >= candidacyDueMs
        && (rivals < vacancies || nowMs >= deferUntilMs);
  }
}
