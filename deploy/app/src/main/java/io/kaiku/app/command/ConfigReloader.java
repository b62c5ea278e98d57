package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.lang.reflect.Proxy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

/**
 * Reloads the {@code --config} file of a running node and applies the settings that can change at
 * run time. Options on the command line keep their precedence.
 */
final class ConfigReloader implements Supplier<SortedMap<String, Boolean>> {
  private static final String OPTIONS = "kaiku.options.";
  private static final String SEED = "seed";
  private static final String LOG_LEVEL = "log-level";

  /**
   * What {@link Peer#reload} blames if the settings name an unusable file that is not yet in use.
   */
  private static final String INVALID_SETTINGS = "config";

  private final CommandPeer live;
  private final Peer peer;
  private final boolean isRelay;
  private final List<String> arguments;

  /** The effective value of each option, by name. */
  private final Map<String, @Nullable Object> effective;

  /** Creates a reloader for a node that was started with this parsed command. */
  ConfigReloader(CommandPeer live, CommandSpec command) {
    this.live = live;
    this.peer = live.peer();
    this.isRelay = command.userObject() instanceof RelayCommand;
    this.arguments = command.commandLine().getParseResult().expandedArgs();
    this.effective = values(command);
  }

  /**
   * Reloads the file, and maps each changed key to true if it was applied or false if it needs a
   * restart. An unusable file causes an exception after the other files have been applied.
   */
  @Override
  public synchronized SortedMap<String, Boolean> get() {
    var reparsed = isRelay ? new RelayCommand() : new NodeCommand();
    var line = new CommandLine(reparsed).setExpandAtFiles(false);
    var defaults = new OptionDefaults(System.getenv(), variable -> true);
    defaults.install(line);
    PeerBuilder next;
    try {
      line.parseArgs(arguments.toArray(String[]::new));
      defaults.checkEffects();
      next = reparsed.checkedBuilder(live, needingRestart(line.getCommandSpec()));
    } catch (RuntimeException e) {
      RuntimeException invalid =
          e instanceof ParameterException
              ? new CommandException(ExitCode.USAGE, Causes.describe(e), e)
              : e;
      try {
        peer.reloadMembers();
      } catch (KaikuException.Misconfigured unusable) {
        invalid.addSuppressed(unusable);
      }
      throw invalid;
    }
    var changed = new TreeMap<String, Boolean>();
    try {
      changed.putAll(peer.reload(next));
    } catch (KaikuException.Misconfigured e) {
      if (e.getCause() instanceof UnusableFileException && !e.setting().equals(INVALID_SETTINGS)) {
        applyOptions(line.getCommandSpec(), reparsed, changed);
      }
      throw e;
    }
    changed.keySet().removeIf(key -> key.startsWith(OPTIONS));
    applyOptions(line.getCommandSpec(), reparsed, changed);
    return changed;
  }

  private List<String> needingRestart(CommandSpec command) {
    return values(command).entrySet().stream()
        .filter(option -> !List.of(SEED, LOG_LEVEL).contains(option.getKey()))
        .filter(option -> !Objects.equals(option.getValue(), effective.get(option.getKey())))
        .map(Map.Entry::getKey)
        .toList();
  }

  private void applyOptions(
      CommandSpec command, NodeCommand reparsed, Map<String, Boolean> changed) {
    values(command)
        .forEach(
            (name, value) -> {
              if (!Objects.equals(value, effective.get(name))) {
                boolean applied = apply(name, reparsed);
                changed.put(OPTIONS + name, applied);
                if (applied) {
                  effective.put(name, value);
                }
              }
            });
  }

  /**
   * Returns the effective settings, one per line. Secrets appear only as the names of their files.
   */
  synchronized List<String> settings() {
    var all = new TreeMap<>(peer.settings());
    effective.forEach(
        (name, value) -> {
          if (value != null) {
            all.put(
                OPTIONS + name,
                name.equals("proxy") ? ProxyUrl.redact(value.toString()) : value.toString());
          }
        });
    return all.entrySet().stream().map(entry -> entry.getKey() + " = " + entry.getValue()).toList();
  }

  /**
   * Returns whether any seed is configured, including by the latest reload. Those of a ticket count
   * only if one is another peer, because the first node of a network is its own seed.
   */
  synchronized boolean hasSeeds() {
    return (effective.get(SEED) instanceof List<?> seeds && !seeds.isEmpty())
        || peer.runtime().isIsolated();
  }

  private boolean apply(String option, NodeCommand reparsed) {
    switch (option) {
      case SEED -> peer.seeds(reparsed.seeds().toArray(String[]::new));
      case LOG_LEVEL -> Logging.setLevels(reparsed.logLevels());
      default -> {
        return false;
      }
    }
    return true;
  }

  private static Map<String, @Nullable Object> values(CommandSpec command) {
    var values = new HashMap<String, @Nullable Object>();
    for (OptionSpec option : command.options()) {
      if (!option.usageHelp() && !option.versionHelp() && !option.hidden()) {
        values.put(option.longestName().substring(2), option.getValue());
      }
    }
    return values;
  }

  /** Reloads on each SIGHUP and prints the result. */
  void reloadOnSighup(Output output) {
    onSighup(
        () -> {
          try {
            get().forEach((key, applied) -> printChange(output, key, applied));
          } catch (RuntimeException e) {
            var message = Causes.describe(e);
            output.notice(
                JsonFields.event("reloadFailed").put("message", message),
                () ->
                    "reload failed for a file, whose previous content stays in effect: " + message);
          }
        });
  }

  private static void printChange(Output output, String key, boolean applied) {
    output.notice(
        JsonFields.event("reloaded").put("setting", key).put("taken", applied),
        () -> key + (applied ? " was applied" : " takes effect after a restart"));
  }

  /**
   * Installs a SIGHUP handler. It uses reflection because {@code sun.misc.Signal} is unsupported
   * and may be absent.
   */
  private static void onSighup(Runnable task) {
    try {
      var signal = Class.forName("sun.misc.Signal");
      var handler = Class.forName("sun.misc.SignalHandler");
      var proxy =
          Proxy.newProxyInstance(
              ConfigReloader.class.getClassLoader(),
              new Class<?>[] {handler},
              (self, method, arguments) -> {
                task.run();
                return null;
              });
      var unused =
          signal
              .getMethod("handle", signal, handler)
              .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), proxy);
    } catch (ReflectiveOperationException e) {
      Logging.initialize();
      org.slf4j.LoggerFactory.getLogger(ConfigReloader.class)
          .warn("Cannot handle SIGHUP on this JVM; use POST /api/reload instead", e);
    }
  }
}
