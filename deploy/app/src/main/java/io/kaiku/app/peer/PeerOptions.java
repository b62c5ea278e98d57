package io.kaiku.app.peer;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ConfigFile;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.trust.HomeNetwork;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.Ticket;
import io.kaiku.trust.TrustFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of every command that starts a peer. */
public final class PeerOptions {
  @Option(
      names = "--listen",
      paramLabel = "MULTIADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description =
          "Listen on these addresses. Port 0 picks a free port. A WebSocket address, as for"
              + " browsers, ends in /ws or /tls/ws.")
  private List<String> listen = new ArrayList<>();

  @Option(
      names = "--announce",
      paramLabel = "MULTIADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description =
          "Advertise these addresses instead of the listen addresses, as behind port forwarding or"
              + " an onion service.")
  private List<String> announce = new ArrayList<>();

  @Option(
      names = "--proxy",
      paramLabel = "URL",
      description =
          "Make all connections through this SOCKS5 proxy, such as socks5://127.0.0.1:9050 for Tor."
              + " The peer then sends no DNS query and never dials directly.")
  private @Nullable String proxy;

  @Option(
      names = "--neighbour",
      paramLabel = "DEVICE:RATE",
      description =
          "Use no IP, and reach all peers through the one at the other end of this serial line,"
              + " such as /dev/ttyUSB0:115200.")
  private @Nullable String neighbour;

  @Option(
      names = "--device",
      paramLabel = "DEVICE:RATE",
      description =
          "Be the neighbour of the peer at the other end of this serial line. Repeatable.")
  private List<String> devices = new ArrayList<>();

