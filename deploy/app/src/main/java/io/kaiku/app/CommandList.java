package io.kaiku.app;

import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_COMMAND_LIST;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Column;

/** Lists the commands in {@code kaiku --help} by task, with the everyday ones first. */
final class CommandList {
  private static final int NAME_WIDTH = 16;

  private record Task(String heading, List<String> commands) {}

  private static final List<Task> TASKS =
      List.of(
          new Task("Run a node", List.of("demo", "node")),
          new Task("Send and receive", List.of("pub", "sub", "request", "reply")),
          new Task(
              "Watch and diagnose",
              List.of("top", "health", "doctor", "trace", "peers", "ping", "support-bundle")),
          new Task(
              "Manage durable topics",
              List.of(
                  "topic",
                  "table",
                  "timers",
                  "owners",
                  "subscription",
                  "dead-letters",
                  "replay",
                  "group",
                  "store",
                  "bridge")),
          new Task("Secure a network", List.of("ticket", "close", "ca", "policy", "key")),
          new Task(
              "Use libp2p directly",
              List.of(
                  "stream",
                  "listen",
                  "identify",
                  "discover",
                  "dht",
                  "records",
                  "relay",
                  "receipts")),
          new Task("Protect privacy", List.of("persona", "telemetry")),
          new Task("Measure", List.of("perf", "bench", "sim")));

  private CommandList() {}

  /** Replaces the list of the root command, but not those of its subcommands. */
  static void install(CommandLine root) {
    var sections = new LinkedHashMap<>(root.getHelpSectionMap());
    sections.put(SECTION_KEY_COMMAND_LIST_HEADING, help -> "");
    sections.put(SECTION_KEY_COMMAND_LIST, CommandList::render);
    root.getCommandSpec().usageMessage().sectionMap(sections);
  }

  private static String render(Help help) {
    Map<String, Help> remaining = new LinkedHashMap<>();
    help.subcommands().values().forEach(each -> remaining.put(each.commandSpec().name(), each));
    var text = new StringBuilder();
    for (Task task : TASKS) {
      Map<String, Help> listed = new LinkedHashMap<>();
      task.commands.stream()
          .filter(remaining::containsKey)
          .forEach(name -> listed.put(name, remaining.remove(name)));
      text.append(section(help, task.heading, listed));
    }
    return text + section(help, "Other commands", remaining);
  }

  private static String section(Help help, String heading, Map<String, Help> commands) {
    if (commands.isEmpty()) {
      return "";
    }
    int width = help.commandSpec().usageMessage().width();
    var table =
        Help.TextTable.forColumns(
            help.colorScheme(),
            new Column(NAME_WIDTH, 2, Column.Overflow.SPAN),
            new Column(width - NAME_WIDTH, 2, Column.Overflow.WRAP));
    table.indentWrappedLines = 0;
    for (Help command : commands.values()) {
      String[] description = command.commandSpec().usageMessage().description();
      String summary = description.length == 0 ? "" : description[0];
      table.addRowValues(command.commandNamesText(", "), help.ansi().text(summary));
    }
    return help.createHeading("%n%s:%n", heading) + table;
  }
}
