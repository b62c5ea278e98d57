package io.kaiku.app.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.cli.OptionDefaults;
import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class TypedOptionsTest {
  @Test
  void theEnvironmentNeitherChangesNorDeletesATopic() {
    var defaults =
        new OptionDefaults(
            Map.of(
                "KAIKU_MAX_AGE",
                "1d",
                "KAIKU_FORCE",
                "true",
                "KAIKU_YES",
                "true",
                "KAIKU_ADMIN",
                "9100"),
            name -> false);
    var commands = new CommandLine(new TopicCommand()).getSubcommands();

    Map.of("change", "--max-age", "convert", "--force", "delete", "--yes")
        .forEach(
            (name, option) -> {
              var command = commands.get(name).getCommandSpec();
              assertThat(defaults.defaultValue(command.findOption(option))).as(option).isNull();
              assertThat(defaults.defaultValue(command.findOption("--admin"))).isEqualTo("9100");
            });
  }
}
