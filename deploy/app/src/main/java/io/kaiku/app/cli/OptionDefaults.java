package io.kaiku.app.cli;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueType;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.proxy.ProxyUrl;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.IDefaultValueProvider;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.TypeConversionException;

/**
 * Supplies the options that are not on the command line. For example, {@code --data-centre} comes
 * from the environment variable {@code KAIKU_DATA_CENTRE}, or else from {@code
 * kaiku.options.data-centre} in the file given by {@code --config}.
 */
public final class OptionDefaults implements IDefaultValueProvider {
  private static final String PREFIX = "KAIKU_";
  private static final Pattern QUOTED = Pattern.compile("([\"']).*\\1", Pattern.DOTALL);

  /**
   * Options whose variables resemble names that deployments may already use, such as KAIKU_KEEPERS.
   */
  private static final Pattern COMMON_WORDS = Pattern.compile("keeper|nats.*");

  private final Map<String, String> environment;
  private final Predicate<String> isReadElsewhere;
  private final Set<String> warnings = new TreeSet<>();

  /** The variable or the key that has supplied each option. */
  private final IdentityHashMap<OptionSpec, String> sources = new IdentityHashMap<>();

  private @Nullable CommandLine installed;
  private String path = "";
  private Config file = ConfigFactory.empty();

  /**
   * Creates a provider that loads the configuration file on first use and caches it.
   *
   * @param isReadElsewhere tests whether another command has an option for a variable
   */
  public OptionDefaults(Map<String, String> environment, Predicate<String> isReadElsewhere) {
    this.environment = environment;
    this.isReadElsewhere = isReadElsewhere;
  }

  /** Makes a command line and its subcommands take their defaults from this provider. */
  public void install(CommandLine commandLine) {
    // Without toggling, picocli sets a flag to the opposite of its default, so that --json would
    // turn off what KAIKU_JSON=true turns on.
    commandLine.setDefaultValueProvider(this).setToggleBooleanFlags(true);
    initialiseFlags(commandLine);
    installed = commandLine;
  }

  /**
   * Sets all flags to false. Toggling reads a flag's value, and a flag that is declared on a method
   * has none yet.
   */
  private static void initialiseFlags(CommandLine commandLine) {
    for (var option : commandLine.getCommandSpec().options()) {
      if (option.type() == boolean.class && option.getValue() == null) {
        option.setValue(false);
      }
    }
    commandLine.getSubcommands().values().forEach(OptionDefaults::initialiseFlags);
  }

  @Override
  public @Nullable String defaultValue(ArgSpec argument) {
    var command = argument.command();
    if (!(argument instanceof OptionSpec option)
        || !isSettable(option)
        || option.hidden()
        || command.commandLine().isUsageHelpRequested()
        || command.usageMessage().hidden()) { // child processes get all options as arguments
      return null;
    }
    var values = values(option);
    if (option.isMultiValue() && !values.isEmpty()) {
      option.setValue(values); // picocli would treat a returned default as one value
      return null;
    }
    return values.isEmpty() ? null : values.getFirst();
  }

  /**
   * Returns whether the arguments of a parsed command have an option, as opposed to its
   * environment.
   */
  public static boolean isTyped(CommandSpec command, String flag) {
    return command.commandLine().getParseResult().expandedArgs().stream()
        .anyMatch(argument -> (argument + "=").startsWith(flag + "="));
  }

  private boolean isSet(String name) {
    return !environment.getOrDefault(variable(name), "").isBlank() || file.hasPath(name);
  }

  /** Returns the name of the environment variable that sets an option. */
  public static String variable(OptionSpec option) {
    return variable(name(option));
  }

  private static String variable(String name) {
    return PREFIX + name.replace('-', '_').toUpperCase(Locale.ROOT);
  }

  /**
   * Rejects the input that would have no effect. A variable that only lacks another option causes a
   * warning instead, because containers with different roles often share one environment. Call it
   * after parsing, because the options decide the log format.
   *
   * @throws ParameterException with every such input
   */
  public void checkEffects() {
    if (installed != null) {
      ParseResult parsed = installed.getParseResult();
      CommandLine command = parsed.asCommandLineList().getLast();
      Set<String> errors = new TreeSet<>();
      for (String problem : IneffectiveOptions.find(parsed, sources)) {
        (problem.startsWith(PREFIX) ? warnings : errors).add(problem);
      }
      if (!command.isUsageHelpRequested() && !command.isVersionHelpRequested()) {
        command.getCommandSpec().options().forEach(option -> checkTypedOnly(option, errors));
      }
      if (!errors.isEmpty()) {
        throw new ParameterException(command, String.join("; ", errors));
      }
    }
    warnings.forEach(warning -> LoggerFactory.getLogger(OptionDefaults.class).warn(warning));
  }

  private void checkTypedOnly(OptionSpec option, Set<String> errors) {
    if (isTypedOnly(option)
        && isSet(name(option))
        && !isTyped(option.command(), option.longestName())) {
      errors.add(
          variable(option)
              + " has no effect, because "
              + option.longestName()
              + " is read only from the command line");
    }
  }

