package io.kaiku.app.cli;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.streams.internal.spi.CommandSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/**
 * Loads the HOCON file given by {@code --config}. It replaces {@code application.conf} for the
 * whole process, so the peer, Pekko and Kamon read it too.
 */
public final class ConfigFile {
  private static final String ROOT = "kaiku";
  private static final String OPTIONS = ROOT + ".options";
  private static final String FILE = "kaiku-config-file";
  private static final Pattern LONE_CR = Pattern.compile("\\r[^\\r\\n]");

  private ConfigFile() {}

  /**
   * Loads or reloads the file.
   *
   * @param names the names of the options that the file may set
   * @return the section {@code kaiku.options}
   */
  static Config options(Path file, CommandSpec command, Set<String> names) {
    if (!Files.isReadable(file)) {
      throw new ParameterException(
          command.commandLine(),
          "the file " + file + " does not exist or is not readable; correct --config");
    }
    try {
      var unused = parse(file);
      ConfigLoader.install(file);
      var all = CommandSettings.load();
      // Config.resolveWith fails where a substitution overrides an earlier value of the file.
      var nested = ConfigFactory.defaultApplication().atKey(FILE).withFallback(all);
      rejectUnknown(nested.resolve().getConfig(FILE), names);
      return all.hasPath(OPTIONS) ? all.getConfig(OPTIONS) : ConfigFactory.empty();
    } catch (ConfigException quotesASecret) {
      throw new ParameterException(
          command.commandLine(), "cannot load " + file + ": " + describe(quotesASecret));
    } catch (IOException | IllegalArgumentException e) {
      throw new ParameterException(
          command.commandLine(), "cannot load " + file + ": " + Causes.reason(e), e);
    }
  }

  /**
   * Parses a properties file, or a HOCON file in UTF-8. The parser silently replaces invalid bytes
   * with U+FFFD; that is accepted in comments and rejected in keys and values, also in included
   * files.
   */
  public static Config parse(Path file) throws IOException {
    try {
      if (Files.readAttributes(file, BasicFileAttributes.class).isOther()) {
        return ConfigLoader.parsePipe(
            file); // it can be read only once, so its bytes are not checked
      }
      checkEncoding(file);
      var config = ConfigLoader.parse(file);
      requireUtf8("", config.root());
      return config;
    } catch (ConfigException quotesASecret) {
      throw new IOException(describe(quotesASecret));
    }
  }

  private static void checkEncoding(Path file) throws IOException {
    try (var reader = TextReader.of(Files.newInputStream(file), ConfigLoader.MAX_BYTES)) {
      if (!reader.charset().equals(StandardCharsets.UTF_8) && !ConfigLoader.isProperties(file)) {
        throw new IOException("it is encoded in UTF-16; save the file as UTF-8");
      }
      if (reader.remainingText().contains("\0")) {
        throw new IOException("it contains NUL characters; save the file as UTF-8");
      }
    }
    // HOCON would read the lines after a comment as a part of that comment.
    if (!ConfigLoader.isProperties(file)
        && LONE_CR.matcher(Files.readString(file, StandardCharsets.ISO_8859_1)).find()) {
      throw new IOException("a line ends with CR alone; save the file with LF or CRLF");
    }
  }

  /** Parses a file like {@link #parse}, and replaces its substitutions. */
  public static Config resolve(Path file) throws IOException {
    try {
      return parse(file).resolve();
    } catch (ConfigException quotesASecret) {
      throw new IOException(describe(quotesASecret));
    }
  }

  /**
   * Describes an error without any value. The library's messages quote the offending text or the
   * resolved settings, which can be secrets, so the exception must not become a cause either.
   */
  private static String describe(ConfigException error) {
    var origin = error.origin();
    var position = origin == null ? "" : " at " + origin.description();
    return switch (error) {
      // These two name only files and keys.
      case ConfigException.IO unreadable -> String.valueOf(error.getMessage());
      case ConfigException.UnresolvedSubstitution missing -> String.valueOf(error.getMessage());
      case ConfigException.WrongType mismatch ->
          "a value has the wrong type" + position + "; text, lists and objects cannot be joined";
      case ConfigException.BugOrBroken internal ->
          "its substitutions cannot be resolved; replace those that refer to each other";
      default ->
          "invalid HOCON syntax"
              + position
              + "; check that this is a configuration file, and its quotes and braces";
    };
  }

  private static void requireUtf8(String key, ConfigValue value) throws IOException {
    if (!(key + value.render(ConfigRenderOptions.concise())).contains("\uFFFD")) {
      return;
    }
    try {
      if (value instanceof ConfigObject object) {
        for (var entry : object.entrySet()) {
          requireUtf8(entry.getKey(), entry.getValue());
        }
      } else if (value instanceof ConfigList list) {
        for (var item : list) {
          requireUtf8("", item);
        }
      }
    } catch (ConfigException.NotResolved e) {
      // The entries of an object with an unresolved substitution cannot be iterated, so the error
      // below names the line of the object instead of the line of the invalid entry.
    }
    var origin = value.origin();
    var line = origin.lineNumber() < 0 ? key : "line " + origin.lineNumber();
    throw new IOException(
        line
            + " of "
            + Objects.requireNonNullElse(origin.filename(), origin.description())
            + " is not UTF-8; save the file as UTF-8");
  }

  /**
   * Rejects unknown sections and options. Unknown keys within a known section are left to the peer,
   * and the settings of libraries are not checked.
   */
  private static void rejectUnknown(Config file, Set<String> options) {
    var reference = ConfigFactory.defaultReferenceUnresolved();
    var kaiku = reference.withOnlyPath(ROOT).resolve();
    for (var key : keys(file)) {
      var path = ConfigUtil.splitPath(key);
      var section = path.size() < 2 ? "" : path.get(1);
      boolean known =
          !path.getFirst().equals(ROOT)
              ? reference.root().containsKey(path.getFirst())
              : section.equals("options")
                  ? path.size() == 3 && options.contains(path.getLast())
                  : kaiku.getConfig(ROOT).root().containsKey(section);
      if (!known) {
        List<String> all = new ArrayList<>();
        options.forEach(option -> all.add(OPTIONS + "." + option));
        all.addAll(keys(kaiku));
        throw new IllegalArgumentException(
            key
                + " is not a setting; "
                + Spelling.closestMatch(key, all)
                    .or(
                        () ->
                            all.stream()
                                .filter(candidate -> candidate.endsWith("." + key))
                                .findFirst())
                    .map(suggestion -> "did you mean " + suggestion + "?")
                    .orElse("see reference.conf for all settings"));
      }
    }
  }

  private static List<String> keys(Config config) {
    return config.entrySet().stream().map(Map.Entry::getKey).sorted().toList();
  }
}
