package io.kaiku.trust;

import com.typesafe.config.Config;
import io.kaiku.kernel.error.Causes;
import io.kaiku.node.CertificateModule;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.core.SignedPolicy;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The network of a peer that has been given no credentials. It consists of one user's processes on
 * one machine, until that user issues a ticket. Thread-safe.
 */
public final class HomeNetwork {
  /** The setting that opens a network instead. */
  public static final String ACCESS_SETTING = "kaiku.node.access";

  /** The setting with the name that a peer takes in this network. */
  public static final String SERVICE_SETTING = "kaiku.trust.home-service";

  /** How a peer without credentials gets to other hosts. */
  public static final String REMEDY =
      "put a ticket from `kaiku ticket` into KAIKU_TICKET, or let every host join with --open"
          + " (open() of the builder, kaiku.node.access = open)";

  /** The networks that last as long as this JVM, by name. */
  private static final Map<String, Issuer> IN_MEMORY = new ConcurrentHashMap<>();

  private final @Nullable NetworkDirectory directory;
  private final String ticket;

  /** A peer without a neighbour learns of a revocation only from this file. */
  final Optional<WatchedFile<SignedPolicy>> policyFile;

  private volatile boolean hasOtherHosts;

  private HomeNetwork(@Nullable NetworkDirectory directory, String ticket) {
    this.directory = directory;
    this.ticket = ticket;
    this.policyFile = Optional.ofNullable(directory).map(NetworkDirectory::policyFile);
  }

  /** Returns whether the settings of a peer give it no credentials, and do not make it open. */
  public static boolean isSelectedBy(Config all) {
    return !isOpen(all.getString(ACCESS_SETTING))
        && !CertificateModule.isConfigured(all.getConfig("kaiku.trust"))
        && all.getString("kaiku.node.network-key-file").isEmpty()
        && all.getString("kaiku.node.members-file").isEmpty()
        && all.getList("kaiku.swarm.gater.allow-peers").isEmpty();
  }

  private static boolean isOpen(String access) {
    return switch (access) {
      case "open" -> true;
      case "closed" -> false;
      case "auto" ->
          System.getenv().getOrDefault("KAIKU_OPEN", "").strip().matches("(?i)1|true|yes|on");
      default ->
          throw new IllegalArgumentException(
              ACCESS_SETTING + " must be auto, closed or open, not " + access);
    };
  }

  /** Joins the network of this name as a service, and founds it if necessary. Blocks. */
  public static HomeNetwork join(Config trust, String network, String service) {
    Optional<Path> home = NetworkDirectory.home(trust);
    try {
      if (home.isPresent()) {
        NetworkDirectory directory = NetworkDirectory.findOrCreate(home.get(), network);
        return new HomeNetwork(directory, directory.ownTicket(service));
      }
    } catch (IOException e) {
      LoggerFactory.getLogger(HomeNetwork.class)
          .warn(
              "only peers of this process can connect, because {} cannot be used ({}); {}",
              home.get().resolve(NetworkDirectory.NAME),
              Causes.reason(e),
              REMEDY);
    }
    return inMemory(network, service);
  }

  /** Returns what {@link #join} would return, without founding a network on the disk. Blocks. */
  public static HomeNetwork preview(Config trust, String network, String service) {
    return NetworkDirectory.home(trust)
            .flatMap(home -> NetworkDirectory.find(home, network))
            .isPresent()
        ? join(trust, network, service)
        : inMemory(network, service);
  }

  private static HomeNetwork inMemory(String network, String service) {
    Issuer issuer = IN_MEMORY.computeIfAbsent(network, Issuer::found);
    return new HomeNetwork(null, issuer.ticket(issuer.certify(service), List.of(), 0));
  }

  /** Returns the text of the peer's ticket, which must not leave this process. */
  public String ticket() {
    return ticket;
  }

  /** Returns whether a ticket has been issued, with which another host can have joined. */
  public boolean hasOtherHosts() {
    if (!hasOtherHosts && directory != null && directory.hasIssuedTickets()) {
      hasOtherHosts = true;
    }
    return hasOtherHosts;
  }

  /** Returns whether a member can have this address. */
  public boolean includes(InetAddress address) {
    try {
      return address.isLoopbackAddress()
          || address.isAnyLocalAddress()
          || hasOtherHosts()
          || NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException unknown) {
      return true; // The handshake decides.
    }
  }
}
