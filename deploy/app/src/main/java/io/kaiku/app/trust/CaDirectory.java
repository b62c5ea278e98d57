package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.SafeFiles;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.Spiffe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The files of {@code kaiku ca}: the key {@code ca.key}, the trusted certificates {@code ca.crt},
 * and one directory for each service.
 */
public record CaDirectory(Path path) {
  private static final TrustFiles.Layout FILES = TrustFiles.STANDARD;
  private static final String KEY = "ca.key";

  /**
   * How long before its issue a certificate becomes valid. Unlike peers, a TLS client whose clock
   * is behind the issuer's would otherwise reject a new certificate.
   */
  private static final long BACKDATING_MS = 60_000;

  /** Creates the CA, unless the directory has one. */
  public X509Certificate create() {
    if (Files.exists(path.resolve(KEY)) || Files.exists(path.resolve(FILES.authorities()))) {
      throw new CommandException(
          ExitCode.FAILED,
          path + " already has a CA; use it with `kaiku ca issue`, or choose another directory");
    }
    return addAuthority(List.of());
  }

  /** Replaces the CA's key. The earlier certificates stay trusted. */
  X509Certificate rotate() {
    return addAuthority(trusted());
  }

  /** The certificate is written first, so that the key in the directory always has one. */
  private X509Certificate addAuthority(List<X509Certificate> earlier) {
    ServiceCertificate root = CertificateAuthority.createTimeless().root();
    List<X509Certificate> all = new ArrayList<>(root.chain());
    all.addAll(earlier);
    trust(all);
    write(path.resolve(KEY), root.keyPem(), true);
    return all.getFirst();
  }

  /** Stops trusting the earlier CAs, unless a service's current certificate needs one. */
  X509Certificate retire() {
    X509Certificate current = authority().root().chain().getFirst();
    long nowMs = System.currentTimeMillis();
    for (Path service : serviceDirectories()) {
      X509Certificate leaf = certificateIn(service);
      if (Chains.endMs(leaf) > nowMs && !Chains.namesIssuer(leaf, current)) {
        throw new CommandException(
            ExitCode.FAILED,
            service
                + " still has a certificate of an earlier CA; renew it with `kaiku ca issue`, or"
                + " delete that directory");
      }
    }
    trust(List.of(current));
    return current;
  }

  private void trust(List<X509Certificate> authorities) {
    String content = ServiceCertificate.toPem(authorities);
    write(path.resolve(FILES.authorities()), content, false);
    serviceDirectories()
        .forEach(service -> write(service.resolve(FILES.authorities()), content, false));
  }

  /** Returns the directory of a service, unless the name is invalid or another service has it. */
  Path directoryOf(String service) {
    String name = service.substring(service.lastIndexOf('/') + 1);
    if (!ServiceNames.isValid(service) || name.matches("\\.+|ca\\.(crt|key)")) {
      throw new CommandException(
          ExitCode.USAGE, "'" + service + "' is invalid: " + ServiceNames.SYNTAX);
    }
    if (Spiffe.hasRelativeSegment(service)) {
      throw new CommandException(
          ExitCode.USAGE, "'" + service + "' is invalid: a SPIFFE ID has no segment . or ..");
    }
    Path directory = path.resolve(name);
    Path certificate = directory.resolve(FILES.certificate());
    String owner =
        Files.exists(certificate)
            ? InputFile.read(certificate, file -> Certificates.serviceOf(leafOf(file)))
            : service;
    if (!owner.equals(service)) {
      throw new CommandException(
          ExitCode.FAILED, directory + " has the certificate of " + owner + "; move it away first");
    }
    return directory;
  }

  /**
   * Issues a certificate with a new key, and replaces the service's files with them.
   *
   * @param hosts empty to keep those of the certificate that it replaces
   * @param lifetime null for that of the CA
   */
  public X509Certificate issue(String service, List<String> hosts, @Nullable Duration lifetime) {
    Path directory = directoryOf(service);
    boolean keepsHosts = hosts.isEmpty() && Files.exists(directory.resolve(FILES.certificate()));
    long nowMs = System.currentTimeMillis();
    CertificateAuthority authority = authority();
    if (Chains.endMs(authority.root().chain().getFirst()) <= nowMs) {
      throw new CommandException(
          ExitCode.FAILED, "the CA has expired; replace it with `kaiku ca rotate`");
    }
    ServiceCertificate issued =
        authority.issue(
            service,
            keepsHosts ? CertificateAuthority.hostsOf(certificateIn(directory)) : hosts,
            lifetime == null
                ? Chains.startMs(authority.root().chain().getFirst())
                : nowMs - BACKDATING_MS,
            lifetime == null ? Authorities.NEVER_MS : nowMs + lifetime.toMillis());
    try {
      var unused = new Authorities(trusted()).validate(issued.chain(), nowMs);
    } catch (MalformedException e) {
      throw new CommandException(
          ExitCode.FAILED, "peers would refuse the new certificate: " + e.getMessage(), e);
    }
    write(directory.resolve(FILES.authorities()), ServiceCertificate.toPem(trusted()), false);
    write(directory.resolve(FILES.key()), issued.keyPem(), true);
    write(directory.resolve(FILES.certificate()), ServiceCertificate.toPem(issued.chain()), false);
    return issued.chain().getFirst();
  }

  /** Returns the directories that have a service's certificate. */
  List<Path> serviceDirectories() {
    try (Stream<Path> entries = Files.list(path)) {
      return entries
          .filter(entry -> Files.exists(entry.resolve(FILES.certificate())))
          .sorted()
          .toList();
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE, "cannot read " + path + ": " + Causes.reason(e), e);
    }
  }

  private static X509Certificate certificateIn(Path directory) {
    return InputFile.read(directory.resolve(FILES.certificate()), CaDirectory::leafOf);
  }

  private static X509Certificate leafOf(Bytes file) throws MalformedException {
    List<X509Certificate> all = CertificateFiles.parse(file);
    return all.stream()
        .filter(one -> one.getBasicConstraints() < 0)
        .findFirst()
        .orElse(all.getFirst());
  }

  private List<X509Certificate> trusted() {
    if (!Files.exists(path.resolve(KEY))) {
      throw new CommandException(
          ExitCode.USAGE, path + " has no " + KEY + "; create a CA with `kaiku ca new`");
    }
    return InputFile.read(path.resolve(FILES.authorities()), TrustAnchors::parse).trusted();
  }

  private CertificateAuthority authority() {
    List<X509Certificate> trusted = trusted();
    PrivateKey key = InputFile.read(path.resolve(KEY), CertificateFiles::parseKey);
    try {
      return CertificateAuthority.of(ServiceCertificate.of(trusted, key));
    } catch (MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE,
          path.resolve(KEY) + " cannot be used with " + FILES.authorities() + ": " + e.getMessage(),
          e);
    }
  }

  /** Replaces a file atomically, because running peers read it. */
  static void write(Path file, String content, boolean isSecret) {
    try {
      SafeFiles.replace(file, content, isSecret);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, "cannot write " + file + ": " + Causes.reason(e), e);
    }
  }
}
