package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class KaikuTest {
  @Test
  void registeredNamesMatchTheAnnotations() {
    all().forEach((name, command) -> assertThat(command.getCommandSpec().names()).contains(name));
  }

  @Test
  void aCommandHasTheSameUsageWhenRegisteredAlone() {
    all()
        .forEach(
            (name, command) -> {
              var alone = Kaiku.commandLine(new String[] {name}).getSubcommands().get(name);
              assertThat(alone.getUsageMessage()).isEqualTo(command.getUsageMessage());
              assertThat(alone.getSubcommands().keySet())
                  .isEqualTo(command.getSubcommands().keySet());
            });
  }

  @Test
  void onlyTheInvokedCommandIsRegistered() {
    assertThat(Kaiku.commandLine(new String[] {"ping", "x"}).getSubcommands())
        .containsOnlyKeys("ping");
  }

  @Test
  void completionRegistersAllCommands() {
    assertThat(Kaiku.commandLine(new String[] {"completion"}).getSubcommands().keySet())
        .isEqualTo(all().keySet());
  }

  private static Map<String, CommandLine> all() {
    return Kaiku.commandLine(new String[0]).getSubcommands();
  }
}
