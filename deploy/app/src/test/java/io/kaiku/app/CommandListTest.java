package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

class CommandListTest {
  private final CommandLine kaiku = Kaiku.commandLine(new String[0]);

  @Test
  void eachCommandIsListedOnceUnderItsTask() {
    String help = kaiku.getUsageMessage(Ansi.OFF);

    assertThat(help).containsSubsequence("Send and receive:", "\n  pub ", "\n  ca ", "\n  dht ");
    assertThat(kaiku.getSubcommands().values())
        .filteredOn(command -> !command.getCommandSpec().usageMessage().hidden())
        .allSatisfy(
            command ->
                assertThat(help.lines())
                    .filteredOn(line -> line.matches(" {2}" + command.getCommandName() + "[ ,].*"))
                    .hasSize(1));
    assertThat(help.substring(help.indexOf("Other commands:"), help.indexOf("Exit codes:")).lines())
        .filteredOn(line -> line.matches(" {2}\\S.*"))
        .singleElement()
        .asString()
        .startsWith("  completion");
  }

  @Test
  void subcommandsKeepTheirPlainList() {
    assertThat(kaiku.getSubcommands().get("key").getUsageMessage(Ansi.OFF))
        .contains("Commands:")
        .doesNotContain("Other commands:");
  }
}
