package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku ca} commands, which are the CA of a team that has none. */
@Command(
    name = "ca",
    description = "Create a certificate authority, and issue the certificates of services.",
    footer = {
      "",
      "Examples: kaiku ca new pki keeper orders billing",
      "          kaiku ca issue pki shipping"
    })
public final class CaCommand extends ParentCommand {
  private static final String DIRECTORY = "The directory of the CA.";
  private static final String ADMINISTRATOR = "admin";
  private static final Duration MAX_LIFETIME = Duration.ofDays(36_525);

  /** The options of new certificates. */
  @TypedOnly
  static final class IssueOptions {
    @Option(
        names = "--valid-for",
        paramLabel = "DAYS",
        converter = TimeConverter.Days.class,
        description =
            "How long the services' certificates are valid (default: until they are revoked).")
    private @Nullable Duration lifetime;

    @Option(
        names = "--host",
        paramLabel = "NAME",
        description =
            "A further DNS name or IP address, for --admin-certificate. It can be repeated"
                + " (default: those of the certificate that is replaced).")
    private List<String> hosts = new ArrayList<>();

    /** Checks everything before the first file is written. */
    void validate(CaDirectory ca, Set<String> services) {
      if (lifetime != null && (lifetime.toSeconds() < 1 || lifetime.compareTo(MAX_LIFETIME) > 0)) {
        throw new CommandException(
            ExitCode.USAGE, "--valid-for must be between one second and 100 years");
      }
      for (String host : hosts) {
        if (!host.matches(
            "(\\*\\.)?[\\w.-]{1,253}|[\\p{XDigit}.]*:[\\p{XDigit}.]*:[\\p{XDigit}:.]*")) {
          throw new CommandException(
              ExitCode.USAGE, "--host takes a name or an address without a port, not " + host);
        }
      }
      if (services.stream().map(ca::directoryOf).distinct().count() < services.size()) {
        throw new CommandException(
            ExitCode.USAGE, "two services end in the same name, and would share a directory");
      }
    }

    void issue(CaDirectory ca, Set<String> services, Output output) {
      services.forEach(
          service -> print(ca.issue(service, hosts, lifetime), ca.directoryOf(service), output));
    }
  }

  @Command(
      name = "new",
      description = "Create a CA, with certificates for admin and these services.")
  int create(
      @Parameters(index = "0", paramLabel = "DIR", description = DIRECTORY) Path directory,
      @Parameters(
              index = "1..*",
              arity = "0..*",
              paramLabel = "SERVICE",
              description = "Service names. Each gets a directory below DIR.")
          @Nullable List<String> names,
      @Mixin IssueOptions options,
      @Mixin OutputOptions outputOptions) {
    var ca = new CaDirectory(directory);
    Set<String> services = new LinkedHashSet<>(List.of(ADMINISTRATOR));
    services.addAll(Objects.requireNonNullElse(names, List.of()));
    options.validate(ca, services);
    print(ca.create(), directory, outputOptions.output());
    options.issue(ca, services, outputOptions.output());
    return ExitCode.OK;
  }

  @Command(
      name = "issue",
      description = "Issue or renew certificates. Running peers reload the files by themselves.")
  int issue(
      @Parameters(index = "0", paramLabel = "DIR", description = DIRECTORY) Path directory,
      @Parameters(
              index = "1..*",
              arity = "1..*",
              paramLabel = "SERVICE",
              description = "DNS names in lower case, such as billing, or SPIFFE IDs.")
          List<String> names,
      @Mixin IssueOptions options,
      @Mixin OutputOptions outputOptions) {
    var ca = new CaDirectory(directory);
    Set<String> services = new LinkedHashSet<>(names);
    options.validate(ca, services);
    options.issue(ca, services, outputOptions.output());
    return ExitCode.OK;
  }

  @Command(
      name = "rotate",
      description = {
        "Begin to replace the CA. Every ca.crt then lists the new CA beside the old one.",
        "Give those files to all peers, renew the certificates, and apply the policy again."
      })
  int rotate(
      @Parameters(paramLabel = "DIR", description = DIRECTORY) Path directory,
      @Mixin OutputOptions outputOptions) {
    print(new CaDirectory(directory).rotate(), directory, outputOptions.output());
    return ExitCode.OK;
  }

  @Command(name = "retire", description = "Finish a rotation: remove the old CA from every ca.crt.")
  int retire(
      @Parameters(paramLabel = "DIR", description = DIRECTORY) Path directory,
      @Mixin OutputOptions outputOptions) {
    print(new CaDirectory(directory).retire(), directory, outputOptions.output());
    return ExitCode.OK;
  }

  @Command(
      name = "show",
      description = "Show the service names, serial numbers and expiry of certificates of any CA.")
  int show(
      @Parameters(
              paramLabel = "PATH",
              description = "A certificate file, or the directory of a service or of a CA.")
          Path path,
      @Mixin OutputOptions outputOptions) {
    List<Path> files = new ArrayList<>(List.of(path));
    if (Files.isDirectory(path)) {
      TrustFiles.Layout layout = TrustFiles.layoutOf(path);
      files = new ArrayList<>(List.of(path.resolve(layout.certificate())));
      files.removeIf(Files::notExists);
      files.add(path.resolve(layout.authorities()));
      for (Path service : new CaDirectory(path).serviceDirectories()) {
        files.add(service.resolve(TrustFiles.STANDARD.certificate()));
      }
    }
    for (Path file : files) {
      InputFile.read(file, CertificateFiles::parse)
          .forEach(certificate -> print(certificate, file, outputOptions.output()));
    }
    return ExitCode.OK;
  }

  private static void print(X509Certificate certificate, Path path, Output output) {
    boolean isAuthority = certificate.getBasicConstraints() >= 0;
    String service;
    try {
      service = isAuthority ? null : Certificates.serviceOf(certificate);
      if (!isAuthority) {
        Certificates.nameWarning(certificate)
            .ifPresent(text -> System.err.println("warning: " + path + ": " + text));
      }
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.FAILED, path + ": " + e.getMessage(), e);
    }
    String name = service == null ? "CA" : service;
    String serial = Certificates.serialOf(certificate);
    long endMs = Chains.endMs(certificate);
    String end =
        endMs >= Authorities.NEVER_MS
            ? "  valid until it is revoked"
            : (endMs > System.currentTimeMillis() ? "  valid until " : "  expired at ")
                + Authorities.format(endMs);
    output.event(
        JsonFields.event("certificate")
            .put("service", service)
            .put("serial", serial)
            .put("expiresMs", endMs)
            .put("path", path.toString()),
        () -> name + "  " + path + end + "  serial " + serial);
  }
}
