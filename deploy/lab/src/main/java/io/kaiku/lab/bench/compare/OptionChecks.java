package io.kaiku.lab.bench.compare;

import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Validates the options of benchmarks. */
public final class OptionChecks {
  public static final int MAX_ROUNDS = 100;

  private OptionChecks() {}

  /** Throws a usage error if a value is out of range. */
  public static void check(CommandSpec spec, String option, int value, int min, int max) {
    require(
        spec,
        value >= min && value <= max,
        option + " must be from " + min + " to " + max + ", not " + value);
  }

  /** Throws a usage error for a value of {@code --jvm-option} that is no option. */
  public static void checkJvmOptions(CommandSpec spec, List<String> options) {
    for (String option : options) {
      require(spec, option.startsWith("-"), "--jvm-option must start with a hyphen, not " + option);
    }
  }

  /** Throws a usage error unless the condition holds. */
  public static void require(CommandSpec spec, boolean condition, String message) {
    if (!condition) {
      throw new ParameterException(spec.commandLine(), message);
    }
  }
}
