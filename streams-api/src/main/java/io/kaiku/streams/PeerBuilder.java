package io.kaiku.streams;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.kademlia.core.Validator;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.ByteLink;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.traffic.Accounting;
import io.kaiku.node.traffic.Admission;
import io.kaiku.streams.internal.AddressParser;
import io.kaiku.streams.internal.BuilderConfig;
import io.kaiku.streams.internal.ProxySettings;
import io.kaiku.streams.internal.ReloadableSettings;
import io.kaiku.streams.internal.TypedSettings;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.internal.observe.Observations;
import io.kaiku.streams.internal.peer.GuardedDialPolicy;
import io.kaiku.streams.internal.peer.PeerProtocols;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.internal.peer.Startup;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.trust.HomeNetwork;
import io.kaiku.trust.Ticket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.jspecify.annotations.Nullable;

/**
 * A builder for a {@link Peer}, created by {@link Peer#builder()}. Not thread-safe.
 *
 * <pre>{@code
 * Peer peer =
 *     Peer.builder()
 *         .network("shop")
 *         .listen("0.0.0.0:4001")
 *         .seeds("seed.example.org:4001")
 *         .keyFile(Path.of("peer.key"))
 *         .startBlocking();
 * }</pre>
 *
 * <p>Settings are taken from these sources, in order of precedence: the methods for individual
 * settings, {@link #config(String) config}, system properties, {@code application.conf}, and the
 * defaults in {@code reference.conf}.
 *
 * <p>A malformed argument causes a {@link KaikuException.Misconfigured} at once. Other mistakes are
 * reported by {@link #start}.
 */
public final class PeerBuilder {
  private static final String KEEP = "kaiku.durable.keep";

  private final BuilderConfig config = new BuilderConfig();
  private final List<String> keptOrdered = new ArrayList<>();
  private Config overrides = ConfigFactory.empty();
  private @Nullable Supplier<Identity> identity;
  private @Nullable List<Multiaddr> listen;
  private final List<List<Multiaddr>> seeds = new ArrayList<>();
  private final Map<String, Validator> namespaces = new LinkedHashMap<>();
  private final Map<String, ProtocolModule<?>> customProtocols = new LinkedHashMap<>();
  private final Map<String, ByteLink> links = new LinkedHashMap<>();
  private UnaryOperator<Routing<PeerId>> routing = UnaryOperator.identity();
  private DialPolicy dialPolicy = DialPolicy.DEFAULT;
  private @Nullable String dataCentre;
  private @Nullable Admission admission;
  private @Nullable Accounting accounting;
  private @Nullable BusObserver observer;
  private Optional<ActorSystem<?>> system = Optional.empty();

  PeerBuilder() {}

  /**
   * Adds settings that override {@code application.conf} and earlier calls. The argument is either
   * a configuration with a {@code kaiku} section, or the content of that section.
   */
  public PeerBuilder config(Config settings) {
    config.add(settings);
    return this;
  }

  /**
   * Adds settings in HOCON that override {@code application.conf} and earlier calls. If no key of
   * the text has the prefix {@code kaiku.}, it is added.
   */
  public PeerBuilder config(String hocon) {
    try {
      config.add(hocon);
      return this;
    } catch (ConfigException e) {
      throw new KaikuException.Misconfigured("config", e);
    }
  }

  /**
   * Sets the data directory, in which the peer stores known peers, DHT records and, unless another
   * identity is set, its key. After a restart it then has the same ID, and can rejoin its network
   * even if no seed is left.
   *
   * <p>The directory is created if necessary, and cannot be shared between peers. This needs the
   * optional dependency {@code com.h2database:h2-mvstore}.
   */
  public PeerBuilder dataFolder(Path directory) {
    return set("kaiku.node.data-folder", directory.toString());
  }

  /**
   * Makes this peer a keeper of durable topics: it stores their events in its {@linkplain
   * #dataFolder data directory}. Unless {@code kaiku.durable} lists several keepers, it must be the
   * only one. A new topic has one order across all publishers, unless {@code
   * kaiku.durable.topic.order} says otherwise.
   */
  public PeerBuilder keep(String... topics) {
    return set(KEEP, Arrays.asList(topics));
  }

