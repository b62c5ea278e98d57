package io.kaiku.app;

import io.kaiku.app.admin.HealthCommand;
import io.kaiku.app.admin.KubernetesDeleteCommand;
import io.kaiku.app.admin.SupportBundleCommand;
import io.kaiku.app.admin.TopCommand;
import io.kaiku.app.admin.TraceCommand;
import io.kaiku.app.cli.ArgumentFiles;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.CommandProvider;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.ListOptions;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.app.cli.TypedText;
import io.kaiku.app.cli.VersionProvider;
import io.kaiku.app.command.CompletionCommand;
import io.kaiku.app.command.DhtCommand;
import io.kaiku.app.command.DiscoverCommand;
import io.kaiku.app.command.DoctorCommand;
import io.kaiku.app.command.IdentifyCommand;
import io.kaiku.app.command.KeyCommand;
import io.kaiku.app.command.ListenCommand;
import io.kaiku.app.command.NodeCommand;
import io.kaiku.app.command.PeersCommand;
import io.kaiku.app.command.PersonaCommand;
import io.kaiku.app.command.PingCommand;
import io.kaiku.app.command.PublishCommand;
import io.kaiku.app.command.RecordsCommand;
import io.kaiku.app.command.RelayCommand;
import io.kaiku.app.command.ReplyCommand;
import io.kaiku.app.command.RequestCommand;
import io.kaiku.app.command.StreamCommand;
import io.kaiku.app.command.SubscribeCommand;
import io.kaiku.app.demo.DemoCommand;
import io.kaiku.app.demo.DemoConsumerCommand;
import io.kaiku.app.demo.DemoPeerCommand;
import io.kaiku.app.durable.DeadLettersCommand;
import io.kaiku.app.durable.GroupCommand;
import io.kaiku.app.durable.OwnersCommand;
import io.kaiku.app.durable.ReplayCommand;
import io.kaiku.app.durable.StoreCommand;
import io.kaiku.app.durable.SubscriptionCommand;
import io.kaiku.app.durable.TableCommand;
import io.kaiku.app.durable.TimersCommand;
import io.kaiku.app.durable.TopicCommand;
import io.kaiku.app.peer.OwnNetwork;
import io.kaiku.app.peer.ProxyMode;
import io.kaiku.app.perf.PerfCommand;
import io.kaiku.app.perf.TrainCommand;
import io.kaiku.app.receipts.ReceiptsCommand;
import io.kaiku.app.telemetry.TelemetryCommands;
import io.kaiku.app.trust.CaCommand;
import io.kaiku.app.trust.CloseCommand;
import io.kaiku.app.trust.PolicyCommand;
import io.kaiku.app.trust.TicketCommand;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ScopeType;

/** The root {@code kaiku} command, which registers the subcommands and sets up their parser. */
@Command(
    name = "kaiku",
    description =
        "A brokerless event bus and libp2p node: publish, subscribe, open streams and inspect"
            + " peers.",
    versionProvider = VersionProvider.class,
    mixinStandardHelpOptions = true,
    scope = ScopeType.INHERIT,
    sortOptions = false,
    usageHelpAutoWidth = true,
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:success",
      "1:the operation failed",
      "2:invalid command line",
      "3:the peer could not start",
      "4:the remote peer is unreachable",
      "5:a durable event was not stored, and may be published again",
      "6:a durable event or a record's entry may or may not be stored",
      "69:no JDK or no Maven was found, or the build failed",
      "130:shut down gracefully on SIGINT",
      "143:shut down gracefully on SIGTERM"
    })
public final class Kaiku {
  private static final Set<String> NEED_ALL_COMMANDS = Set.of("completion", "train");
  private static final Map<String, String> ALIASES = Map.of("topics", "topic");
  private static final Map<String, Class<?>> BUILT_IN = new LinkedHashMap<>();

