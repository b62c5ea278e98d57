package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.io.IOException;
import java.util.Collections;
import java.util.List;

/**
 * The processes of one system, from their start to their end. A step that finds a fault throws a
 * {@link CommandException}.
 */
public interface BenchTrial extends AutoCloseable {
  /**
   * One turn of each system.
   *
   * @param seconds the duration, or 0 if the work is fixed instead
   */
  record Round(BenchCase workload, int seconds) {
    /** Returns rounds with fixed work. */
    public static List<Round> repeat(BenchCase workload, int count) {
      return Collections.nCopies(count, new Round(workload, 0));
    }
  }

  /** Fails the trial unless the condition holds. */
  static void require(boolean condition, String problem) {
    if (!condition) {
      throw new CommandException(ExitCode.FAILED, problem);
    }
  }

  /** Prepares the first round. */
  default void warmUp(Figures figures) throws IOException {}

  /** Measures one round. Its figures are one sample of the round's workload. */
  void round(Round round, Figures figures) throws IOException;

  /** Checks the whole trial, and adds the figures that cover all its rounds. */
  default void finish(Figures figures) throws IOException {}

  @Override
  default void close() throws IOException {}
}