  /** Maps the usual spellings of a boolean to true or false, and returns other text unchanged. */
  public static String normalizeBoolean(String text) {
    return switch (text.strip().toLowerCase(Locale.ROOT)) {
      case "1", "true", "yes", "on" -> "true";
      case "0", "false", "no", "off" -> "false";
      default -> text;
    };
  }

  private List<String> values(OptionSpec option) {
    var value = environment.getOrDefault(variable(option), "");
    if (!value.isBlank()) {
      sources.put(option, variable(option));
      return fromVariable(option, variable(option), value);
    }
    checkSpelling(option);
    var options = file(option.command());
    return options.hasPath(name(option)) ? fromFile(option, name(option), options) : List.of();
  }

  private List<String> fromVariable(OptionSpec option, String variable, String value) {
    try {
      var unused = TypedText.checked(value);
    } catch (TypeConversionException e) {
      throw new ParameterException(
          option.command().commandLine(), variable + ": " + e.getMessage(), e);
    }
    var values = parse(option, value.strip());
    if (Stream.concat(Stream.of(value.strip()), values.stream())
        .anyMatch(QUOTED.asMatchPredicate())) {
      throw new ParameterException(
          option.command().commandLine(),
          "the quotes in "
              + variable
              + "="
              + ProxyUrl.redact(value)
              + " would be part of the value; remove them (docker --env-file does not remove"
              + " quotes)");
    }
    return values;
  }

  private List<String> fromFile(OptionSpec option, String name, Config options) {
    sources.put(option, "kaiku.options." + name);
    var setting = options.getValue(name);
    try {
      boolean isList =
          setting.valueType() == ConfigValueType.LIST
              || setting.valueType() == ConfigValueType.OBJECT; // topic.0, topic.1, ...
      return option.isMultiValue() && isList
          ? options.getStringList(name)
          : parse(option, options.getString(name));
    } catch (ConfigException.WrongType e) {
      throw new ParameterException(
          option.command().commandLine(),
          setting.origin().description()
              + ": kaiku.options."
              + name
              + " must be "
              + (option.isMultiValue() ? "a list of strings" : "a single value"),
          e);
    }
  }

  /** Parses text from the environment or the file. Commas or white space separate list items. */
  private static List<String> parse(OptionSpec option, String text) {
    if (option.isMultiValue()) {
      return Stream.of(text.split("[\\s,]+")).filter(item -> !item.isEmpty()).toList();
    }
    return List.of(option.typeInfo().isBoolean() ? normalizeBoolean(text) : text);
  }

  /**
   * Rejects a variable that no option reads and that looks like a misspelling of this option's
   * variable. One that resembles a common word causes a warning instead.
   */
  private void checkSpelling(OptionSpec option) {
    var suggestion = "; did you mean " + variable(option) + "?";
    var misspelt = similarUnknownVariable(option.command(), variable(option)).orElse(null);
    if (misspelt != null && COMMON_WORDS.matcher(name(option)).matches()) {
      warnings.add("Ignoring the unknown environment variable " + misspelt + suggestion);
    } else if (misspelt != null) {
      throw new ParameterException(
          option.command().commandLine(), "unknown environment variable " + misspelt + suggestion);
    }
  }

  private Optional<String> similarUnknownVariable(CommandSpec command, String expected) {
    var known = options(command).map(OptionDefaults::variable).collect(Collectors.toSet());
    var unknown = new TreeSet<String>();
    for (var variable : environment.keySet()) {
      if (variable.startsWith(PREFIX) && !known.contains(variable)) {
        unknown.add(variable);
      }
    }
    return Spelling.closestMatch(expected, unknown).filter(isReadElsewhere.negate());
  }

  /** Returns the options in the file of {@code --config}, reading it when its path is new. */
  private Config file(CommandSpec command) {
    var option = command.findOption("--config");
    if (option != null) {
      var given = option.<@Nullable Path>getValue();
      var current =
          given == null ? environment.getOrDefault(variable(option), "").strip() : "" + given;
      if (!current.equals(path)) {
        // Picocli ignores a failure while it reads a flag, so the next option must fail again.
        file = ConfigFile.options(Path.of(current), command, names(command));
        path = current;
      }
    }
    return file;
  }

  private static Set<String> names(CommandSpec command) {
    return options(command)
        .map(OptionDefaults::name)
        .filter(name -> !name.equals("config"))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Stream<OptionSpec> options(CommandSpec command) {
    return command.options().stream().filter(OptionDefaults::isSettable);
  }

  /**
   * Returns whether the environment or the file may set an option. That excludes {@code --help} and
   * {@code --version}, because a container image may well define {@code KAIKU_VERSION}.
   */
  private static boolean isSettable(OptionSpec option) {
    return !option.usageHelp() && !option.versionHelp() && !isTypedOnly(option);
  }

  private static boolean isTypedOnly(OptionSpec option) {
    return option.userObject() instanceof Field field
        && (field.isAnnotationPresent(TypedOnly.class)
            || field.getDeclaringClass().isAnnotationPresent(TypedOnly.class));
  }

  private static String name(OptionSpec option) {
    return option.longestName().substring("--".length());
  }
}
