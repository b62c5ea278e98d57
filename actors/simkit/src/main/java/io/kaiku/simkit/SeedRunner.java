package io.kaiku.simkit;

import java.util.stream.LongStream;

/** Runs a simulation for each of several seeds and names the seed of the one that fails. */
public final class SeedRunner {
  private SeedRunner() {}

  /** What one run does; may throw whatever it likes. */
  @FunctionalInterface
  public interface Run {
    void with(long seed) throws Exception;
  }

  /** Runs seeds 1 to {@code count}, or only the one that {@code -Dkaiku.sim.seed} names. */
  public static void each(int count, Run run) {
    Long only = Long.getLong("kaiku.sim.seed");
    LongStream seeds = only == null ? LongStream.rangeClosed(1, count) : LongStream.of(only);
    seeds.forEach(seed -> attempt(seed, run));
  }

  private static void attempt(long seed, Run run) {
    try {
      run.with(seed);
    } catch (SimFailure failure) {
      throw failure;
    } catch (Exception | AssertionError failure) {
      throw new AssertionError("seed " + seed + ": " + tell(seed, failure), failure);
    }
  }

  /** What went wrong, and how to see it again. */
  static String tell(long seed, Throwable failure) {
    return failure.getMessage() + " (run again with -Dkaiku.sim.seed=" + seed + ")";
  }
}
