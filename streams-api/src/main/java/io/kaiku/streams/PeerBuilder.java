package io.kaiku.streams;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.discovery.mdns.actor.MdnsModule;
import io.kaiku.discovery.mdns.actor.MdnsSettings;
import io.kaiku.discovery.pex.actor.PeerExchangeModule;
import io.kaiku.discovery.pex.actor.PeerExchangeSettings;
import io.kaiku.discovery.rendezvous.actor.RendezvousModule;
import io.kaiku.discovery.rendezvous.actor.RendezvousSettings;
import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.identify.actor.IdentifySettings;
import io.kaiku.identify.actor.PingModule;
import io.kaiku.identify.actor.PingSettings;
import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kademlia.actor.KademliaSettings;
import io.kaiku.kademlia.core.Validator;
import io.kaiku.kademlia.core.Validators;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.config.ApplicationLoader;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.internal.AddressParser;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.peers.PeerLabels;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.apache.pekko.actor.typed.ActorSystem;
import org.jspecify.annotations.Nullable;

/**
 * Collects what a peer is to be. Whatever is not said is as {@code application.conf} and the {@code
 * reference.conf} of each module say. Methods throw {@link KaikuException.Misconfigured}.
 */
public final class PeerBuilder {

  private final BuilderConfig config = new BuilderConfig();
  private Config said = ConfigFactory.empty();
  private @Nullable Supplier<Identity> identity;
  private @Nullable List<Multiaddr> listen;
  private final List<List<Multiaddr>> seeds = new ArrayList<>();
  private final Map<String, Validator> namespaces = new LinkedHashMap<>();
  private UnaryOperator<Routing<PeerId>> routing = UnaryOperator.identity();
  private DialPolicy dialing = DialPolicy.DEFAULT;
  private @Nullable String dataCentre;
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
   * Adds settings in HOCON that override {@code application.conf} and earlier calls. The prefix
   * {@code kaiku.} may be left out if no key of the text has it.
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
   * The folder in which the peer keeps its key, unless it is told elsewhere, and what it knows, so
   * that it is the same peer after a restart and finds its network even if no seed is left. Made if
   * there is none; each peer needs its own. Needs the library {@code com.h2database:h2-mvstore}.
   */
  public PeerBuilder dataFolder(Path folder) {
    return say("kaiku.node.data-folder", folder.toString());
  }

  /** Who the peer is; unless told, a new identity at each start. */
  public PeerBuilder identity(Identity who) {
    identity = () -> who;
    return this;
  }

  /** The file of the private key; it is made when the peer starts for the first time. */
  public PeerBuilder keyFile(Path file) {
    identity = Keys.plain(file)::loadOrCreate;
    return this;
  }

  /** The same, encrypted with a password. */
  public PeerBuilder keyFile(Path file, char[] password) {
    identity = Keys.encrypted(file, password)::loadOrCreate;
    return this;
  }

  /** Where to listen: multiaddrs or {@code host:port}; none: the peer only dials. */
  public PeerBuilder listen(String... addresses) {
    listen = Arrays.stream(addresses).map(text -> AddressParser.parse("listen", text)).toList();
    return this;
  }

  /** Peers to begin with: multiaddrs with or without {@code /p2p/…}, or {@code host:port}. */
  public PeerBuilder seeds(String... addresses) {
    for (String text : addresses) {
      seeds.add(AddressParser.dialAddresses("seeds", text));
    }
    return this;
  }

  /**
   * The name of the network. Peers of networks with other names refuse one another; who names none
   * is of every network.
   */
  public PeerBuilder network(String name) {
    return say("kaiku.node.network", name);
  }

  /**
   * The file with the key of a private network: only who has it, too, can connect. It is read again
   * when it changes; {@link Keys#createNetworkKey} makes one.
   */
  public PeerBuilder networkKeyFile(Path file) {
    return say("kaiku.node.network-key-file", file.toString());
  }

  /**
   * The file with the PeerIds of all members, one a line: others cannot connect. It is read again
   * when it changes.
   */
  public PeerBuilder membersFile(Path file) {
    return say("kaiku.node.members-file", file.toString());
  }

  /**
   * The PEM files of the certificate that it shows where it listens at {@code /tls/ws}, and of its
   * private key. They are read again when they change. Peers that share an ActorSystem have those
   * of the first.
   */
  public PeerBuilder certificate(Path certificate, Path key) {
    return say("kaiku.netty.websocket.certificate-file", certificate.toString())
        .say("kaiku.netty.websocket.key-file", key.toString());
  }

