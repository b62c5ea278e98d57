package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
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
          "Listen here: one or several addresses. Port 0 takes a free port; for browsers and other"
              + " WebSockets an address ends in /ws or /tls/ws.")
  private List<String> listen = new ArrayList<>();

  @Option(
      names = "--seed",
      paramLabel = "ADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description = "Join the network of these peers: multiaddrs or host:port.")
  private List<String> seeds = new ArrayList<>();

  @Option(
      names = "--key",
      paramLabel = "FILE",
      description =
          "The key file that gives the PeerId: from `kaiku key new`, openssl or ssh-keygen"
              + " (default: a new PeerId each time).")
  private @Nullable Path key;

  @Mixin private final PasswordOptions password = new PasswordOptions();

  @Option(
      names = "--folder",
      paramLabel = "DIR",
      description =
          "Keep the key and what the peer knows here: it finds its network after a restart, even if"
              + " no seed is left.")
  private @Nullable Path data;

  @Option(
      names = "--data-centre",
      paramLabel = "NAME",
      description = "The data centre that others are told.")
  private @Nullable String dataCentre;

  @Option(
      names = "--network",
      paramLabel = "NAME",
      description = "Refuse peers of networks with other names (default: refuse none).")
  private @Nullable String network;

  @Option(
      names = "--network-key",
      paramLabel = "FILE",
      description =
          "Only who has this network key, too, can connect (`kaiku key network` makes it).")
  private @Nullable Path networkKey;

  @Option(
      names = "--members",
      paramLabel = "FILE",
      description = "Only the peers in this file can connect: one PeerId or multiaddr a line.")
  private @Nullable Path members;

  @Option(
      names = "--certificate",
      paramLabel = "FILE",
      description = "Listen at /tls/ws with this certificate: a PEM file, read again when renewed.")
  private @Nullable Path certificate;

  @Option(
      names = "--certificate-key",
      paramLabel = "FILE",
      description = "The PEM file of its private key (default: it is in the same file).")
  private @Nullable Path certificateKey;

  @Option(
      names = "--lan",
      description = "Find the peers of the local network, and be found by them, without any seed.")
  private boolean lan;

  @Option(
      names = "--rendezvous",
      paramLabel = "MULTIADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description = "Meet the others of the network at these peers, each with its /p2p/PEERID.")
  private List<String> points = new ArrayList<>();

  @Option(names = "--rendezvous-point", description = "Let others meet at this peer.")
  private boolean rendezvousPoint;

  @Option(
      names = "--via",
      paramLabel = "MULTIADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description =
          "Be reached through these relays where others cannot dial it, as behind a NAT: each with"
              + " its /p2p/PEERID.")
  private List<String> relays = new ArrayList<>();

  @Option(
      names = "--relay",
      description = "Be a relay: lead others to one another, who all must be able to dial it.")
  private boolean relay;

  @Option(
      names = "--port-mapping",
      description = "Ask the router to forward the ports at which it listens (PCP, NAT-PMP, UPnP).")
  private boolean portMapping;

  @Option(
      names = "--stun",
      paramLabel = "HOST[:PORT]",
      split = ",",
      description = "Learn the public address from these STUN servers, too.")
  private List<String> stun = new ArrayList<>();

  @Option(
      names = "--dht",
      paramLabel = "MODE",
      description =
          "Take part in the DHT: client asks, server also answers, auto answers while others reach"
              + " it (default: off).")
  private @Nullable String dht;

  @Option(
      names = "--dht-open",
      paramLabel = "NAMESPACE",
      arity = "1..*",
      description =
          "Keep what anybody stores in the DHT under keys such as /NAMESPACE/… (default: public"
              + " keys only).")
  private List<String> openNamespaces = new ArrayList<>();

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "What people who look at the network see instead of the PeerId.")
  private @Nullable String name;

  private boolean createsKey;

  /** What the options say of the peer; {@code otherwise} is where it listens if they do not. */
  public PeerBuilder peer(String... otherwise) {
    var builder = peerAsConfigured();
    return listen.isEmpty() ? builder.listen(otherwise) : builder;
  }

  /** The same, with the default addresses as a list. */
  public PeerBuilder peer(List<String> otherwise) {
    return peer(otherwise.toArray(String[]::new));
  }

  /** The same for who only dials this address: behind a relay that takes a port to punch from. */
  public PeerBuilder peerFor(String address) {
    return address.contains("/p2p-circuit") ? peer(CommandPeer.ANYWHERE) : peer();
  }

  /** A port on all interfaces: of TCP, and of QUIC unless a network key rules that out. */
  public String[] everywhere(int port) {
    var addresses = new ArrayList<String>();
    for (var host : List.of("/ip4/0.0.0.0", "/ip6/::")) {
      addresses.add(host + "/tcp/" + port);
      if (networkKey == null || members != null) {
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

  /** What the options say of the peer, which is else as its settings say. */
  public PeerBuilder peerAsConfigured() {
    var builder = Peer.builder().seeds(seeds.toArray(String[]::new));
    if (!listen.isEmpty()) {
      builder.listen(listen.toArray(String[]::new));
    }
    if (data != null) {
      builder.dataFolder(data);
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
    if (certificate != null) {
      builder.certificate(certificate, certificateKey == null ? certificate : certificateKey);
    }
    if (lan) {
      builder.lan(true);
    }
    if (!points.isEmpty()) {
      builder.rendezvous(points.toArray(String[]::new));
    }
    if (rendezvousPoint) {
      builder.rendezvousPoint(true);
    }
    if (!relays.isEmpty()) {
      builder.relays(relays.toArray(String[]::new));
    }
    if (relay) {
      builder.relay(true);
    }
    if (portMapping) {
      builder.portMapping(true);
    }
    if (!stun.isEmpty()) {
      builder.stun(stun.toArray(String[]::new));
    }
    if (dht != null) {
      switch (dht.toLowerCase(Locale.ROOT)) {
        case "server" -> builder.dht(true);
        case "client" -> builder.dht(false);
        case "auto" -> builder.dht();
        default ->
            throw new CommandException(
                ExitCode.USAGE, "--dht is client, server or auto, not " + dht);
      }
    }
    if (!openNamespaces.isEmpty()) {
      builder.openNamespaces(openNamespaces);
    }
    if (name != null) {
      builder.name(name);
    }
    if (key == null) {
      return builder;
    }
    return createsKey ? password.keyFile(builder, key) : builder.identity(password.load(key));
  }

  /** Whom it is told of. */
  public List<String> seeds() {
    return seeds;
  }

  /** Whether it takes part in the DHT. */
  public boolean isInDht() {
    return dht != null;
  }

  /** Whether it is told of anybody. */
  public boolean hasSeeds() {
    return !seeds.isEmpty();
  }

  /** Whether it can dial somebody or be dialed. */
  public boolean canMeet() {
    return lan || !points.isEmpty() || !seeds.isEmpty() || !listen.isEmpty();
  }
}