  @Option(
      names = "--seed",
      paramLabel = "ADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description = "Bootstrap from these peers, given as multiaddrs or host:port.")
  private List<String> seeds = new ArrayList<>();

  @Option(
      names = "--key",
      paramLabel = "FILE",
      description =
          "The private key that determines the PeerId, from `kaiku key new`, openssl or ssh-keygen"
              + " (default: a new key on each start).")
  private @Nullable Path key;

  @Option(
      names = "--settings",
      paramLabel = "FILE",
      description =
          "A file with settings of the library, such as those that put a topic on Kafka. Options"
              + " override them.")
  private @Nullable Path settingsFile;

  @Mixin private final PasswordOptions password = new PasswordOptions();

  @Option(
      names = "--data-dir",
      paramLabel = "DIR",
      description =
          "Store the key, the known peers and kept events in this directory, so that the peer can"
              + " rejoin its network after a restart even if no seed is left.")
  private @Nullable Path dataDirectory;

  @Option(
      names = "--data-centre",
      paramLabel = "NAME",
      description = "The data centre label that this peer advertises.")
  private @Nullable String dataCentre;

  @Option(
      names = "--network",
      paramLabel = "NAME",
      description = "The network name. Peers with a different network name are rejected.")
  private @Nullable String network;

  @Option(
      names = "--network-key",
      paramLabel = "FILE",
      description =
          "Connect only with peers that have this pre-shared key, created by `kaiku key network`.")
  private @Nullable Path networkKey;

  @Option(
      names = "--members",
      paramLabel = "FILE",
      description =
          "Connect only with the peers in this allow list, which has one PeerId or multiaddr per"
              + " line.")
  private @Nullable Path members;

  @Option(
      names = "--open",
      description =
          "Without a ticket, connect with any host, such as public libp2p peers and browsers"
              + " (default: only this user's processes on this machine, and holders of its"
              + " tickets).")
  private boolean isOpen;

  @Mixin private final TrustOptions trust = new TrustOptions();

  @Option(
      names = "--policy-file",
      paramLabel = "FILE",
      description =
          "Apply this policy from `kaiku policy sign`, unless the network has a newer one.")
  private @Nullable Path policyFile;

  @Option(
      names = "--certificate",
      paramLabel = "FILE",
      description = "The PEM certificate for /tls/ws listeners. It is reloaded when it is renewed.")
  private @Nullable Path certificate;

  @Option(
      names = "--certificate-key",
      paramLabel = "FILE",
      description =
          "The PEM private key of the certificate (default: read from the certificate file).")
  private @Nullable Path certificateKey;

  @Option(
      names = "--mdns",
      description = "Discover peers on the local network with mDNS, and advertise this peer there.")
  private boolean mdns;

  @Option(
      names = "--rendezvous",
      paramLabel = "MULTIADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description =
          "Register and discover peers at these rendezvous points. Each address must end in"
              + " /p2p/PEERID.")
  private List<String> rendezvousPoints = new ArrayList<>();

  @Option(
      names = "--rendezvous-point",
      description = "Serve as a rendezvous point for other peers.")
  private boolean rendezvousPoint;

  @Option(
      names = "--static-relay",
      paramLabel = "MULTIADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description =
          "Use these circuit relays when this peer is not directly reachable, as behind a NAT. Each"
              + " address must end in /p2p/PEERID.")
  private List<String> staticRelays = new ArrayList<>();

  @Option(
      names = "--relay-service",
      description = "Serve as a circuit relay. The peer needs a publicly reachable address.")
  private boolean relayService;

  @Option(
      names = "--standby",
      description =
          "Take over as a relay, seed or (with --dht) DHT server while all servers of that role are"
              + " dead, if other peers can dial this one.")
  private boolean standby;

  @Option(
      names = "--port-mapping",
      description =
          "Request port forwarding for the listen ports from the router (PCP, NAT-PMP, UPnP).")
  private boolean portMapping;

  @Option(
      names = "--stun",
      paramLabel = "HOST[:PORT]",
      split = ",",
      description = "Also use these STUN servers to detect the public address.")
  private List<String> stun = new ArrayList<>();

  @Option(
      names = "--stun-service",
      description = "Serve as a STUN server on the QUIC ports, as for WebRTC between browsers.")
  private boolean stunService;

  @Option(
      names = "--dht",
      paramLabel = "MODE",
      description =
          "The DHT mode: client only sends queries, server also answers them, and auto is a server"
              + " while the peer is reachable (default: off).")
  private @Nullable String dht;

  @Option(
      names = "--dht-open-namespace",
      paramLabel = "NAMESPACE",
      arity = "1..*",
      description =
          "Store unvalidated DHT values from any peer under keys /NAMESPACE/… (default: public keys"
              + " only).")
  private List<String> openNamespaces = new ArrayList<>();

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description =
          "The display name that the web console and `kaiku top` show instead of the PeerId.")
  private @Nullable String name;

  @Option(
      names = "--profile",
      paramLabel = "NAME",
      description =
          "Other defaults for the settings: small suits a heap of 48 MiB, with one event loop,"
              + " about 8 connections and a DHT client.")
  private @Nullable String profile;

  private boolean createsKey;
  private boolean skipsKey;
  private boolean isAdministrator;

  /** Returns the options of a command that {@linkplain #administer administers} a network. */
  public static PeerOptions ofAdministrator() {
    return new PeerOptions().administer();
  }

  /**
   * Makes a peer without credentials an administrator of the network that this user has founded,
   * and lets it dial the seeds of that network's tickets. No other peer does that by default,
   * because an experiment would join a production network.
   */
  public PeerOptions administer() {
    isAdministrator = true;
    return this;
  }

  /**
   * Returns a builder with these options applied, which listens on {@code defaultListen} unless
   * {@code --listen} is given or the peer has a proxy.
   */
  public PeerBuilder builder(String... defaultListen) {
    var builder = builderWithoutDefaults();
    if (!listen.isEmpty()) {
      return builder;
    }
    return defaultListen.length > 0 && (hasProxy() || isDevice())
        ? builder
        : builder.listen(defaultListen);
  }

  /** Returns a builder as {@link #builder(String...)} does. */
  public PeerBuilder builder(List<String> defaultListen) {
    return builder(defaultListen.toArray(String[]::new));
  }

  /**
   * Returns a builder for a command that only dials this address. For a relayed address the peer
   * also listens, because hole punching needs a port.
   */
  public PeerBuilder builderForDialing(String address) {
    return address.contains("/p2p-circuit") ? builder(CommandPeer.ALL_INTERFACES) : builder();
  }

