package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

class FlagsTest {
  /** Picocli toggles a flag, and throws if the flag has no value to toggle. */
  @Test
  void everyFlagOfEveryCommandStartsAsFalse() {
    List<OptionSpec> flags =
        options(Kaiku.commandLine(new String[0])).filter(o -> o.typeInfo().isBoolean()).toList();

    assertThat(flags).extracting(OptionSpec::longestName).contains("--verbose", "--json");
    assertThat(flags)
        .allSatisfy(flag -> assertThat(flag.<Boolean>getValue()).as(flag.longestName()).isFalse());
  }

  @Test
  @Tag("system")
  void verboseLogsToStderr() {
    var quiet = KaikuProcess.run("ping", "/ip4/127.0.0.1/tcp/1");
    var verbose = KaikuProcess.run("ping", "/ip4/127.0.0.1/tcp/1", "--verbose");

    assertThat(verbose.exitCode()).as(verbose.stderr()).isEqualTo(quiet.exitCode());
    assertThat(verbose.stderr().lines().count()).isGreaterThan(quiet.stderr().lines().count());
  }

  private static Stream<OptionSpec> options(CommandLine command) {
    return Stream.concat(
        command.getCommandSpec().options().stream(),
        command.getSubcommands().values().stream().flatMap(FlagsTest::options));
  }
}