  /** The label of the data centre in which the peer runs. */
  public PeerBuilder dataCentre(String label) {
    dataCentre = label;
    return this;
  }

  /** What people who look at the network see instead of the PeerId, such as {@code eu-1}. */
  public PeerBuilder name(String friendly) {
    return say("kaiku.node.name", friendly);
  }

  /** Whether it finds the peers of its local network, and is found by them, without any seed. */
  public PeerBuilder lan(boolean finds) {
    return say("kaiku.mdns.mode", finds);
  }

  /**
   * Peers at which it is listed, and meets others of its network; each address ends in {@code
   * /p2p/…}.
   */
  public PeerBuilder rendezvous(String... points) {
    return say("kaiku.rendezvous.points", Arrays.asList(points));
  }

  /** Whether others may meet at this peer. */
  public PeerBuilder rendezvousPoint(boolean serves) {
    return say("kaiku.rendezvous.serve.mode", serves);
  }

  /**
   * Relays through which others reach it where they cannot dial it, as behind a NAT; each address
   * ends in {@code /p2p/…}.
   */
  public PeerBuilder relays(String... relays) {
    return say("kaiku.relay.via", Arrays.asList(relays));
  }

  /** Whether it is a relay: leads others to one another, who all must be able to dial it. */
  public PeerBuilder relay(boolean serves) {
    return say("kaiku.relay.serve.mode", serves);
  }

  /**
   * Whether the router is asked to forward the ports at which it listens, by PCP, NAT-PMP or UPnP.
   * That opens them to the internet.
   */
  public PeerBuilder portMapping(boolean asks) {
    return say("kaiku.reach.port-mapping", asks);
  }

  /**
   * STUN servers that tell it its public address, beside peers: {@code host} or {@code host:port}.
   */
  public PeerBuilder stun(String... servers) {
    return say("kaiku.reach.stun-servers", Arrays.asList(servers));
  }

  /** Which addresses of a peer are dialed, in which order, and which connection is used. */
  public PeerBuilder dialPolicy(DialPolicy policy) {
    dialing = new GuardedDialPolicy(Objects.requireNonNull(policy, "policy"), new LogThrottle());
    return this;
  }

  /**
   * Takes part in the DHT.
   *
   * @param serves whether it also answers, which others must be able to dial it for
   */
  public PeerBuilder dht(boolean serves) {
    return say("kaiku.dht.mode", serves ? "server" : "client");
  }

  /** Takes part in the DHT, and answers while others are known to reach it. */
  public PeerBuilder dht() {
    return say("kaiku.dht.mode", "auto");
  }

  /** In the DHT, anybody may store anything under keys such as {@code /name/…}, of these names. */
  public PeerBuilder openNamespaces(List<String> names) {
    return say("kaiku.dht.open-namespaces", names);
  }

  /**
   * Stores values under keys such as {@code /name/…} in the DHT, if it takes part in one. All its
   * servers must do the same.
   */
  public PeerBuilder namespace(String name, Validator validator) {
    namespaces.put(name, validator);
    return this;
  }

  /**
   * Finds peers whose address is not known in other ways, too, or instead.
   *
   * @param change is given how the peer finds them otherwise
   */
  public PeerBuilder routing(UnaryOperator<Routing<PeerId>> change) {
    routing = change;
    return this;
  }

  /** An ActorSystem to live in, which stays the caller's; unless told, the peer makes its own. */
  public PeerBuilder system(ActorSystem<?> existing) {
    system = Optional.of(existing);
    return this;
  }

  /**
   * Starts the peer.
   *
   * @return the peer, listening; fails with {@link KaikuException}
   */
  public CompletionStage<Peer> start() {
    return CompletableFuture.supplyAsync(this::tryBegin, PeerBuilder::runOnNewThread).join();
  }

  /** {@link #start}, and waits for it. */
  public Peer startBlocking() {
    return Blocking.join(start());
  }

  private PeerBuilder say(String key, Object value) {
    said = said.withValue(key, ConfigValueFactory.fromAnyRef(value));
    return this;
  }

  /**
   * Keeps the start off the caller's thread, which may belong to a container. Netty and
   * BouncyCastle leave thread-local values that would retain the application's class loader, and
   * Typesafe Config, Pekko and Kamon find their resources through the context class loader.
   */
  private static void runOnNewThread(Runnable task) {
    Thread thread = Thread.ofPlatform().name("kaiku-start").unstarted(task);
    thread.setContextClassLoader(ApplicationLoader.get());
    thread.start();
  }

