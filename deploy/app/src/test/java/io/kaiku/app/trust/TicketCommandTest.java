package io.kaiku.app.trust;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.core.TicketText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("system")
class TicketCommandTest {
  @TempDir private Path home;

  private String[] with(String variable, String command) {
    return Stream.concat(
            Stream.of("-E" + variable, "-EKAIKU_TRUST_HOME=" + home),
            Stream.of(command.split(" ", -1)))
        .toArray(String[]::new);
  }

  private KaikuProcess succeed(String variable, String command) {
    KaikuProcess process = KaikuProcess.run(with(variable, command));
    assertThat(process.exitCode()).as("%s", process).isZero();
    return process;
  }

  private String ticket(String service, String seed) throws IOException {
    return "KAIKU_TICKET="
        + NetworkDirectory.find(home, "").orElseThrow().issue(service, List.of(seed));
  }

  @Test
  void aTicketIsAllThatAServiceNeedsUntilItIsRevoked() throws IOException {
    String own =
        "KAIKU_TICKET=" + succeed("KAIKU_SEED=127.0.0.1:1", "ticket keeper").lines().getFirst();
    String node =
        "node --json --keep orders --listen "
            + KaikuProcess.LOOPBACK
            + " --data-dir "
            + home.resolve("data");
    String billing;
    try (var keeper = KaikuProcess.start(with(own, node))) {
      billing = ticket("billing", keeper.address());
      assertThat(succeed(billing, "pub orders tea").lines())
          .anyMatch(line -> line.contains("stored"));

      assertThat(succeed(own, "ticket revoke billing --seed " + keeper.address()).lines())
          .singleElement()
          .asString()
          .endsWith("billing  revoked");
      Path policy = Files.writeString(home.resolve("policy"), "keeper may keep *\n* may publish *");
      assertThat(succeed(ticket("admin", keeper.address()), "policy apply " + policy).lines())
          .anyMatch(line -> line.contains("still revokes certificate"));
    }

    try (var keeper = KaikuProcess.start(with(own, node))) {
      KaikuProcess refused =
          KaikuProcess.run(with(billing, "pub orders tea --seed " + keeper.address()));
      assertThat(refused.exitCode()).isNotZero();
      assertThat(refused.stderr())
          .contains("has revoked this certificate of billing")
          .doesNotContain("kaikuticket");
    }
  }

  @Test
  void aTicketInTheWrongPlaceIsNotRepeatedInTheError() {
    String ticket = succeed("KAIKU_SEED=127.0.0.1:1", "ticket billing").lines().getFirst();

    for (String command : List.of("pub orders tea --seed ", "node ", "ping ")) {
      assertThat(KaikuProcess.run(with("KAIKU_JSON=false", command + ticket)).stderr())
          .contains("<a ticket>")
          .doesNotContain(ticket.substring(40, 80));
    }
  }

  @Test
  void tenProcessesThatFoundANetworkAtOnceEndWithOneCa() throws Exception {
    List<KaikuProcess> founders =
        Stream.generate(() -> KaikuProcess.start(with("KAIKU_SEED=127.0.0.1:1", "ticket")))
            .limit(10)
            .toList();

    Set<Object> authorities = new HashSet<>();
    for (KaikuProcess founder : founders) {
      assertThat(founder.exitCode()).as("%s", founder).isZero();
      authorities.add(TicketText.parse(founder.lines().getFirst()).getAuthoritiesList());
    }
    assertThat(authorities).hasSize(1);
    assertThat(NetworkDirectory.find(home, "").orElseThrow().tickets()).hasSize(10);
  }

  @Test
  void aTicketThatFailedToLoadDoesNotLeaveAPeerOpen() {
    KaikuProcess node =
        KaikuProcess.run(with("KAIKU_TICKET=", "node --listen " + KaikuProcess.LOOPBACK));

    assertThat(node.exitCode()).isNotZero();
    assertThat(node.stderr()).contains("KAIKU_TICKET", "it is empty");
  }
}
