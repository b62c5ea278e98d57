package io.kaiku.simkit;

import java.io.Serial;

/** Thrown when a simulation fails. The message includes the seed, the virtual time and the step. */
public final class SimFailure extends AssertionError {
  @Serial private static final long serialVersionUID = 1L;

  SimFailure(long seed, long nowMs, long step, Throwable cause) {
    super(
        "seed "
            + seed
            + ", at "
            + nowMs
            + " ms, step "
            + step
            + ": "
            + SeedRunner.describe(seed, cause),
        cause);
  }
}
