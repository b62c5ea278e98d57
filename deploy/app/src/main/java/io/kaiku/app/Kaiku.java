package io.kaiku.app;

import io.kaiku.app.admin.HealthCommand;
import io.kaiku.app.admin.SupportBundleCommand;
import io.kaiku.app.admin.TopCommand;
import io.kaiku.app.admin.TraceCommand;
import io.kaiku.app.bench.BenchCommand;
import io.kaiku.app.bench.PerfCommand;
import io.kaiku.app.bench.TrainCommand;
import io.kaiku.app.bench.WorkerCommand;
import io.kaiku.app.bench.floor.FloorCommand;
import io.kaiku.app.cli.ArgumentFiles;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.app.cli.ProcessInput;
import io.kaiku.app.command.CompletionCommand;
import io.kaiku.app.command.DhtCommand;
import io.kaiku.app.command.DiscoverCommand;
import io.kaiku.app.command.DoctorCommand;
import io.kaiku.app.command.IdentifyCommand;
import io.kaiku.app.command.KeyCommand;
import io.kaiku.app.command.ListenCommand;
import io.kaiku.app.command.NodeCommand;
import io.kaiku.app.command.PeersCommand;
import io.kaiku.app.command.PingCommand;
import io.kaiku.app.command.PubCommand;
import io.kaiku.app.command.RelayCommand;
import io.kaiku.app.command.StreamCommand;
import io.kaiku.app.command.SubCommand;
import io.kaiku.app.demo.DemoCommand;
import io.kaiku.app.demo.DemoPeerCommand;
import io.kaiku.app.sim.SimCommand;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ScopeType;

/** The command line: its commands, and what they have in common. */
@Command(
    name = "kaiku",
    description =
        "An internet of peers: substreams, topics and a broker-less event bus over libp2p.",
    versionProvider = Version.class,
    mixinStandardHelpOptions = true,
    scope = ScopeType.INHERIT,
    sortOptions = false,
    usageHelpAutoWidth = true,
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:success",
      "1:what was asked for did not succeed",
      "2:the command line is wrong",
      "3:the peer could not start",
      "4:the other peer could not be reached",
      "69:no JDK or no Maven was found, or the build failed",
      "130:ended by SIGINT, in order",
      "143:ended by SIGTERM, in order"
    })
final class Kaiku {
  private static final Set<String> NEED_ALL = Set.of("completion", "train");
  private static final Map<String, Class<?>> COMMANDS = new LinkedHashMap<>();

  static {
    COMMANDS.put("demo", DemoCommand.class);
    COMMANDS.put("node", NodeCommand.class);
    COMMANDS.put("relay", RelayCommand.class);
    COMMANDS.put("doctor", DoctorCommand.class);
    COMMANDS.put("health", HealthCommand.class);
    COMMANDS.put("top", TopCommand.class);
    COMMANDS.put("trace", TraceCommand.class);
    COMMANDS.put("support-bundle", SupportBundleCommand.class);
    COMMANDS.put("pub", PubCommand.class);
    COMMANDS.put("sub", SubCommand.class);
    COMMANDS.put("ping", PingCommand.class);
    COMMANDS.put("identify", IdentifyCommand.class);
    COMMANDS.put("stream", StreamCommand.class);
    COMMANDS.put("listen", ListenCommand.class);
    COMMANDS.put("perf", PerfCommand.class);
    COMMANDS.put("peers", PeersCommand.class);
    COMMANDS.put("discover", DiscoverCommand.class);
    COMMANDS.put("dht", DhtCommand.class);
    COMMANDS.put("key", KeyCommand.class);
    COMMANDS.put("bench", BenchCommand.class);
    COMMANDS.put("sim", SimCommand.class);
    COMMANDS.put("completion", CompletionCommand.class);
    COMMANDS.put("demo-member", DemoPeerCommand.class);
    COMMANDS.put("bench-worker", WorkerCommand.class);
    COMMANDS.put("bench-floor", FloorCommand.class);
    COMMANDS.put("train", TrainCommand.class);
  }

  private Kaiku() {}

  /** Runs one command and returns its exit code. */
  static int execute(String[] typed) {
    String[] arguments;
    try {
      arguments = expand(typed);
    } catch (CommandException e) {
      return ErrorReporter.report(e, parser(typed), typed);
    }
    return commandLine(arguments).execute(arguments);
  }

  /** Returns the arguments with argument files expanded. */
  static String[] expand(String... typed) {
    return ArgumentFiles.expand(typed, Kaiku::parser);
  }

  /**
   * The command line for these arguments. It knows one command only if they begin with its name: to
   * read the options of all takes longer than most commands.
   */
  static CommandLine commandLine(String[] arguments) {
    var commandLine = parser(arguments);
    var defaults = new OptionDefaults(ProcessInput.environment(), Kaiku::isVariable);
    defaults.install(commandLine);
    commandLine
        .registerConverter(String.class, ProcessInput::text)
        .setExecutionStrategy(
            parsed -> {
              defaults.logWarnings();
              return new CommandLine.RunLast().execute(parsed);
            });
    ErrorReporter.handle(commandLine, arguments);
    return commandLine;
  }

  /** Returns a command line that reads nothing but its arguments. */
  private static CommandLine parser(String[] arguments) {
    var commandLine = new CommandLine(new Kaiku());
    var first = arguments.length == 0 ? "" : arguments[0];
    var only = NEED_ALL.contains(first) ? null : COMMANDS.get(first);
    if (only == null) {
      COMMANDS.forEach(commandLine::addSubcommand);
    } else {
      commandLine.addSubcommand(first, only);
    }
    return commandLine.setExpandAtFiles(false).setCaseInsensitiveEnumValuesAllowed(true);
  }

  /** Whether an option of any command is set by this environment variable. */
  private static boolean isVariable(String name) {
    var commandLine = new CommandLine(new Kaiku());
    COMMANDS.forEach(commandLine::addSubcommand);
    return commands(commandLine)
        .flatMap(command -> command.getCommandSpec().options().stream())
        .anyMatch(option -> OptionDefaults.variable(option).equals(name));
  }

  private static Stream<CommandLine> commands(CommandLine above) {
    return above.getSubcommands().values().stream()
        .flatMap(command -> Stream.concat(Stream.of(command), commands(command)));
  }
}
