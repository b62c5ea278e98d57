package io.kaiku.app.command;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.ProcessInput;
import io.kaiku.streams.Peer;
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

/**
 * Reads the file of {@code --config} again while the node runs, and has hold of it what can. What
 * was given on the command line stands.
 */
final class ConfigReloader implements Supplier<SortedMap<String, Boolean>> {
  private static final String OPTIONS = "kaiku.options.";

  private final Peer peer;
  private final boolean isRelay;
  private final List<String> arguments;

  /** What options hold, by name. */
  private final Map<String, @Nullable Object> holding;

  /** A node that runs as its command line was read. */
  ConfigReloader(Peer peer, CommandSpec command) {
    this.peer = peer;
    this.isRelay = command.userObject() instanceof RelayCommand;
    this.arguments = command.commandLine().getParseResult().expandedArgs();
    this.holding = values(command);
  }

  /** Does it, and says of each setting that has changed whether it holds now or after a restart. */
  @Override
  public synchronized SortedMap<String, Boolean> get() {
    var again = isRelay ? new RelayCommand() : new NodeCommand();
    var line = new CommandLine(again).setExpandAtFiles(false);
    new OptionDefaults(ProcessInput.environment(), variable -> true).install(line);
    line.parseArgs(arguments.toArray(String[]::new));
    var changed = new TreeMap<>(peer.reload());
    changed.keySet().removeIf(key -> key.startsWith(OPTIONS));
    values(line.getCommandSpec())
        .forEach(
            (name, value) -> {
              if (!Objects.equals(value, holding.get(name))) {
                boolean taken = take(name, again);
                changed.put(OPTIONS + name, taken);
                if (taken) {
                  holding.put(name, value);
                }
              }
            });
    return changed;
  }

  /** What the node runs with, a line for each setting; none of them is a secret, but its file. */
  synchronized List<String> settings() {
    var all = new TreeMap<>(peer.settings());
    holding.forEach(
        (name, value) -> {
          if (value != null) {
            all.put(OPTIONS + name, value.toString());
          }
        });
    return all.entrySet().stream().map(one -> one.getKey() + " = " + one.getValue()).toList();
  }

  /** Returns whether any seed is configured, including by the latest reload. */
  synchronized boolean hasSeeds() {
    return holding.get("seed") instanceof List<?> seeds && !seeds.isEmpty();
  }

  private boolean take(String option, NodeCommand again) {
    switch (option) {
      case "seed" -> peer.seeds(again.seeds().toArray(String[]::new));
      case "log-level" -> Logging.levels(again.logLevels());
      default -> {
        return false;
      }
    }
    return true;
  }

  private static Map<String, @Nullable Object> values(CommandSpec command) {
    var values = new HashMap<String, @Nullable Object>();
    for (OptionSpec option : command.options()) {
      if (!option.usageHelp() && !option.versionHelp()) {
        values.put(option.longestName().substring(2), option.getValue());
      }
    }
    return values;
  }

  /** Does it at each SIGHUP, and says what came of it. */
  void atHangup(Output output) {
    onHangup(
        () -> {
          try {
            get().forEach((key, taken) -> say(output, key, taken));
          } catch (RuntimeException e) {
            var why = String.valueOf(ErrorReporter.cause(e).getMessage());
            output.notice(
                JsonFields.event("reloadFailed").put("message", why),
                () -> "nothing is reloaded: " + why);
          }
        });
  }

  private static void say(Output output, String key, boolean taken) {
    output.notice(
        JsonFields.event("reloaded").put("setting", key).put("taken", taken),
        () -> key + (taken ? " holds now" : " holds after a restart"));
  }

  /** The only class of the JDK that hears signals is not for direct use, and not in every JDK. */
  private static void onHangup(Runnable task) {
    try {
      var signal = Class.forName("sun.misc.Signal");
      var handler = Class.forName("sun.misc.SignalHandler");
      var ours =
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
              .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), ours);
    } catch (ReflectiveOperationException e) {
      Logging.begin();
      org.slf4j.LoggerFactory.getLogger(ConfigReloader.class)
          .warn("SIGHUP cannot be heard here; POST /api/reload does the same", e);
    }
  }
}
