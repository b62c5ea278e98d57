package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.TimeConverter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * The options of a benchmark. Each is declared once with its default and its accepted values, from
 * which its help and its check follow. A declaration returns the supplier of the parsed value.
 * Descriptions have no final full stop.
 */
public class BenchOptions {
  private final List<OptionSpec> declared = new ArrayList<>();
  private final List<Runnable> checks = new ArrayList<>();
  private final List<BenchOptions> included = new ArrayList<>();
  private CommandSpec command = CommandSpec.create();

  /** Adds a group of options, and returns it. */
  public final <T extends BenchOptions> T include(T group) {
    included.add(group);
    return group;
  }

  public final Supplier<Boolean> flag(String name, String description) {
    return declare(
            OptionSpec.builder(name).type(boolean.class).initialValue(false), description + ".")
        ::getValue;
  }

  /**
   * Declares a number. Help does not show a default of 0, and a default of -1 is left to the
   * caller.
   */
  public final Supplier<Integer> number(
      String name, int initial, int min, int max, String description) {
    return number(OptionSpec.builder(name).paramLabel("N"), initial, min, max, description);
  }

  /** Declares a number of seconds, which may also be given with a unit. */
  public final Supplier<Integer> seconds(
      String name, int initial, int min, int max, String description) {
    var builder = OptionSpec.builder(name).converters(new TimeConverter.WholeSeconds());
    return number(builder.paramLabel("SECONDS"), initial, min, max, description);
  }

  private Supplier<Integer> number(
      OptionSpec.Builder builder, int initial, int min, int max, String description) {
    OptionSpec option =
        declare(
            builder.type(Integer.class),
            description + remark(min + " to " + max, initial > 0 ? "" + initial : ""));
    checks.add(
        () ->
            Stream.ofNullable(option.<Integer>getValue())
                .forEach(
                    value -> OptionChecks.check(command, option.longestName(), value, min, max)));
    return () -> Objects.requireNonNullElse(option.getValue(), initial);
  }

  /** Declares a list of numbers, whose default is separated by commas and may be empty. */
  public final Supplier<List<Integer>> numbers(
      String name, String initial, int min, int max, String description) {
    Supplier<List<String>> texts =
        list(name, "N", Integer.class, initial, description + remark(min + " to " + max, initial));
    Supplier<List<Integer>> values = () -> texts.get().stream().map(Integer::valueOf).toList();
    checks.add(
        () -> values.get().forEach(value -> OptionChecks.check(command, name, value, min, max)));
    return values;
  }

  /** Declares one of some words. The default may be empty. */
  public final Supplier<String> choice(
      String name, String initial, List<String> accepted, String description) {
    OptionSpec option =
        declare(
            OptionSpec.builder(name).type(String.class).paramLabel(String.join("|", accepted)),
            description + remark("", initial));
    checks.add(
        () -> requireAmong(name, Stream.ofNullable(option.<String>getValue()).toList(), accepted));
    return () -> Objects.requireNonNullElse(option.getValue(), initial);
  }

  /** Declares a list of some words, whose default is separated by commas and may be empty. */
  public final Supplier<List<String>> choices(
      String name, String initial, List<String> accepted, String description) {
    Supplier<List<String>> values =
        words(
            name,
            "NAME",
            initial,
            description + remark("any of " + String.join(", ", accepted), initial));
    checks.add(() -> requireAmong(name, values.get(), accepted));
    return values;
  }

  /** Declares a list of words that the caller checks. The description is used as it is. */
  public final Supplier<List<String>> words(
      String name, String label, String initial, String description) {
    return list(name, label, String.class, initial, description);
  }

  private Supplier<List<String>> list(
      String name, String label, Class<?> type, String initial, String description) {
    var builder = OptionSpec.builder(name).type(List.class).auxiliaryTypes(type).splitRegex(",");
    OptionSpec option =
        declare(
            builder.paramLabel(label).defaultValue(initial.isEmpty() ? null : initial),
            description);
    return () -> valuesOf(option).distinct().toList();
  }

  /** Declares {@code --jvm-option}. */
  public final Supplier<List<String>> jvmOptions(String description) {
    var builder = OptionSpec.builder("--jvm-option").type(List.class).auxiliaryTypes(String.class);
    OptionSpec option = declare(builder.paramLabel("OPTION"), description + ".");
    checks.add(() -> OptionChecks.checkJvmOptions(command, valuesOf(option).toList()));
    return () -> valuesOf(option).toList();
  }

  /** Returns the values of {@code --jvm-option} for the process with a name. */
  public static List<String> withName(List<String> jvmOptions, String name) {
    return jvmOptions.stream().map(option -> option.replace("{name}", name)).toList();
  }

  /** Declares {@code --directory}, which must be writable. */
  public final Supplier<Path> directory() {
    var builder = OptionSpec.builder("--directory").type(Path.class).paramLabel("DIR");
    Supplier<Path> value =
        declare(
                builder.defaultValue("${sys:java.io.tmpdir}"),
                "A directory on the disk to measure; the data is deleted afterwards (default:"
                    + " ${DEFAULT-VALUE}).")
            ::getValue;
    checks.add(
        () ->
            require(
                Files.isDirectory(value.get()) && Files.isWritable(value.get()),
                "--directory must be a writable directory, not " + value.get()));
    return value;
  }

  /** Throws a usage error unless the condition holds. */
  public final void require(boolean condition, String message) {
    OptionChecks.require(command, condition, message);
  }

  /** Throws a usage error if an option has a value that is not accepted. */
  public final void requireAmong(String name, List<String> values, List<String> accepted) {
    for (String value : values) {
      require(
          accepted.contains(value),
          name + " accepts " + String.join(", ", accepted) + ", not " + value);
    }
  }

  /** Checks the options against each other, once each has an accepted value. */
  protected void checkCombinations() {}

  /** Adds the options to a command, before it parses its arguments. */
  public final void addTo(CommandSpec spec) {
    command = spec;
    declared.forEach(spec::addOption);
    included.forEach(group -> group.addTo(spec));
  }

  /** Throws a usage error if the parsed options are invalid. */
  public final void validate() {
    checks.forEach(Runnable::run);
    included.forEach(BenchOptions::validate);
    checkCombinations();
  }

  private OptionSpec declare(OptionSpec.Builder builder, String description) {
    declared.add(builder.description(description).build());
    return declared.getLast();
  }

  private static Stream<String> valuesOf(OptionSpec option) {
    return Stream.ofNullable(option.<List<?>>getValue()).flatMap(List::stream).map(String::valueOf);
  }

  private static String remark(String accepted, String initial) {
    String text =
        Stream.of(accepted, initial.isEmpty() ? "" : "default: " + initial)
            .filter(part -> !part.isEmpty())
            .collect(Collectors.joining("; "));
    return text.isEmpty() ? "." : " (" + text + ").";
  }
}
