package io.kaiku.app.peer;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.proxy.ProxyUrl;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;

/** What a proxy means for the process, beyond its peer. */
public final class ProxyMode {
  private static final String KAMON_HOST = "kamon.environment.host";

  private ProxyMode() {}

  /**
   * Keeps Kamon from looking up the name of this host, if the command uses a proxy. Kamon does that
   * when its class is loaded, so this must run before the command.
   *
   * @throws ParameterException if {@code --proxy} precedes a subcommand, which would not see it
   */
  public static void prepare(ParseResult parsed) {
    for (var parent = parsed; parent.hasSubcommand(); parent = parent.subcommand()) {
      if (parent.hasMatchedOption("--proxy")) {
        throw new ParameterException(
            parent.commandSpec().commandLine(),
            "--proxy must follow the subcommand " + parent.subcommand().commandSpec().name());
      }
    }
    boolean proxied =
        parsed.asCommandLineList().stream()
            .map(line -> line.getCommandSpec().findOption("--proxy"))
            .anyMatch(option -> option != null && isOn(option.getValue()));
    if (proxied && setting(KAMON_HOST).equals("auto")) {
      System.setProperty(KAMON_HOST, "localhost");
      ConfigFactory.invalidateCaches();
    }
  }

  /** Returns whether the process is meant to use a proxy, for a command without that option. */
  public static boolean isInEnvironment() {
    return !System.getenv().getOrDefault("KAIKU_PROXY", "").isBlank()
        || !System.getProperty(ProxyUrl.SETTING, "").isEmpty();
  }

  /** Returns whether the value of {@code --proxy} or the settings name a proxy. */
  public static boolean isOn(@Nullable String option) {
    return option != null || !setting(ProxyUrl.SETTING).isEmpty();
  }

  private static String setting(String key) {
    try {
      return ConfigFactory.load().getString(key);
    } catch (ConfigException reportedWhenThePeerStarts) {
      return "";
    }
  }
}
