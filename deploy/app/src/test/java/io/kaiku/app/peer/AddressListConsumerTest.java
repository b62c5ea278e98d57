package io.kaiku.app.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.command.RecordsCommand;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

class AddressListConsumerTest {
  @Command(name = "one")
  static class WithParameter {
    @Option(names = "--seed", arity = "1..*", parameterConsumer = AddressListConsumer.class)
    List<String> seeds = new ArrayList<>();

    @Option(names = "--listen", arity = "1..*", parameterConsumer = AddressListConsumer.class)
    List<String> listen = new ArrayList<>();

    @Option(names = "--count")
    int count;

    @Option(names = "--json")
    boolean json;

    @Parameters(paramLabel = "ADDR")
    String target = "";
  }

  @Command(name = "none")
  static class WithoutParameter {
    @Option(names = "--seed", arity = "1..*", parameterConsumer = AddressListConsumer.class)
    List<String> seeds = new ArrayList<>();
  }

  private final WithParameter command = new WithParameter();

  private WithParameter parse(String... arguments) {
    new CommandLine(command).parseArgs(arguments);
    return command;
  }

  @Test
  void anAddressMayPrecedeTheParameterOfACommandMethod() {
    var parsed =
        new CommandLine(new RecordsCommand())
            .parseArgs("read", "--seed", "127.0.0.1:1", "owner/name");

    assertThat(parsed.subcommand().matchedPositionalValue(0, "")).isEqualTo("owner/name");
  }

  @Test
  void consumesAllFollowingAddresses() {
    parse("x:1", "--seed", "a:1", "b:2", "/ip4/1.2.3.4/tcp/5", "--count", "3");

    assertThat(command.seeds).containsExactly("a:1", "b:2", "/ip4/1.2.3.4/tcp/5");
    assertThat(command.target).isEqualTo("x:1");
    assertThat(command.count).isEqualTo(3);
  }

  @Test
  void mayBeRepeated() {
    assertThat(parse("--seed", "a:1", "--seed=b:2", "x:1").seeds).containsExactly("a:1", "b:2");
  }

  @Test
  void leavesTheLastAddressForAMissingParameter() {
    parse("--seed", "a:1", "b:2", "--json");

    assertThat(command.seeds).containsExactly("a:1");
    assertThat(command.target).isEqualTo("b:2");
  }

  @Test
  void consumesAllIfTheParameterFollowsLater() {
    parse("--seed", "a:1", "b:2", "--count", "3", "--listen", "c:3", "d:4", "--json", "x:1");

    assertThat(command.seeds).containsExactly("a:1", "b:2");
    assertThat(command.listen).containsExactly("c:3", "d:4");
    assertThat(command.target).isEqualTo("x:1");
  }

  @Test
  void theValueOfAnotherOptionIsNotAParameter() {
    parse("--seed", "a:1", "x:1", "--listen", "c:3");

    assertThat(command.seeds).containsExactly("a:1");
    assertThat(command.listen).containsExactly("c:3");
    assertThat(command.target).isEqualTo("x:1");
  }

  @Test
  void consumesAllIfTheCommandHasNoParameter() {
    var parameterless = new WithoutParameter();
    new CommandLine(parameterless).parseArgs("--seed", "a:1", "b:2");

    assertThat(parameterless.seeds).containsExactly("a:1", "b:2");
  }

  @Test
  void requiresAtLeastOneAddress() {
    assertThatThrownBy(() -> parse("x:1", "--seed", "--json"))
        .isInstanceOf(CommandLine.ParameterException.class)
        .hasMessage("--seed needs an address");
  }

  @Test
  void consumesTheFirstValueEvenIfInvalid() {
    assertThat(parse("--seed", "nonsense", "x:1").seeds).containsExactly("nonsense");
  }
}
