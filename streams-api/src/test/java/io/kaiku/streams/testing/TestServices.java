package io.kaiku.streams.testing;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.PeerTrust;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.SignedPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Buses that have the certificates of one CA. */
public final class TestServices {
  private static final long DAY_MS = 86_400_000;

  public final CertificateAuthority ca = newAuthority();
  private final TestBuses buses;
  private final Path directory;

  public TestServices(TestBuses buses, Path directory) {
    this.buses = buses;
    this.directory = directory;
  }

  public static CertificateAuthority newAuthority() {
    long nowMs = System.currentTimeMillis();
    return CertificateAuthority.create(nowMs, nowMs + DAY_MS);
  }

  /** Writes the files of a service. */
  public void issue(String service, CertificateAuthority issuer, long lifetimeMs)
      throws IOException {
    long nowMs = System.currentTimeMillis();
    ServiceCertificate issued = issuer.issue(service, List.of(), nowMs, nowMs + lifetimeMs);
    Path files = Files.createDirectories(directory.resolve(service));
    Files.writeString(files.resolve("tls.crt"), ServiceCertificate.toPem(issued.chain()));
    Files.writeString(files.resolve("tls.key"), issued.keyPem());
  }

  public void trust(String service, CertificateAuthority... authorities) throws IOException {
    Files.writeString(
        Files.createDirectories(directory.resolve(service)).resolve("ca.crt"),
        ServiceCertificate.toPem(
            Stream.of(authorities).map(one -> one.root().chain().getFirst()).toList()));
  }

  /** Returns the settings of a service, whose replicas share a certificate. */
  public String settingsOf(String service) throws IOException {
    if (Files.notExists(directory.resolve(service).resolve("tls.crt"))) {
      issue(service, ca, DAY_MS);
    }
    if (Files.notExists(directory.resolve(service).resolve("ca.crt"))) {
      trust(service, ca);
    }
    return TestBuses.ACKNOWLEDGEMENTS.replace("kaiku.", "")
        + "trust.directory = "
        + ConfigUtil.quoteString(directory.resolve(service).toString())
        + "\n";
  }

  /** Signs a policy as the service "admin", and returns the setting that names its file. */
  public String policySetting(String text) throws IOException, MalformedException {
    long nowMs = System.currentTimeMillis();
    ServiceCertificate admin = ca.issue("admin", List.of(), nowMs, nowMs + DAY_MS);
    Bytes signed = SignedPolicy.sign(Policy.parse(Bytes.utf8(text)), admin, "", nowMs);
    Path file = Files.createDirectories(directory).resolve("signed-policy");
    Files.writeString(file, SignedPolicy.open(signed).toPem());
    return "trust.policy-file = " + ConfigUtil.quoteString(file.toString()) + "\n";
  }

  public EventBus start(String service, String settings, EventBus... neighbours)
      throws IOException {
    return buses.start("eu", "kaiku {\n" + settingsOf(service) + settings + "\n}", neighbours);
  }

  public static PeerTrust trustOf(EventBus bus) {
    return bus.peer().runtime().trust().orElseThrow().trust();
  }

  /** Applies a policy, and waits until some other buses have it. */
  public static void apply(EventBus admin, String text, EventBus... others)
      throws MalformedException {
    long version = trustOf(admin).apply(Policy.parse(Bytes.utf8(text))).version();
    for (EventBus other : others) {
      Wait.until(
          "the policy has spread",
          () -> trustOf(other).policy().filter(one -> one.version() == version).isPresent());
    }
  }
}