  /**
   * Makes this peer a keeper of durable topics that have one order across all publishers. A topic
   * that the store already has keeps its order until it is converted.
   *
   * @param topics are added to those of earlier calls, and of {@link #keep} or the settings. A call
   *     without any makes this peer keep the topics that are created at run time.
   */
  public PeerBuilder keepOrdered(String... topics) {
    for (String topic : topics) {
      keptOrdered.add(topic);
      set(ConfigUtil.joinPath("kaiku", "durable", "topics", topic, "order"), "topic");
    }
    return topics.length == 0 ? set("kaiku.durable.catalogue.enabled", true) : this;
  }

  private static Config alsoKeeping(Config all, List<String> topics) {
    if (topics.isEmpty()) {
      return all;
    }
    List<String> kept =
        Stream.concat(all.getStringList(KEEP).stream(), topics.stream()).distinct().toList();
    return all.withValue(KEEP, ConfigValueFactory.fromIterable(kept));
  }

  /**
   * Sets the peer's key pair. Without an identity, a key file or a data directory, the peer has a
   * new ID at each start.
   */
  public PeerBuilder identity(Identity keyPair) {
    identity = () -> keyPair;
    return this;
  }

  /**
   * Loads the private key from a file at the start. If the file does not exist, an Ed25519 key is
   * generated and written to it.
   *
   * @see Keys
   */
  public PeerBuilder keyFile(Path file) {
    identity = Keys.plain(file)::loadOrCreate;
    return this;
  }

  /** Loads or creates the private key like {@link #keyFile(Path)}, encrypted with a password. */
  public PeerBuilder keyFile(Path file, char[] password) {
    identity = Keys.encrypted(file, password)::loadOrCreate;
    return this;
  }

  /**
   * Sets the listen addresses, in place of {@code kaiku.node.listen}. Without arguments, the peer
   * only dials.
   *
   * @param addresses multiaddrs, or {@code host:port} for TCP; port 0 selects a free port
   */
  public PeerBuilder listen(String... addresses) {
    listen = Arrays.stream(addresses).map(text -> AddressParser.parse("listen", text)).toList();
    return this;
  }

  /**
   * Sets the addresses that the peer advertises in place of its listen addresses, for use behind
   * port forwarding, a load balancer or an onion service.
   *
   * @param addresses multiaddrs, or {@code host:port} for TCP
   */
  public PeerBuilder announce(String... addresses) {
    return set(
        "kaiku.node.announce",
        Arrays.stream(addresses)
            .map(text -> AddressParser.parse("kaiku.node.announce", text).toString())
            .toList());
  }

  /**
   * Makes all connections through a SOCKS5 proxy, such as Tor. The peer then sends no DNS query and
   * never dials directly, even if the proxy is down. It can dial {@code /onion3} and {@code
   * /garlic32} addresses, and by default does not listen. {@link #start} fails if another setting
   * would bypass the proxy.
   *
   * @param url {@code socks5://host:port} or {@code socks5://user:password@host:port}, where the
   *     host is an IP address or {@code localhost}
   */
  public PeerBuilder proxy(String url) {
    var unused = ProxySettings.parse(url);
    return set(ProxyUrl.SETTING, url);
  }

  /**
   * Makes this peer a device whose only link is a line to a neighbour, which relays its
   * connections. It then uses no IP, and needs no seeds.
   *
   * @param line a serial device or the name of a {@link #link}, with its bits per second, such as
   *     {@code /dev/ttyUSB0:115200}
   */
  public PeerBuilder neighbour(String line) {
    return set("kaiku.link.neighbour", line);
  }

  /** Makes this peer the {@link #neighbour} of the devices at the other end of some lines. */
  public PeerBuilder devices(String... lines) {
    return set("kaiku.link.devices", Arrays.asList(lines));
  }

  /**
   * Names a pair of streams, which {@link #neighbour} or {@link #devices} takes in place of a
   * serial device.
   */
  public PeerBuilder link(String name, ByteLink link) {
    links.put(name, Objects.requireNonNull(link, "link"));
    return this;
  }

  /**
   * Adds seeds (bootstrap peers), through which the peer joins its network. The peer stays
   * connected to them, and redials them with back-off.
   *
   * @param addresses multiaddrs with or without {@code /p2p/…}, {@code host:port}, or DNS SRV names
   *     such as {@code _kaiku._tcp.example.org}
   * @see Peer#seeded
   */
  public PeerBuilder seeds(String... addresses) {
    for (String text : addresses) {
      seeds.add(AddressParser.dialAddresses("seeds", text));
    }
    return this;
  }