  static {
    BUILT_IN.put("demo", DemoCommand.class);
    BUILT_IN.put("node", NodeCommand.class);
    BUILT_IN.put("relay", RelayCommand.class);
    BUILT_IN.put("doctor", DoctorCommand.class);
    BUILT_IN.put("health", HealthCommand.class);
    BUILT_IN.put("top", TopCommand.class);
    BUILT_IN.put("trace", TraceCommand.class);
    BUILT_IN.put("support-bundle", SupportBundleCommand.class);
    BUILT_IN.put("pub", PublishCommand.class);
    BUILT_IN.put("sub", SubscribeCommand.class);
    BUILT_IN.put("replay", ReplayCommand.class);
    BUILT_IN.put("topic", TopicCommand.class);
    BUILT_IN.put("table", TableCommand.class);
    BUILT_IN.put("timers", TimersCommand.class);
    BUILT_IN.put("owners", OwnersCommand.class);
    BUILT_IN.put("subscription", SubscriptionCommand.class);
    BUILT_IN.put("dead-letters", DeadLettersCommand.class);
    BUILT_IN.put("group", GroupCommand.class);
    BUILT_IN.put("store", StoreCommand.class);
    BUILT_IN.put("request", RequestCommand.class);
    BUILT_IN.put("reply", ReplyCommand.class);
    BUILT_IN.put("ping", PingCommand.class);
    BUILT_IN.put("identify", IdentifyCommand.class);
    BUILT_IN.put("stream", StreamCommand.class);
    BUILT_IN.put("listen", ListenCommand.class);
    BUILT_IN.put("persona", PersonaCommand.class);
    BUILT_IN.put("telemetry", TelemetryCommands.class);
    BUILT_IN.put("receipts", ReceiptsCommand.class);
    BUILT_IN.put("perf", PerfCommand.class);
    BUILT_IN.put("peers", PeersCommand.class);
    BUILT_IN.put("discover", DiscoverCommand.class);
    BUILT_IN.put("dht", DhtCommand.class);
    BUILT_IN.put("records", RecordsCommand.class);
    BUILT_IN.put("key", KeyCommand.class);
    BUILT_IN.put("ticket", TicketCommand.class);
    BUILT_IN.put("close", CloseCommand.class);
    BUILT_IN.put("ca", CaCommand.class);
    BUILT_IN.put("policy", PolicyCommand.class);
    BUILT_IN.put("completion", CompletionCommand.class);
    BUILT_IN.put("demo-member", DemoPeerCommand.class);
    BUILT_IN.put("demo-consumer", DemoConsumerCommand.class);
    BUILT_IN.put("kubernetes-delete", KubernetesDeleteCommand.class);
    BUILT_IN.put("train", TrainCommand.class);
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
    if (arguments.length > 0 && List.of("demo", "bench", "sim", "train").contains(arguments[0])) {
      OwnNetwork.select();
    }
    return commandLine(arguments).execute(arguments);
  }

  /** Returns the arguments with argument files expanded. */
  static String[] expand(String... typed) {
    // A converter will not do, because picocli reports its failure in a list as an unmatched
    // argument.
    for (int i = 0; i < typed.length; i++) {
      try {
        var unused = TypedText.checked(typed[i]);
      } catch (CommandLine.TypeConversionException e) {
        throw new CommandException(
            ExitCode.USAGE, "argument " + (i + 1) + ": " + e.getMessage(), e);
      }
    }
    return ArgumentFiles.expand(typed, Kaiku::parser);
  }

  /**
   * Returns the command line for these arguments. If they start with the name of a command, only
   * that command is registered: reading the annotations of all commands takes longer than running
   * most of them.
   */
  public static CommandLine commandLine(String[] arguments) {
    var commandLine = parser(arguments);
    var defaults = new OptionDefaults(System.getenv(), Kaiku::isOptionVariable);
    defaults.install(commandLine);
    commandLine.setExecutionStrategy(
        parsed -> {
          ListOptions.rejectUnknownOptions(parsed);
          ProxyMode.prepare(parsed);
          defaults.checkEffects();
          return new CommandLine.RunLast().execute(parsed);
        });
    ErrorReporter.install(commandLine, arguments);
    return commandLine;
  }

  /** Returns a parser that ignores the environment and the configuration file. */
  private static CommandLine parser(String[] arguments) {
    var commandLine = new CommandLine(new Kaiku());
    var first = arguments.length == 0 ? "" : ALIASES.getOrDefault(arguments[0], arguments[0]);
    boolean needsAll = NEED_ALL_COMMANDS.contains(first);
    var commands = needsAll || !BUILT_IN.containsKey(first) ? allCommands() : BUILT_IN;
    if (!needsAll && commands.containsKey(first)) {
      commandLine.addSubcommand(first, commands.get(first));
    } else {
      commands.forEach(commandLine::addSubcommand);
    }
    CommandList.install(commandLine);
    return commandLine.setExpandAtFiles(false).setCaseInsensitiveEnumValuesAllowed(true);
  }

  /** Returns whether this environment variable sets an option of any command. */
  private static boolean isOptionVariable(String name) {
    return commands(parser(new String[0]))
        .flatMap(command -> command.getCommandSpec().options().stream())
        .anyMatch(option -> OptionDefaults.variable(option).equals(name));
  }

  /** Returns the built-in commands, followed by those of each {@link CommandProvider}. */
  private static Map<String, Class<?>> allCommands() {
    var commands = new LinkedHashMap<>(BUILT_IN);
    for (var provider : ServiceLoader.load(CommandProvider.class, Kaiku.class.getClassLoader())) {
      commands.putAll(provider.commands());
    }
    return commands;
  }

  private static Stream<CommandLine> commands(CommandLine parent) {
    return parent.getSubcommands().values().stream()
        .flatMap(command -> Stream.concat(Stream.of(command), commands(command)));
  }
}
