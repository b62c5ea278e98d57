package io.kaiku.app.cli;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigIncludeContext;
import com.typesafe.config.ConfigIncluder;
import com.typesafe.config.ConfigIncluderFile;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigOriginFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import com.typesafe.config.DefaultConfigLoadingStrategy;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads the file of {@code --config} for every call of {@link ConfigFactory#load()} in the process.
 * The library's own strategy takes the byte order mark of a properties file for a part of its first
 * key, and finds a pipe empty when it reads it again.
 */
public final class ConfigLoader extends DefaultConfigLoadingStrategy {
  static final int MAX_BYTES = 16 << 20;

  private static final String FILE_PROPERTY = "config.file";

  /** The content of the pipes that options have named. */
  private static final Map<Path, Config> PIPES = new ConcurrentHashMap<>();

  /** Makes a file replace {@code application.conf}. */
  static void install(Path file) {
    System.setProperty(FILE_PROPERTY, file.toString());
    System.setProperty("config.strategy", ConfigLoader.class.getName());
    ConfigFactory.invalidateCaches();
  }

  @Override
  public Config parseApplicationConfig(ConfigParseOptions options) {
    String name = System.getProperty(FILE_PROPERTY);
    if (name == null) {
      return super.parseApplicationConfig(options);
    }
    Path file = Path.of(name);
    Config piped = PIPES.get(file);
    return piped != null ? piped : parse(file);
  }

  /** Parses a pipe on the first call, and returns the same content on later ones. */
  static Config parsePipe(Path pipe) {
    return PIPES.computeIfAbsent(pipe, ConfigLoader::parse);
  }

  static boolean isProperties(Path file) {
    return file.toString().toLowerCase(Locale.ROOT).endsWith(".properties");
  }

  static Config parse(Path file) {
    var options = ConfigParseOptions.defaults().setAllowMissing(false);
    if (!isProperties(file)) {
      return ConfigFactory.parseFile(file.toFile(), options.setIncluder(new Includer(null)));
    }
    try (var reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      return ConfigFactory.parseString(
          reader.remainingText(),
          options.setSyntax(ConfigSyntax.PROPERTIES).setOriginDescription(file.toString()));
    } catch (IOException e) {
      throw new ConfigException.IO(
          ConfigOriginFactory.newFile(file.toString()), Causes.reason(e), e);
    }
  }

  /** Reads included properties files, and leaves all others to the library's includer. */
  private record Includer(@Nullable ConfigIncluder fallback)
      implements ConfigIncluder, ConfigIncluderFile {
    @Override
    public ConfigIncluder withFallback(ConfigIncluder next) {
      return fallback == null ? new Includer(next) : this;
    }

    @Override
    public ConfigObject include(ConfigIncludeContext context, String name) {
      var target = context.relativeTo(name);
      String file = target == null ? null : target.origin().filename();
      return file != null && isProperties(Path.of(file))
          ? includeFile(context, new File(file))
          : Objects.requireNonNull(fallback).include(context, name);
    }

    @Override
    public ConfigObject includeFile(ConfigIncludeContext context, File file) {
      return file.canRead() && isProperties(file.toPath())
          ? parse(file.toPath()).root()
          : ConfigFactory.parseFileAnySyntax(file, context.parseOptions()).root();
    }
  }
}
