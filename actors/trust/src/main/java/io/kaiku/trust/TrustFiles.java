package io.kaiku.trust;

import com.typesafe.config.Config;
import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.node.CertificateModule;
import io.kaiku.node.storage.FileParser;
import io.kaiku.node.storage.ParsedSource;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.Certified;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TrustRules;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The settings below {@code kaiku.trust}, and the current content of their files or their ticket.
 */
public final class TrustFiles {
  /** The names that Kaiku's CA and cert-manager use. */
  public static final Layout STANDARD = new Layout("tls.crt", "tls.key", "ca.crt");

  /**
   * The known layouts: the standard one, the SPIFFE helper's, and that of {@code spire-agent api
   * fetch}.
   */
  private static final List<Layout> LAYOUTS =
      List.of(
          STANDARD,
          new Layout("svid.pem", "svid_key.pem", "svid_bundle.pem"),
          new Layout("svid.0.pem", "svid.0.key", "bundle.0.pem"));

  private static final Logger LOG = LoggerFactory.getLogger(TrustFiles.class);
  private static final String KEY = "kaiku.trust.";
  private static final String DIRECTORY = "directory";
  private static final String CERTIFICATE = "certificate-file";
  private static final String PRIVATE_KEY = "key-file";
  private static final String AUTHORITIES = "ca-file";
  private static final String POLICY = "policy-file";
  private static final String REMEDY = "get the files from your CA, or from `kaiku ca issue`";

  private final ParsedSource<List<X509Certificate>> chain;
  private final ParsedSource<PrivateKey> key;
  private final ParsedSource<TrustAnchors> authorities;
  private final Optional<ParsedSource<SignedPolicy>> policy;
  private final List<String> administrators;
  private final boolean hasTicket;

  /** The warnings that were last logged. */
  private volatile List<String> warnings = List.of();

  /** The names of the files in a directory. */
  public record Layout(String certificate, String key, String authorities) {}

  private TrustFiles(Config trust) {
    Ticket ticket = Ticket.configured(trust).orElse(null);
    if (ticket == null) {
      chain = watch(trust, CERTIFICATE, Layout::certificate, CertificateFiles::parse);
      key = watch(trust, PRIVATE_KEY, Layout::key, CertificateFiles::parseKey);
      authorities = watch(trust, AUTHORITIES, Layout::authorities, TrustAnchors::parse);
    } else {
      chain = ticket.chain();
      key = ticket.key();
      authorities = ticket.authorities();
    }
    String policyFile = trust.getString(POLICY);
    policy =
        policyFile.isEmpty()
            ? Optional.ofNullable(ticket).flatMap(Ticket::policy)
            : Optional.of(
                new WatchedFile<>(
                    KEY + POLICY,
                    Path.of(policyFile),
                    SignedPolicy::parsePem,
                    "write it with `kaiku policy sign`"));
    hasTicket = ticket != null;
    administrators = List.copyOf(trust.getStringList("administrators"));
    if (administrators.isEmpty() || !administrators.stream().allMatch(ServiceNames::isValid)) {
      throw new IllegalArgumentException(
          KEY + "administrators must list at least one service; " + ServiceNames.SYNTAX);
    }
  }

  /**
   * Reads the files that the section {@code kaiku.trust} names, if it names any.
   *
   * @throws UnusableFileException if a file is missing or invalid
   */
  public static Optional<TrustFiles> read(Config trust) {
    return CertificateModule.isConfigured(trust)
        ? Optional.of(new TrustFiles(trust))
        : Optional.empty();
  }

  /** Returns whether {@link #read} would find a certificate. It reads no file. */
  public static boolean isConfigured(Config trust) {
    return CertificateModule.isConfigured(trust);
  }

  /** Returns the layout of the files in a directory. */
  public static Layout layoutOf(Path directory) {
    return LAYOUTS.stream()
        .filter(layout -> Files.exists(directory.resolve(layout.certificate)))
        .findFirst()
        .orElse(STANDARD);
  }

  private static <V> WatchedFile<V> watch(
      Config trust, String setting, Function<Layout, String> name, FileParser<V> parser) {
    if (!trust.getString(setting).isEmpty()) {
      return new WatchedFile<>(KEY + setting, Path.of(trust.getString(setting)), parser, REMEDY);
    }
    if (trust.getString(DIRECTORY).isEmpty()) {
      throw new UnusableFileException(
          KEY + setting,
          "it is missing, although other settings of kaiku.trust are set",
          "set it, or " + KEY + DIRECTORY,
          null);
    }
    Path directory = Path.of(trust.getString(DIRECTORY));
    return new WatchedFile<>(
        KEY + DIRECTORY, directory.resolve(name.apply(layoutOf(directory))), parser, REMEDY);
  }

  boolean hasTicket() {
    return hasTicket;
  }

  /** Returns the files, for the caller to poll. */
  public List<WatchedFile<?>> all() {
    return Stream.concat(Stream.of(chain, key, authorities), policy.stream())
        .filter(WatchedFile.class::isInstance)
        .<WatchedFile<?>>map(WatchedFile.class::cast)
        .toList();
  }

  /** Returns the current rules for a network. */
  public TrustRules rules(String network) {
    return new TrustRules(new Authorities(authorities.value()), network, administrators);
  }

  /** Returns a value that equals an earlier one unless the certificate, key or CAs have changed. */
  List<Object> content() {
    return List.of(chain.value(), key.value(), authorities.value());
  }

  /**
   * Returns the current certificate with its key, and logs new warnings about the files.
   *
   * @throws UnusableFileException if they do not match, or other peers would refuse them now
   */
  public ServiceCertificate certificate(long nowMs) {
    return certificate(new Authorities(authorities.value()), nowMs);
  }

  ServiceCertificate certificate(Authorities trusted, long nowMs) {
    try {
      List<X509Certificate> file = chain.value();
      ServiceCertificate pair = ServiceCertificate.of(file, key.value());
      Authorities.Validated valid =
          trusted.validate(Stream.concat(pair.chain().stream(), file.stream()).toList(), nowMs);
      List<String> current = new ArrayList<>(trusted.warnings());
      Certificates.nameWarning(valid.leaf()).ifPresent(current::add);
      current.stream().filter(text -> !warnings.contains(text)).forEach(LOG::warn);
      warnings = current;
      return new ServiceCertificate(Certified.chainToSend(valid, file), pair.key());
    } catch (MalformedException e) {
      throw unusable(e);
    }
  }

  /** Returns the exception for a changed CA file that does not accept this peer's certificate. */
  UnusableFileException unusableAuthorities(MalformedException problem) {
    return authorities.unusable(
        "the previous CAs stay trusted, because with these " + problem.getMessage(), problem);
  }

  UnusableFileException unusable(MalformedException problem) {
    return chain.unusable(problem.getMessage(), problem);
  }

  Optional<ParsedSource<SignedPolicy>> policy() {
    return policy;
  }
}