  /**
   * Sets the network name. Peers with different network names reject each other, but a peer without
   * one is always accepted. A peer without a {@linkplain #ticket ticket} has other credentials for
   * each name.
   */
  public PeerBuilder network(String name) {
    return set("kaiku.node.network", name);
  }

  /**
   * Lets every host connect, as a program needs that talks to public libp2p peers or browsers. By
   * default, only this user's processes on this machine and the holders of a {@linkplain #ticket
   * ticket} can. A ticket, a certificate, a network key or a member list still applies.
   */
  public PeerBuilder open() {
    return set(HomeNetwork.ACCESS_SETTING, "open");
  }

  /**
   * Makes the network private: only peers with the pre-shared key in this file can connect. The
   * file is reloaded when it changes.
   *
   * @see Keys#createNetworkKey
   */
  public PeerBuilder networkKeyFile(Path file) {
    return set("kaiku.node.network-key-file", file.toString());
  }

  /**
   * Allows connections only with the peers listed in this file, one peer ID per line. The file is
   * reloaded when it changes.
   */
  public PeerBuilder membersFile(Path file) {
    return set("kaiku.node.members-file", file.toString());
  }

  /**
   * Joins the closed network of a ticket from {@code kaiku ticket}, as the service that it names.
   * The ticket's seeds are dialed unless the peer has {@linkplain #seeds its own}. By default, a
   * peer takes the ticket in the environment variable {@code KAIKU_TICKET}, if that is set.
   */
  public PeerBuilder ticket(String text) {
    if (text.isEmpty()) {
      throw new KaikuException.Misconfigured(
          "ticket", "it is empty", "pass the output of `kaiku ticket`");
    }
    return set(Ticket.SETTING, text);
  }

  /** Joins a network with the {@linkplain #ticket ticket} in a file. */
  public PeerBuilder ticketFile(Path file) {
    return set("kaiku.trust.ticket-file", file.toString());
  }

  /**
   * Gives the peer the identity of a service. It then admits only peers with a certificate of a
   * trusted CA or on the {@linkplain #membersFile member list}, and allows only what the network's
   * policy grants. The files are reloaded when they change; {@code kaiku.trust} has the details.
   *
   * @param directory has {@code tls.crt}, {@code tls.key} and {@code ca.crt}, or the files of SPIRE
   */
  public PeerBuilder serviceCertificates(Path directory) {
    return set("kaiku.trust.directory", directory.toString());
  }

  /**
   * Sets the PEM files of the certificate and private key for {@code /tls/ws} listeners. The files
   * are reloaded when they change. Peers that share an ActorSystem all use those of the first peer.
   */
  public PeerBuilder certificate(Path certificate, Path key) {
    return set("kaiku.netty.websocket.certificate-file", certificate.toString())
        .set("kaiku.netty.websocket.key-file", key.toString());
  }

  /**
   * Sets the label of the peer's data centre, such as {@code eu}. The router uses it to reduce the
   * traffic between data centres.
   */
  public PeerBuilder dataCentre(String label) {
    dataCentre = TypedSettings.clean("dataCentre", label);
    return this;
  }

  /** Sets a display name, such as {@code eu-1}, that monitoring shows in place of the peer ID. */
  public PeerBuilder name(String displayName) {
    return set("kaiku.node.name", displayName);
  }

  /** Sets whether the peer uses mDNS to discover peers on the local network, without any seed. */
  public PeerBuilder lan(boolean enabled) {
    return set("kaiku.mdns.enabled", enabled);
  }

  /**
   * Sets the rendezvous points at which the peer registers and discovers peers of its network.
   *
   * @param points multiaddrs that end in {@code /p2p/…}
   */
  public PeerBuilder rendezvous(String... points) {
    return set("kaiku.rendezvous.points", Arrays.asList(points));
  }

  /** Sets whether the peer runs a rendezvous point for other peers. */
  public PeerBuilder rendezvousPoint(boolean enabled) {
    return set("kaiku.rendezvous.serve.enabled", enabled);
  }

  /**
   * Sets the circuit relays through which the peer can be reached when it cannot be dialed
   * directly, for example behind a NAT.
   *
   * @param relays multiaddrs that end in {@code /p2p/…}
   */
  public PeerBuilder relays(String... relays) {
    return set("kaiku.relay.static-relays", Arrays.asList(relays));
  }

  /** Sets whether the peer runs a circuit relay. A relay needs a publicly reachable address. */
  public PeerBuilder relay(boolean enabled) {
    return set("kaiku.relay.serve.enabled", enabled);
  }

