package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.TimeConverter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * The options of a benchmark. Each is declared once with its default and its accepted values, from
 * which its help, its check and its field in the report follow. A declaration returns the supplier
 * of the parsed value. Descriptions have no final full stop.
 */
public class BenchOptions {
  private static final Pattern WORD_START = Pattern.compile("-(.)");

  private final List<OptionSpec> declared = new ArrayList<>();
  private final List<Runnable> checks = new ArrayList<>();
  private final Map<String, Supplier<?>> byField = new LinkedHashMap<>();
  private final List<BenchOptions> included = new ArrayList<>();
  private CommandSpec command = CommandSpec.create();

  /** An option that still lacks its description. */
  public interface Draft<T> {
    Supplier<T> help(String description);
  }

  /** Adds a group of options, and returns it. */
  public final <T extends BenchOptions> T include(T group) {
    included.add(group);
    return group;
  }

  public final Supplier<Boolean> flag(String name, String description) {
    OptionSpec option =
        declare(
            OptionSpec.builder(name).type(boolean.class).initialValue(false), description + ".");
    return reported(name, () -> Boolean.TRUE.equals(option.getValue()));
  }

  /** Declares a number. The help omits a default of 0. */
  public final Draft<Integer> number(String name, int initial, int min, int max) {
    return number(name, () -> initial, initial == 0 ? "" : "" + initial, min, max);
  }

  /** Declares a number whose default depends on other options, and is described by a text. */
  public final Draft<Integer> number(
      String name, Supplier<Integer> initial, String initialText, int min, int max) {
    return description -> {
      OptionSpec option =
          declare(
              OptionSpec.builder(name).type(Integer.class).paramLabel("N"),
              description + remark(min + " to " + max, initialText));
      return reported(name, inRange(option, initial, min, max));
    };
  }

  /** Declares a number of seconds, which may also be given with a unit. */
  public final Draft<Integer> seconds(String name, int initial, int min, int max) {
    return description -> {
      var builder = OptionSpec.builder(name).type(Integer.class).paramLabel("SECONDS");
      OptionSpec option =
          declare(
              builder.converters(new TimeConverter.WholeSeconds()),
              description + remark(min + " to " + max, initial == 0 ? "" : "" + initial));
      return reported(
          name.equals("--seconds") ? name : name + "-seconds",
          inRange(option, () -> initial, min, max));
    };
  }

  private Supplier<Integer> inRange(
      OptionSpec option, Supplier<Integer> initial, int min, int max) {
    Supplier<Integer> value = () -> Objects.requireNonNullElseGet(option.getValue(), initial);
    checks.add(() -> OptionChecks.check(command, option.longestName(), value.get(), min, max));
    return value;
  }

  /** Declares a list of numbers, whose default is separated by commas and may be empty. */
  public final Draft<List<Integer>> numbers(String name, String initial, int min, int max) {
    return description -> {
      OptionSpec option =
          list(
              name, "N", Integer.class, initial, description + remark(min + " to " + max, initial));
      Supplier<List<Integer>> values =
          () -> valuesOf(option).map(Integer::valueOf).distinct().toList();
      checks.add(
          () -> values.get().forEach(value -> OptionChecks.check(command, name, value, min, max)));
      return reported(name, values);
    };
  }

  /** Declares one of some words. The default may be empty. */
  public final Draft<String> choice(String name, String initial, List<String> accepted) {
    return description -> {
      var builder = OptionSpec.builder(name).type(String.class);
      OptionSpec option =
          declare(
              builder.paramLabel(String.join("|", accepted)), description + remark("", initial));
      checks.add(
          () ->
              requireAmong(name, Stream.ofNullable(option.<String>getValue()).toList(), accepted));
      return reported(name, () -> Objects.requireNonNullElse(option.getValue(), initial));
    };
  }

  /** Declares a list of some words, whose default is separated by commas and may be empty. */
  public final Draft<List<String>> choices(String name, String initial, List<String> accepted) {
    return description -> {
      String help = description + remark("any of " + String.join(", ", accepted), initial);
      Supplier<List<String>> values = words(name, "VALUE", initial, help);
      checks.add(() -> requireAmong(name, values.get(), accepted));
      return values;
    };
  }

  /** Declares a list of words that the caller checks. The description is used as it is. */
  public final Supplier<List<String>> words(
      String name, String label, String initial, String description) {
    OptionSpec option = list(name, label, String.class, initial, description);
    return reported(name, () -> valuesOf(option).distinct().toList());
  }

  private OptionSpec list(
      String name, String label, Class<?> type, String initial, String description) {
    var builder = OptionSpec.builder(name).type(List.class).auxiliaryTypes(type).splitRegex(",");
    OptionSpec option =
        declare(
            builder.paramLabel(label).defaultValue(initial.isEmpty() ? null : initial),
            description);
    checks.add(
        () ->
            require(
                initial.isEmpty() || valuesOf(option).findAny().isPresent(),
                name + " needs a value"));
    return option;
  }

  /** Declares {@code --jvm-option}. */
  public final Supplier<List<String>> jvmOptions(String description) {
    var builder = OptionSpec.builder("--jvm-option").type(List.class).auxiliaryTypes(String.class);
    OptionSpec option = declare(builder.paramLabel("OPTION"), description + ".");
    checks.add(() -> OptionChecks.checkJvmOptions(command, valuesOf(option).toList()));
    return reported("--jvm-options", () -> valuesOf(option).toList());
  }

  /** Returns the values of {@code --jvm-option} for the process with a name. */
  public static List<String> withName(List<String> jvmOptions, String name) {
    return jvmOptions.stream().map(option -> option.replace("{name}", name)).toList();
  }

  /** Declares {@code --directory}, which must be writable. */
  public final Supplier<Path> directory() {
    var builder = OptionSpec.builder("--directory").type(Path.class).paramLabel("DIR");
    String help =
        "A directory on the disk to measure; the data is deleted afterwards (default:"
            + " ${DEFAULT-VALUE}).";
    Supplier<Path> value = declare(builder.defaultValue("${sys:java.io.tmpdir}"), help)::getValue;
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

  /** Adds the value of each option, such as {@code windowMiB} for {@code --window-mib}. */
  final void report(Map<String, Object> fields) {
    byField.forEach((field, value) -> fields.put(field, value.get()));
    included.forEach(group -> group.report(fields));
  }

  private <T> Supplier<T> reported(String name, Supplier<T> value) {
    String words = name.substring("--".length()).replace("-mib", "MiB");
    byField.put(
        WORD_START.matcher(words).replaceAll(start -> start.group(1).toUpperCase(Locale.ROOT)),
        value);
    return value;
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
        initial.isEmpty()
            ? accepted
            : (accepted.isEmpty() ? "" : accepted + "; ") + "default: " + initial;
    return text.isEmpty() ? "." : " (" + text + ").";
  }
}
