package io.kaiku.lab.bench;

import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Checks the numbers of options. */
final class OptionChecks {
  static final int MAX_ROUNDS = 100;

  private OptionChecks() {}

  /** Refuses a number out of bounds as a wrong command line. */
  static void check(CommandSpec spec, String option, int value, int min, int max) {
    require(
        spec,
        value >= min && value <= max,
        option + " is " + min + " to " + max + ", not " + value);
  }

  /** Refuses a wrong command line. */
  static void require(CommandSpec spec, boolean holds, String otherwise) {
    if (!holds) {
      throw new ParameterException(spec.commandLine(), otherwise);
    }
  }
}
