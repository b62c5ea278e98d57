package io.kaiku.app.trust;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("system")
class ServiceCommandsTest {
  private static final String SHOP =
      """
      keeper may keep *\nadmin may manage *
      orders  may publish orders
      billing may consume orders
      """;

  @TempDir Path directory;

  /** In a command, {@code @} stands for the directory, and {@code as NAME} for a certificate. */
  private String[] arguments(String command) {
    return command
        .replace(" as ", " --service-certificates @pki/")
        .replace("@", directory + "/")
        .split(" ");
  }

  private KaikuProcess run(String command) {
    return KaikuProcess.run(arguments(command));
  }

  private KaikuProcess succeed(String command) {
    KaikuProcess process = run(command);
    assertThat(process.exitCode()).as("%s", process).isZero();
    return process;
  }

  private void assertFails(String command, String reason) {
    KaikuProcess process = run(command);
    assertThat(process.exitCode()).as("%s", process).isNotZero();
    assertThat(process.stderr()).contains(reason);
  }

  private void writePolicy(String text) throws IOException {
    Files.writeString(directory.resolve("shop.policy"), text);
  }

  @Test
  void theCommandsOfTheGuideSecureThreeServices() throws IOException {
    succeed("ca new @pki keeper orders billing");
    writePolicy(SHOP);
    try (var keeper =
        KaikuProcess.start(
            arguments(
                "node --json as keeper --keeper --data-dir @data --listen "
                    + KaikuProcess.LOOPBACK))) {
      String seed = " --seed " + keeper.address();
      succeed("policy apply @shop.policy as admin" + seed);
      succeed("topics create orders as admin" + seed);
      succeed("pub orders first --durable as orders" + seed);
      var billing =
          succeed(
              "sub orders --subscription billing --from beginning --count 1 --json as billing"
                  + seed);
      assertThat(billing.event("message").path("service").asText()).isEqualTo("orders");

      assertFails(
          "pub orders forged --durable as billing" + seed, "billing may not publish orders");
      assertFails("pub orders live as billing" + seed, "billing may not publish orders");
      assertFails("policy apply @shop.policy as billing" + seed, "allows only admin");
      assertFails(
          "policy apply @shop.policy as billing --policy-signer billing" + seed,
          "refuses the policy");
      writePolicy(SHOP + "billing can publish orders");
      assertFails("policy apply @shop.policy as admin" + seed, "shop.policy: line 5");
      assertThat(succeed("policy show @data/policy.pem").lines()).isEqualTo(SHOP.lines().toList());

      writePolicy(SHOP + "revoke service orders");
      succeed("policy apply @shop.policy as admin" + seed);
      assertFails("pub orders late --durable as orders" + seed, "has revoked the service orders");
      assertThat(succeed("policy explain billing consume orders as billing" + seed).lines())
          .containsExactly("billing may consume orders, by line 4: billing may consume orders");
    }
  }

  @Test
  @Tag("long")
  void aRevocationReachesANodeThatWasCutOff() throws Exception {
    succeed("ca new @pki node orders");
    String policy = "node may subscribe orders\norders may publish, subscribe orders\n";
    writePolicy(policy);
    String node = "node --json as node --listen " + KaikuProcess.LOOPBACK + " --data-dir @";
    try (var near = KaikuProcess.start(arguments(node + "near"));
        var far = KaikuProcess.start(arguments(node + "far --seed " + near.address()))) {
      String atFar = " --seed " + far.address();
      String apply = "policy apply @shop.policy as admin --seed " + near.address();
      succeed(apply);
      Wait.until("the policy has spread", () -> Files.exists(directory.resolve("far/policy.pem")));
      succeed("ping --count 1 as orders " + far.address());

      signal(far, "STOP");
      writePolicy(policy + "revoke service orders");
      succeed(apply);
      assertThat(succeed("policy show @far/policy.pem").lines()).hasSize(2);
      signal(far, "CONT");

      Wait.until(
          "the revocation has arrived",
          () -> succeed("policy show @far/policy.pem").lines().contains("revoke service orders"));
      assertFails("pub orders late as orders" + atFar, "has revoked the service orders");
    }
  }

  private static void signal(KaikuProcess process, String name) throws Exception {
    String pid = Long.toString(process.handle().pid());
    assertThat(new ProcessBuilder("kill", "-" + name, pid).start().waitFor()).isZero();
  }

  @Test
  @Tag("long")
  void aCaIsNeverOverwrittenAndIsRetiredOnlyAfterItsCertificates() throws IOException {
    succeed("ca new @pki spiffe://shop/billing");
    Path key = directory.resolve("pki/ca.key");
    String first = Files.readString(key);

    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(key)))
        .isEqualTo("rw-------");
    assertFails("ca new @pki", "already has a CA");
    assertFails("ca issue @pki billing", "has the certificate of spiffe://shop/billing");
    assertFails("ca issue @pki ../outside", "is invalid");
    assertThat(key).hasContent(first);

    succeed("ca rotate @pki");
    assertThat(succeed("ca show @pki/billing").lines()).hasSize(3);
    assertFails("ca retire @pki", "still has a certificate of an earlier CA");
    succeed("ca issue @pki admin spiffe://shop/billing");
    succeed("ca retire @pki");
    assertThat(succeed("ca show @pki/billing").lines()).hasSize(2);
  }
}