  /**
   * Sets whether the peer is a standby, which takes over as a relay, DHT server or seed while all
   * servers of that role are dead, provided that other peers can dial it. It serves the DHT only if
   * that is enabled, as with {@link #dhtClient}.
   *
   * @see Peer#standbys
   */
  public PeerBuilder standby(boolean enabled) {
    return set("kaiku.standby.enabled", enabled);
  }

  /**
   * Makes the peer a device that sends each published message once, to an uplink server that passes
   * it on to the subscribers. A publish completes when a neighbour of the server has the message.
   * If the server fails, the unconfirmed messages go to the next one.
   *
   * <p>A device joins no mesh, so it cannot subscribe. Its events reach queue groups too, and on a
   * durable topic the server confirms them when they are stored.
   *
   * @param relays the uplink server and its standbys, as multiaddrs or {@code host:port}. They need
   *     {@link #uplinkRelay}.
   */
  public PeerBuilder uplink(String... relays) {
    if (relays.length == 0) {
      throw new KaikuException.Misconfigured(
          "uplink", "no uplink server is given", "name at least one");
    }
    for (String relay : relays) {
      var unused = AddressParser.parse("uplink", relay);
    }
    return set("kaiku.uplink.relays", Arrays.asList(relays));
  }

  /**
   * Sets whether the peer publishes the messages of devices that name it in {@link #uplink}. That
   * is independent of {@link #relay}.
   */
  public PeerBuilder uplinkRelay(boolean enabled) {
    return set("kaiku.uplink.serve.enabled", enabled);
  }

  /**
   * Sets the hook that admits each circuit of a {@link #relay}, each uplink of an {@link
   * #uplinkRelay}, and each substream that {@link Peer#accept} or {@link Peer#handle} serves. By
   * default, all get an unlimited grant.
   */
  public PeerBuilder admission(Admission hook) {
    admission = Objects.requireNonNull(hook, "hook");
    return this;
  }

  /** Sets the hook that receives the usage of each {@linkplain #admission grant}. */
  public PeerBuilder accounting(Accounting hook) {
    accounting = Objects.requireNonNull(hook, "hook");
    return this;
  }

  /** Sets the observer of the typed topics and the calls of this peer. By default there is none. */
  public PeerBuilder observer(BusObserver hook) {
    observer = Objects.requireNonNull(hook, "hook");
    return this;
  }

  /**
   * Sets whether the peer requests port mappings from the router with PCP, NAT-PMP or UPnP. This
   * exposes its listen ports to the internet.
   */
  public PeerBuilder portMapping(boolean enabled) {
    return set("kaiku.reach.port-mapping", enabled);
  }

  /**
   * Sets STUN servers from which the peer learns its public address, in addition to the addresses
   * that other peers observe.
   *
   * @param servers each as {@code host} or {@code host:port}
   */
  public PeerBuilder stun(String... servers) {
    return set("kaiku.reach.stun-servers", Arrays.asList(servers));
  }

  /**
   * Sets the policy that selects and orders the addresses to dial, and ranks connections. If one of
   * its methods throws, the failure is logged and the default policy handles that call.
   */
  public PeerBuilder dialPolicy(DialPolicy policy) {
    dialPolicy = new GuardedDialPolicy(Objects.requireNonNull(policy, "policy"), new LogThrottle());
    return this;
  }

  /**
   * Enables the DHT in automatic mode: the peer is a server while AutoNAT confirms that it is
   * reachable, and a client otherwise.
   *
   * @see Peer#dht()
   */
  public PeerBuilder dht() {
    return set("kaiku.dht.mode", "auto");
  }

  /**
   * Enables the DHT in server mode: the peer also stores records and responds to requests. Other
   * peers must be able to dial it.
   */
  public PeerBuilder dhtServer() {
    return set("kaiku.dht.mode", "server");
  }

  /** Enables the DHT in client mode: the peer sends requests, but does not respond to any. */
  public PeerBuilder dhtClient() {
    return set("kaiku.dht.mode", "client");
  }

  /**
   * Sets the DHT namespaces without validation: any peer can store any value under a key {@code
   * /name/…} with one of these names.
   */
  public PeerBuilder openNamespaces(List<String> names) {
    return set("kaiku.dht.open-namespaces", names);
  }

  /**
   * Adds a DHT namespace, whose values are stored under keys {@code /name/…} and checked by the
   * validator. All DHT servers need the same namespace. This does not enable the DHT.
   */
  public PeerBuilder namespace(String name, Validator validator) {
    namespaces.put(name, validator);
    return this;
  }

