package io.kaiku.lab.bench;

import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Validates the options of benchmarks. */
final class OptionChecks {
  static final int MAX_ROUNDS = 100;

  private OptionChecks() {}

  /** Throws a usage error if a value is out of range. */
  static void check(CommandSpec spec, String option, int value, int min, int max) {
    require(
        spec,
        value >= min && value <= max,
        option + " must be from " + min + " to " + max + ", not " + value);
  }

  /** Throws a usage error unless the condition holds. */
  static void require(CommandSpec spec, boolean condition, String message) {
    if (!condition) {
      throw new ParameterException(spec.commandLine(), message);
    }
  }
}
