package io.kaiku.trust;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.SYNC;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.node.storage.FileParser;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TrustRules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The directory in which the founder of a network keeps its CA, its newest policy, its seeds and
 * the list of its tickets. Several processes may use it at the same time.
 */
public final class NetworkDirectory {
  /** The service whose ticket may change the policy. */
  public static final String ADMINISTRATOR = "admin";

  private static final String FOUNDING_POLICY =
      """
      * may publish, create, call, serve *
      * may consume * as *
      keeper may keep, manage *
      keeper, border may serve kaiku.border
      admin may manage *
      """;

  private static final String UNNAMED = "default";
  private static final String KEY = "ca.key";
  private static final String AUTHORITIES = TrustFiles.STANDARD.authorities();
  private static final String POLICY = "policy.pem";
  private static final String SEEDS = "seeds";
  private static final String TICKETS = "tickets";
  private static final String SUBJECT = "the network's directory";

  private final Path path;
  private final String network;

  /**
   * The record of a ticket, which has no secret.
   *
   * @param serial the serial number of its certificate, in hexadecimal
   */
  public record Issued(String serial, String service, String time) {}

  private NetworkDirectory(Path home, String network) {
    // Other names are escaped, because a file system may ignore case or forbid their characters.
    boolean isPlain = network.matches("[a-z0-9][a-z0-9_-]*") && !network.equals(UNNAMED);
    String name = isPlain ? network : "%" + HexFormat.of().formatHex(network.getBytes(UTF_8));
    this.path = home.resolve(".kaiku").resolve(network.isEmpty() ? UNNAMED : name);
    this.network = network;
  }

  /** Returns the home directory of the user. */
  public static Path userHome() {
    String home = System.getenv().getOrDefault("HOME", "");
    return Path.of(home.isEmpty() ? System.getProperty("user.home") : home);
  }

  /** Returns the directory of a network, if it has been founded below this home directory. */
  public static Optional<NetworkDirectory> find(Path home, String network) {
    return Optional.of(new NetworkDirectory(home, network))
        .filter(found -> Files.exists(found.path));
  }

  /**
   * Returns the directory of a network, which it founds if necessary. It writes all files elsewhere
   * and renames their directory, so of several founders exactly one succeeds.
   */
  public static NetworkDirectory findOrCreate(Path home, String network) throws IOException {
    var directory = new NetworkDirectory(home, network);
    if (Files.exists(directory.path.resolve(KEY))) {
      return directory;
    }
    Path parent = Files.createDirectories(home.resolve(".kaiku"));
    Path draft = Files.createTempDirectory(parent, ".founding"); // Only its owner may enter.
    try {
      writeFoundation(draft, network);
      Files.move(draft, directory.path, ATOMIC_MOVE);
      SafeFiles.sync(parent);
    } catch (IOException e) {
      try (Stream<Path> files = Files.list(draft)) {
        for (Path file : files.toList()) {
          Files.delete(file);
        }
      }
      Files.delete(draft);
      if (Files.notExists(directory.path)) {
        throw e;
      }
    }
    return directory;
  }

  private static void writeFoundation(Path draft, String network) throws IOException {
    CertificateAuthority ca = CertificateAuthority.createTimeless();
    try {
      Policy policy = Policy.parse(Bytes.utf8(FOUNDING_POLICY));
      Bytes signed =
          SignedPolicy.sign(
              policy, ca.issueTimeless(ADMINISTRATOR), network, Math.max(1, PeerTrust.timeMs()));
      SafeFiles.replace(draft.resolve(POLICY), SignedPolicy.open(signed).toPem(), true);
    } catch (MalformedException e) {
      throw new IllegalArgumentException("no network can be founded: " + e.getMessage(), e);
    }
    SafeFiles.replace(draft.resolve(KEY), ca.root().keyPem(), true);
    SafeFiles.replace(
        draft.resolve(AUTHORITIES), ServiceCertificate.toPem(ca.root().chain()), true);
    SafeFiles.replace(draft.resolve(TICKETS), "", true);
  }

  public Path path() {
    return path;
  }

  /** Returns the newest policy that the directory has been given. */
  public SignedPolicy policy() {
    return read(POLICY, SignedPolicy::parsePem);
  }

  /** Stores a policy for further tickets, unless it is older or belongs to another network. */
  public void remember(SignedPolicy policy) throws IOException {
    try {
      new TrustRules(new Authorities(authorities()), network, List.of(ADMINISTRATOR))
          .checkSigner(policy);
    } catch (MalformedException foreign) {
      return;
    }
    if (policy.version() > policy().version()) {
      SafeFiles.replace(path.resolve(POLICY), policy.toPem(), true);
    }
  }

  /** Returns the seeds of the last ticket that was given any. */
  public List<String> seeds() throws IOException {
    Path file = path.resolve(SEEDS);
    return Files.exists(file) ? Files.readAllLines(file) : List.of();
  }

  /** Sets the seeds of further tickets. */
  public void setSeeds(List<String> seeds) throws IOException {
    SafeFiles.replace(path.resolve(SEEDS), String.join("\n", seeds) + "\n", true);
  }

  /**
   * Issues a ticket, and returns its text. It is recorded first, so that it can be revoked.
   *
   * @throws IllegalArgumentException if the name is not a service name, or the policy revokes it
   */
  public String issue(String service, List<String> seeds) throws IOException {
    if (policy().policy().revokes(service)) {
      throw new IllegalArgumentException("the policy has revoked the service " + service);
    }
    ServiceCertificate certificate = authority().issueTimeless(service);
    String serial = Certificates.serialOf(certificate.chain().getFirst());
    String time = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
    Files.writeString(
        path.resolve(TICKETS), serial + " " + service + " " + time + "\n", APPEND, SYNC);
    return Ticket.format(network, seeds, certificate, authorities(), policy());
  }

  /** Returns an administrator's ticket that is not recorded, and must not leave this process. */
  public String ownTicket(List<String> seeds) throws IOException {
    return Ticket.format(
        network, seeds, authority().issueTimeless(ADMINISTRATOR), authorities(), policy());
  }

  /** Returns the tickets in the order of their issue. */
  public List<Issued> tickets() throws IOException {
    List<Issued> tickets = new ArrayList<>();
    for (String line : Files.readAllLines(path.resolve(TICKETS))) {
      String[] fields = line.strip().split(" ", -1);
      if (fields.length == 3 && fields[0].matches("\\p{XDigit}+")) {
        tickets.add(new Issued(fields[0], fields[1], fields[2]));
      } else if (!line.isBlank()) {
        throw new IOException(
            "line " + (tickets.size() + 1) + " of its file " + TICKETS + " is damaged");
      }
    }
    return tickets;
  }

  private List<X509Certificate> authorities() {
    return read(AUTHORITIES, TrustAnchors::parse).trusted();
  }

  private CertificateAuthority authority() throws IOException {
    var view = Files.getFileAttributeView(path, PosixFileAttributeView.class);
    if (view != null
        && !PosixFilePermissions.toString(view.readAttributes().permissions()).endsWith("------")) {
      throw new UnusableFileException(
          SUBJECT,
          "other users have access to " + path + ", which holds the key of the CA",
          "run chmod 700 on it",
          null);
    }
    List<X509Certificate> trusted = authorities();
    return read(
        KEY,
        content ->
            CertificateAuthority.of(
                ServiceCertificate.of(trusted, CertificateFiles.parseKey(content))));
  }

  private <V> V read(String name, FileParser<V> parser) {
    return new WatchedFile<>(
            SUBJECT, path.resolve(name), parser, "restore the directory from its backup")
        .value();
  }
}