  private CompletionStage<Peer> tryBegin() {
    try {
      ClassPathChecks.requireNetty();
      ClassPathChecks.requirePekko();
      return begin();
    } catch (Exception | LinkageError e) { // Pekko throws checked exceptions undeclared
      return CompletableFuture.failedFuture(startFailure(e));
    }
  }

  private static KaikuException startFailure(Throwable cause) {
    return switch (cause) {
      case KaikuException known -> known;
      case TransportException address -> new KaikuException.ListenFailed(address);
      case UnusableFileException file -> KaikuException.Misconfigured.of(file);
      default -> ClassPathChecks.explain(cause).orElseGet(() -> unexplained(cause));
    };
  }

  private static KaikuException unexplained(Throwable cause) {
    return cause instanceof IllegalArgumentException || cause instanceof ConfigException
        ? new KaikuException.Misconfigured("config", cause)
        : new KaikuException.Misconfigured(
            "start", "the peer failed to start: " + cause, "see the cause's stack trace", cause);
  }

  private CompletionStage<Peer> begin() {
    ReloadableSettings settings = new ReloadableSettings(said.withFallback(config.merged()));
    Config all = settings.first();
    Config kaiku = all.getConfig("kaiku");
    PeerConfig node = PeerConfig.parse(all);
    PeerConfig listening = listen == null ? node : node.withListen(listen);
    StreamsConfig streams = StreamsConfig.parse(kaiku.getConfig("streams"));
    PeerExchangeSettings peers = PeerExchangeSettings.parse(kaiku.getConfig("peers"));
    SortedMap<String, KademliaModule> dhts = new TreeMap<>();
    KademliaSettings.parse(kaiku.getConfig("dht"))
        .forEach(
            (name, dht) ->
                dhts.put(
                    name,
                    new KademliaModule(
                        name, dht, new Validators(namespaces, dht.openNamespaces()))));
    MdnsSettings lan = MdnsSettings.parse(kaiku.getConfig("mdns"));
    RendezvousSettings rendezvous = RendezvousSettings.parse(kaiku.getConfig("rendezvous"));
    IdentifyModule identify =
        new IdentifyModule(IdentifySettings.parse(kaiku.getConfig("identify")));
    GossipsubSettings gossipsub =
        GossipsubSettings.parse(
            kaiku.getConfig("gossipsub"),
            Objects.requireNonNullElse(dataCentre, kaiku.getString("peers.data-centre")),
            !node.swarm().access().membership().isOpen());
    streams
        .topics()
        .values()
        .forEach(profile -> profile.over(gossipsub.router().topicDefaults(), gossipsub));
    Peer.Protocols protocols =
        new Peer.Protocols(
            identify,
            new PingModule(PingSettings.parse(kaiku.getConfig("ping"))),
            new PeerExchangeModule(dataCentre == null ? peers : peers.withDataCentre(dataCentre)),
            new GossipsubModule(gossipsub),
            dhts,
            lan.enabled() ? Optional.of(new MdnsModule(lan)) : Optional.empty(),
            rendezvous.isEnabled()
                ? Optional.of(new RendezvousModule(rendezvous))
                : Optional.empty(),
            new Reach.Modules(kaiku, identify));
    PeerLabels labels = PeerLabels.NONE.withName(kaiku.getString("node.name"));
    Identity who = identity == null ? ownIdentity(node.dataFolder()) : identity.get();
    List<List<Multiaddr>> known = List.copyOf(seeds);
    SharedRuntime ground = SharedRuntime.acquire(system, all);
    PeerSettings parts =
        new PeerSettings(who, listening, ground.transports(), protocols.all(), dialing);
    return ApiFutures.translated(
        PeerSupervisor.start(ground.system(), parts)
            .thenApply(
                handle ->
                    new Peer(
                        ground,
                        handle,
                        protocols,
                        known,
                        settings,
                        streams,
                        routing,
                        labels.name()))
            .exceptionallyCompose(
                failure ->
                    ground.release().thenCompose(done -> CompletableFuture.failedStage(failure))),
        PeerBuilder::startFailure);
  }

  /** The one of the data folder, or a new one if there is none. */
  private static Identity ownIdentity(Optional<Path> dataFolder) {
    return dataFolder
        .map(folder -> Keys.plain(folder.resolve("key")).loadOrCreate())
        .orElseGet(() -> Identity.generate(KeyType.ED25519, new SecureRandom()));
  }
}