  /** Returns the wildcard addresses for a port: TCP, and QUIC unless a network key rules it out. */
  public String[] wildcardAddresses(int port) {
    var addresses = new ArrayList<String>();
    for (var host : List.of("/ip4/0.0.0.0", "/ip6/::")) {
      addresses.add(host + "/tcp/" + port);
      if (networkKey == null || members != null || TrustFiles.isConfigured(trustSettings())) {
        addresses.add(host + "/udp/" + port + "/quic-v1");
      }
    }
    return addresses.toArray(String[]::new);
  }

  /**
   * Lets the peer create a missing key file when it starts, which is after its settings and data
   * directory have been checked.
   *
   * @return whether the key file is missing
   */
  public boolean createKeyIfMissing() {
    createsKey = key != null && !Files.exists(key);
    return createsKey;
  }

  /**
   * Makes the builder one that a running node only checks. It then neither prompts for a password
   * nor reads an unchanged key, whose password may have come from a pipe.
   */
  public void checkOnly(boolean hasNewKey) {
    var unused = createKeyIfMissing();
    skipsKey = !hasNewKey || password.prompts();
  }

  /** Returns a builder with these options applied. Everything else comes from the settings. */
  public PeerBuilder builderWithoutDefaults() {
    var builder = Peer.builder().config(settingsInFile());
    builder.seeds((seeds.isEmpty() ? seedsOfFounder() : seeds).toArray(String[]::new));
    if (isAdministrator) {
      builder.config(HomeNetwork.SERVICE_SETTING + " = " + NetworkDirectory.ADMINISTRATOR);
    }
    if (isOpen) {
      builder.open();
    }
    if (!listen.isEmpty()) {
      builder.listen(listen.toArray(String[]::new));
    }
    if (!announce.isEmpty()) {
      builder.announce(announce.toArray(String[]::new));
    }
    if (proxy != null) {
      builder.proxy(proxy);
    }
    if (neighbour != null) {
      builder.neighbour(neighbour);
    }
    if (!devices.isEmpty()) {
      builder.devices(devices.toArray(String[]::new));
    }
    if (dataDirectory != null) {
      builder.dataFolder(dataDirectory);
    }
    if (dataCentre != null) {
      builder.dataCentre(dataCentre);
    }
    if (network != null) {
      builder.network(network);
    }
    if (networkKey != null) {
      builder.networkKeyFile(networkKey);
    }
    if (members != null) {
      builder.membersFile(members);
    }
    builder.config(trust.settings());
    if (policyFile != null) {
      builder.config(
          ConfigValueFactory.fromAnyRef(policyFile.toString()).atPath("kaiku.trust.policy-file"));
    }
    if (certificate != null) {
      builder.certificate(certificate, certificateKey == null ? certificate : certificateKey);
    }
    if (mdns) {
      builder.lan(true);
    }
    if (!rendezvousPoints.isEmpty()) {
      builder.rendezvous(rendezvousPoints.toArray(String[]::new));
    }
    if (rendezvousPoint) {
      builder.rendezvousPoint(true);
    }
    if (!staticRelays.isEmpty()) {
      builder.relays(staticRelays.toArray(String[]::new));
    }
    if (relayService) {
      builder.relay(true);
    }
    if (standby) {
      builder.standby(true);
    }
    if (portMapping) {
      builder.portMapping(true);
    }
    if (!stun.isEmpty()) {
      builder.stun(stun.toArray(String[]::new));
    }
    if (stunService) {
      builder.config("kaiku.reach.stun-service.enabled = on");
    }
    if (dht != null) {
      switch (dht.toLowerCase(Locale.ROOT)) {
        case "server" -> builder.dhtServer();
        case "client" -> builder.dhtClient();
        case "auto" -> builder.dht();
        default ->
            throw new CommandException(
                ExitCode.USAGE, "--dht must be client, server or auto, not " + dht);
      }
    }
    if (!openNamespaces.isEmpty()) {
      builder.openNamespaces(openNamespaces);
    }
    if (name != null) {
      builder.name(name);
    }
    if (profile != null) {
      builder.config(ConfigValueFactory.fromAnyRef(profile).atPath("kaiku.node.profile"));
    }
    if (key == null || skipsKey) {
      return builder;
    }
    return createsKey ? password.keyFile(builder, key) : builder.identity(password.load(key));
  }

