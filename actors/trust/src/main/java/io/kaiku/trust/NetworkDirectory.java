package io.kaiku.trust;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.SYNC;

import com.typesafe.config.Config;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.node.storage.FileParser;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TicketText;
import io.kaiku.trust.core.TrustRules;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.format.DateTimeParseException;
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

  /** The directory in a user's home that has the networks. */
  public static final String NAME = ".kaiku";

  private static final int DEFAULT_PORT = 4_001;
  private static final String UNNAMED = "default";
  private static final String KEY = "ca.key";
  private static final String AUTHORITIES = TrustFiles.STANDARD.authorities();
  private static final String POLICY = "policy.pem";
  private static final String SEEDS = "seeds";
  private static final String TICKETS = "tickets";
  private static final String OPEN_UNTIL = "open-until";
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
    this.path = home.resolve(NAME).resolve(network.isEmpty() ? UNNAMED : name);
    this.network = network;
  }

  /**
   * Returns the home directory that the section {@code kaiku.trust} selects. A user of a container
   * may have none.
   */
  public static Optional<Path> home(Config trust) {
    String stated = trust.getString("home");
    stated = stated.isEmpty() ? System.getenv().getOrDefault("KAIKU_TRUST_HOME", "") : stated;
    if (!stated.isEmpty()) {
      return stated.equals("off") ? Optional.empty() : Optional.of(Path.of(stated));
    }
    String home = System.getenv().getOrDefault("HOME", "");
    return Optional.of(Path.of(home.isEmpty() ? System.getProperty("user.home") : home))
        .filter(Path::isAbsolute);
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
    Path parent = Files.createDirectories(home.resolve(NAME));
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
    Issuer issuer = Issuer.found(network);
    SafeFiles.replace(draft.resolve(POLICY), issuer.policy().toPem(), true);
    SafeFiles.replace(draft.resolve(KEY), issuer.authority().root().keyPem(), true);
    SafeFiles.replace(draft.resolve(AUTHORITIES), ServiceCertificate.toPem(issuer.trusted()), true);
    SafeFiles.replace(draft.resolve(TICKETS), "", true);
  }

  public Path path() {
    return path;
  }

  /** Returns the newest policy that the directory has been given. */
  public SignedPolicy policy() {
    return policyFile().value();
  }

  WatchedFile<SignedPolicy> policyFile() {
    return watch(POLICY, SignedPolicy::parsePem);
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

  /** Returns the seeds of the last ticket that was given any, or else port 4001 of this machine. */
  public List<String> seeds() {
    Path file = path.resolve(SEEDS);
    try {
      return Files.exists(file) ? Files.readAllLines(file) : addressesOfThisMachine();
    } catch (IOException e) {
      throw new UnusableFileException(
          SUBJECT, "cannot read " + file + ": " + Causes.reason(e), "give seeds with --seed", e);
    }
  }

  private static List<String> addressesOfThisMachine() throws SocketException {
    List<String> own =
        NetworkInterface.networkInterfaces()
            .flatMap(NetworkInterface::inetAddresses)
            .filter(
                ip ->
                    ip instanceof Inet4Address
                        && !ip.isLoopbackAddress()
                        && !ip.isLinkLocalAddress())
            .map(ip -> ip.getHostAddress() + ":" + DEFAULT_PORT)
            .limit(TicketText.MAX_SEEDS)
            .toList();
    return own.isEmpty() ? List.of("127.0.0.1:" + DEFAULT_PORT) : own;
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
    Issuer issuer = issuer();
    if (issuer.policy().policy().revokes(service)) {
      throw new IllegalArgumentException("the policy has revoked the service " + service);
    }
    ServiceCertificate certificate = issuer.certify(service);
    String serial = Certificates.serialOf(certificate.chain().getFirst());
    String time = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
    Files.writeString(
        path.resolve(TICKETS), serial + " " + service + " " + time + "\n", APPEND, SYNC);
    return issuer.ticket(certificate, seeds, openUntilMs());
  }

  /** Returns a ticket without seeds that is not recorded, and must not leave this process. */
  public String ownTicket(String service) throws IOException {
    Issuer issuer = issuer();
    // The founder's other programs are not part of the network that is being closed.
    return issuer.ticket(
        issuer.certify(service), List.of(), service.equals(ADMINISTRATOR) ? openUntilMs() : 0);
  }

  /**
   * Lets the policy admit anyone, for the upgrade of a network without certificates. That lasts
   * until a later policy ends it, but new tickets begin it only until a time.
   *
   * @throws IllegalArgumentException if it would open a network that has been closed
   */
  public void openUntil(Instant end) throws IOException {
    if (!policy().policy().admitsAnyone()) {
      if (hasIssuedTickets()) {
        throw new IllegalArgumentException(
            "the network in " + path + " is closed, and only its first ticket can open it");
      }
      remember(issuer().opened());
    }
    SafeFiles.replace(path.resolve(OPEN_UNTIL), end + "\n", true);
  }

  private long openUntilMs() throws IOException {
    Path file = path.resolve(OPEN_UNTIL);
    try {
      return Files.exists(file) ? Instant.parse(Files.readString(file).strip()).toEpochMilli() : 0;
    } catch (DateTimeParseException e) {
      throw new IOException("its file " + OPEN_UNTIL + " has no time", e);
    }
  }

  /** Returns whether any ticket has left this directory. */
  public boolean hasIssuedTickets() {
    return path.resolve(TICKETS).toFile().length() > 0;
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

  private Issuer issuer() throws IOException {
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
    CertificateAuthority authority =
        read(
            KEY,
            content ->
                CertificateAuthority.of(
                    ServiceCertificate.of(trusted, CertificateFiles.parseKey(content))));
    return new Issuer(authority, trusted, policy());
  }

  private <V> V read(String name, FileParser<V> parser) {
    return watch(name, parser).value();
  }

  private <V> WatchedFile<V> watch(String name, FileParser<V> parser) {
    return new WatchedFile<>(
        SUBJECT, path.resolve(name), parser, "restore the directory from its backup");
  }
}