  /**
   * Extends or replaces the routing that finds peers without a working address.
   *
   * @param customiser receives the default routing, which queries the enabled DHTs, and returns the
   *     routing to use
   */
  public PeerBuilder routing(UnaryOperator<Routing<PeerId>> customiser) {
    routing = customiser;
    return this;
  }

  /**
   * Adds a protocol module. The peer advertises its protocol IDs and runs it as a supervised actor,
   * like the built-in protocols. For a protocol that only exchanges bytes, {@link Peer#handle} is
   * simpler.
   *
   * <pre>{@code
   * CensusModule census = new CensusModule(System.out::println);
   * Peer peer = Peer.builder().protocol(census).startBlocking();
   * peer.protocol(census).tell(new Census.Count());
   * }</pre>
   *
   * <p>{@link #start} fails if another module serves one of the same protocol IDs.
   *
   * @param module its name consists of lower-case letters, digits and hyphens
   * @throws KaikuException.Misconfigured if the name is invalid, was already added, or is reserved
   *     for a built-in module such as {@code gossipsub}
   * @see Peer#protocol
   */
  public PeerBuilder protocol(ProtocolModule<?> module) {
    String name = module.name();
    PeerProtocols.checkCustomName(name);
    PeerProtocols.checkCustomName(module.actorPath().split("/", 2)[0]);
    if (customProtocols.putIfAbsent(name, module) != null) {
      throw new KaikuException.Misconfigured(
          "protocol", "a module named " + name + " was already added", "use another name");
    }
    return this;
  }

  /**
   * Runs the peer in an existing ActorSystem, which it does not terminate. Peers in the same system
   * also share their event loops. By default, each peer creates its own system.
   *
   * <p>The system's {@code CoordinatedShutdown} stops the peer. Its handlers finish in the phases
   * {@code service-requests-done} and {@code service-stop}, and it can publish and call until
   * {@code before-actor-system-terminate}.
   */
  public PeerBuilder system(ActorSystem<?> existing) {
    system = Optional.of(existing);
    return this;
  }

  /**
   * Starts the peer. This method blocks while it loads the configuration and the key.
   *
   * @return a stage that completes when the peer is listening, without waiting for its seeds. It
   *     fails with {@link KaikuException.Misconfigured}, {@link KaikuException.KeyUnusable} or
   *     {@link KaikuException.ListenFailed}.
   */
  public CompletionStage<Peer> start() {
    CompletionStage<Peer> started = Startup.run(this::assemble);
    return observer == null
        ? ContextFuture.of(started)
        : Observations.inContextOf(observer, started);
  }

  /**
   * Starts the peer, and blocks until it is listening.
   *
   * @throws KaikuException if {@link #start} fails
   */
  public Peer startBlocking() {
    return Blocking.join(start());
  }

  private PeerBuilder set(String key, Object value) {
    overrides = overrides.withValue(key, ConfigValueFactory.fromAnyRef(value));
    return this;
  }

  StartPlan plan() {
    List<Config> sources = new ArrayList<>(config.sources());
    sources.addFirst(overrides);
    List<String> ordered = List.copyOf(keptOrdered);
    return new StartPlan(
        sources,
        merged -> alsoKeeping(merged, ordered),
        listen,
        List.copyOf(seeds),
        dataCentre,
        new LinkedHashMap<>(namespaces),
        admission,
        accounting,
        List.copyOf(customProtocols.values()),
        identity,
        Map.copyOf(links),
        dialPolicy,
        system);
  }

  private CompletionStage<Peer> assemble() {
    StartPlan plan = plan();
    var settings = new ReloadableSettings(plan.sources(), plan.additions());
    Config kaiku = settings.initial().getConfig("kaiku");
    Optional<BusObserver> chosenObserver = Optional.ofNullable(observer);
    return PeerRuntime.start(
        ReloadableSettings.withoutTicket(settings.initial()),
        plan.system(),
        () -> {
          PeerRuntime.Options options = plan.prepare(settings);
          plan.extensions().forEach(extension -> extension.configure(kaiku));
          return options;
        },
        (runtime, options) -> {
          chosenObserver.ifPresent(runtime.observations()::install);
          Peer peer = new Peer(runtime, settings, plan, options, routing);
          plan.extensions().forEach(extension -> extension.started(peer));
          return peer;
        });
  }
}
