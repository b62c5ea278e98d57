package io.kaiku.app.cli;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/**
 * The file of {@code --config}: HOCON that stands in the place of {@code application.conf} for the
 * whole process, so that the peer, Pekko and Kamon read it, too.
 */
public final class ConfigFile {
  private static final String ROOT = "kaiku";
  private static final String OPTIONS = ROOT + ".options";
  private static final int MAX_BYTES = 16 << 20;

  private ConfigFile() {}

  /**
   * Reads the file, again if it was read before.
   *
   * @param names of the options that it may set
   * @return what it says of them
   */
  static Config options(Path file, CommandSpec command, Set<String> names) {
    if (!Files.isReadable(file)) {
      throw new ParameterException(
          command.commandLine(),
          "there is no file " + file + " that can be read; correct --config");
    }
    try {
      if (!Files.readAttributes(file, BasicFileAttributes.class).isOther()) {
        var unused = parse(file); // a pipe can be read only once, so it is not checked
      }
      System.setProperty("config.file", file.toString());
      ConfigFactory.invalidateCaches();
      var all = ConfigFactory.load();
      refuseUnknown(ConfigFactory.defaultApplication().resolveWith(all), names);
      return all.hasPath(OPTIONS) ? all.getConfig(OPTIONS) : ConfigFactory.empty();
    } catch (IOException | ConfigException | IllegalArgumentException e) {
      throw new ParameterException(
          command.commandLine(),
          "the file " + file + " cannot be used: " + TextReader.describe(e),
          e);
    }
  }

  /**
   * Parses a HOCON file, which must be UTF-8. The parser silently replaces invalid bytes with
   * U+FFFD; that is accepted in comments and rejected in keys and values, also in included files.
   */
  public static Config parse(Path file) throws IOException {
    try (var reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      if (!reader.charset().equals(StandardCharsets.UTF_8)) {
        throw new IOException("it is encoded in UTF-16; save the file as UTF-8");
      }
      if (reader.remainingText().contains("\0")) {
        throw new IOException("it contains NUL characters; save the file as UTF-8");
      }
    }
    var config =
        ConfigFactory.parseFile(
            file.toFile(), ConfigParseOptions.defaults().setAllowMissing(false));
    requireUtf8("", config.root());
    return config;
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
      // An object that is merged with a substitution cannot be listed, so its own line is reported.
    }
    var origin = value.origin();
    var line = origin.lineNumber() < 0 ? key : "line " + origin.lineNumber();
    throw new IOException(
        line + " of " + origin.filename() + " is not UTF-8; save the file as UTF-8");
  }

  /**
   * Refuses what nobody reads, but for misspelt settings in known sections, which the peer refuses
   * itself, and those of libraries.
   */
  private static void refuseUnknown(Config file, Set<String> options) {
    var reference = ConfigFactory.defaultReferenceUnresolved();
    var ours = reference.withOnlyPath(ROOT).resolve();
    for (var key : keys(file)) {
      var path = ConfigUtil.splitPath(key);
      var section = path.size() < 2 ? "" : path.get(1);
      boolean known =
          !path.getFirst().equals(ROOT)
              ? reference.root().containsKey(path.getFirst())
              : section.equals("options")
                  ? path.size() == 3 && options.contains(path.getLast())
                  : ours.getConfig(ROOT).root().containsKey(section);
      if (!known) {
        List<String> all = new ArrayList<>();
        options.forEach(option -> all.add(OPTIONS + "." + option));
        all.addAll(keys(ours));
        throw new IllegalArgumentException(
            key
                + " is not a setting; "
                + Spelling.closestMatch(key, all)
                    .or(() -> all.stream().filter(one -> one.endsWith("." + key)).findFirst())
                    .map(meant -> "did you mean " + meant + "?")
                    .orElse("reference.conf has them all"));
      }
    }
  }

  private static List<String> keys(Config config) {
    return config.entrySet().stream().map(Map.Entry::getKey).sorted().toList();
  }
}
