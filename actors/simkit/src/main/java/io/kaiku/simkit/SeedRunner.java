package io.kaiku.simkit;

import io.kaiku.kernel.error.Causes;
import java.util.stream.LongStream;

/** Runs a randomized test with several seeds, and reports the seed of a failing run. */
public final class SeedRunner {
  private SeedRunner() {}

  /** The body of a test, which fails by throwing. */
  @FunctionalInterface
  public interface Run {
    void with(long seed) throws Exception;
  }

  /** Runs seeds 1 to {@code count}, or only the one that {@code -Dkaiku.sim.seed} names. */
  public static void each(int count, Run run) {
    Long only = Long.getLong("kaiku.sim.seed");
    LongStream seeds = only == null ? LongStream.rangeClosed(1, count) : LongStream.of(only);
    seeds.forEach(seed -> runOne(seed, run));
  }

  private static void runOne(long seed, Run run) {
    try {
      run.with(seed);
    } catch (SimFailure failure) {
      throw failure;
    } catch (Exception | AssertionError failure) {
      throw new AssertionError("seed " + seed + ": " + describe(seed, failure), failure);
    }
  }

  /** Returns the failure's message, followed by the option that reproduces it. */
  static String describe(long seed, Throwable failure) {
    return Causes.describe(failure) + " (run again with -Dkaiku.sim.seed=" + seed + ")";
  }
}