  /** Returns the directory given by {@code --data-dir}. */
  public Optional<Path> dataDirectory() {
    return Optional.ofNullable(dataDirectory);
  }

  /** Returns whether {@code --proxy} or the settings name a proxy. */
  public boolean hasProxy() {
    return ProxyMode.isOn(proxy);
  }

  public boolean hasKey() {
    return key != null;
  }

  public boolean hasListenAddresses() {
    return !listen.isEmpty();
  }

  /** Returns the addresses given by {@code --seed}, or else those of the ticket. */
  public List<String> seeds() {
    return seeds.isEmpty()
        ? Ticket.configured(trustSettings()).map(Ticket::seeds).orElseGet(this::seedsOfFounder)
        : seeds;
  }

  private List<String> seedsOfFounder() {
    if (!isAdministrator
        || isOpen
        || networkKey != null
        || members != null
        || mdns
        || !rendezvousPoints.isEmpty()) {
      return List.of();
    }
    Config all = settings();
    String name = network != null ? network : all.getString("kaiku.node.network");
    return HomeNetwork.isSelectedBy(all)
        ? NetworkDirectory.home(all.getConfig("kaiku.trust"))
            .flatMap(home -> NetworkDirectory.find(home, name))
            .filter(NetworkDirectory::hasIssuedTickets)
            .map(NetworkDirectory::seeds)
            .orElse(List.of())
        : List.of();
  }

  /** Returns whether {@code --dht} is given. */
  public boolean hasDhtMode() {
    return dht != null;
  }

  /** Returns whether {@code --dht client} is given. */
  public boolean isDhtClient() {
    return "client".equalsIgnoreCase(dht);
  }

  /** Returns whether {@code --seed} or a ticket gives the peer a seed. */
  public boolean hasSeeds() {
    try {
      return !seeds().isEmpty() || isDevice();
    } catch (UnusableFileException e) {
      return true; // The start reports it.
    }
  }

  /** Returns whether the peer has only the line to a neighbour. */
  public boolean isDevice() {
    return neighbour != null || !settings().getString("kaiku.link.neighbour").isEmpty();
  }

  private Config trustSettings() {
    return settings().getConfig("kaiku.trust");
  }

  private Config settings() {
    return trust.settings().withFallback(settingsInFile()).withFallback(ConfigFactory.load());
  }

  /** Throws the failure of the seeds if all have failed, which explains other failures best. */
  public void throwIfSeedsAreDown(Peer peer) {
    var seeded = peer.seeded().toCompletableFuture();
    if (hasSeeds()
        && seeded.isCompletedExceptionally()
        && ErrorReporter.unwrap(seeded.exceptionNow()) instanceof KaikuException unreachable) {
      throw unreachable;
    }
  }

  private Config settingsInFile() {
    try {
      return settingsFile == null ? ConfigFactory.empty() : ConfigFile.resolve(settingsFile);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "cannot load " + settingsFile + ": " + Causes.reason(e) + " (--settings)",
          e);
    }
  }

  /** Returns whether the peer can find keepers, or has settings that put a topic on Kafka. */
  public boolean canFindDurableTopics() {
    return canFindPeers()
        || settingsInFile()
            .withFallback(ConfigFactory.load())
            .getObject("kaiku.durable.topics")
            .values()
            .stream()
            .anyMatch(topic -> topic instanceof ConfigObject own && own.containsKey("kafka"));
  }

  /** Returns whether the peer can dial, discover or accept any other peer. */
  public boolean canFindPeers() {
    return mdns
        || !rendezvousPoints.isEmpty()
        || hasSeeds()
        || !listen.isEmpty()
        || !devices.isEmpty();
  }
}
