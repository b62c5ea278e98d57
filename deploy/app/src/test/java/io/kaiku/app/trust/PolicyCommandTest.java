package io.kaiku.app.trust;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.Kaiku;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.app.testing.TrustFixtures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** How each policy command reports words without an effect. */
@Tag("system")
class PolicyCommandTest {
  private static final String TEXT =
      """
      orders may publish orders;
      reports may subscribe orders.>
      revoke certificate 17583055460752236699539738623704565158
      billing.shop.svc, billing.test.svc may consume invoices
      revoke service billing.shop
      """;

  /** {@link #TEXT} in UTF-16, as release 1.1.0 has signed it. */
  private static final String SIGNED = "src/test/resources/policy-1.1.0-utf16.pem";

  private static final String[] FAULTS = {
    "line 1: 'orders;'", "write 'orders.*'", "may be decimal", "does not revoke billing.shop.svc"
  };

  @TempDir Path directory;

  private KaikuProcess run(String command) {
    return KaikuProcess.run(arguments(command));
  }

  private String[] arguments(String command) {
    return command.replace("@", directory + "/").split(" ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"policy apply @policy", "policy sign @policy @signed"})
  void signingIsRefusedWithEveryFault(String command) throws IOException {
    Files.writeString(directory.resolve("policy"), TEXT);
    String[] arguments = arguments(command);
    var parsed = Kaiku.commandLine(arguments).parseArgs(arguments);

    assertThatThrownBy(() -> new CommandLine.RunLast().execute(parsed))
        .cause()
        .hasMessageContainingAll(FAULTS)
        .isInstanceOfSatisfying(
            CommandException.class, e -> assertThat(e.exitCode()).isEqualTo(ExitCode.USAGE));
  }

  @Test
  void aNodeStartsWithAStoredPolicyAndLogsItsFaults() throws IOException {
    TrustFixtures.createAdministrator(directory.resolve("pki"));
    Path data = Files.createDirectory(directory.resolve("data"));
    Files.copy(Path.of(SIGNED), data.resolve("policy.pem"));
    String command = "node --json --service-certificates @pki/admin --data-dir @data --listen ";
    try (var node = KaikuProcess.start(arguments(command + KaikuProcess.LOOPBACK))) {
      assertThat(node.address()).isNotEmpty();
      node.handle().destroy();

      assertThat(node.stderr()).contains(FAULTS).containsOnlyOnce(FAULTS[0]);
    }
  }

  @Test
  void showPrintsTheTextInUtf8AndTheWarningsApart() {
    KaikuProcess process = run("policy show " + SIGNED);

    assertThat(process.lines()).isEqualTo(TEXT.lines().toList());
    assertThat(process.stderr()).contains(FAULTS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"@policy", SIGNED})
  void explainNamesTheLinesThatFailToGrant(String file) throws IOException {
    Files.writeString(directory.resolve("policy"), TEXT);
    var decision =
        run("policy explain orders publish orders --json --file " + file).event("decision");

    assertThat(decision.path("granted").asBoolean()).isFalse();
    assertThat(decision.path("warnings").toString())
        .contains(FAULTS)
        .contains("shares the default subscription billing");
  }
}
