package io.kaiku.streams;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kademlia.core.Validator;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.ByteLink;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.Accounting;
import io.kaiku.node.traffic.Admission;
import io.kaiku.resume.ResumeSettings;
import io.kaiku.services.ServicesSettings;
import io.kaiku.shaping.TrafficControl;
import io.kaiku.shaping.TrafficSettings;
import io.kaiku.streams.internal.AddressParser;
import io.kaiku.streams.internal.HomeSettings;
import io.kaiku.streams.internal.ProxySettings;
import io.kaiku.streams.internal.ReloadableSettings;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.peer.PeerLinks;
import io.kaiku.streams.internal.peer.PeerProtocols;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.trust.Ticket;
import io.kaiku.uplink.actor.UplinkSettings;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.apache.pekko.actor.typed.ActorSystem;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link PeerBuilder} has chosen. A start and a reload both validate the settings in {@link
 * #prepare}, so that a reload accepts only what the next start accepts.
 *
 * @param sources the builder's settings, the first on top
 * @param additions adds to the merged settings
 * @param listen replaces {@code kaiku.node.listen} unless it is null
 * @param dataCentre replaces {@code kaiku.peers.data-centre} unless it is null
 */
record StartPlan(
    List<Config> sources,
    UnaryOperator<Config> additions,
    @Nullable List<Multiaddr> listen,
    List<List<Multiaddr>> seeds,
    @Nullable String dataCentre,
    Map<String, Validator> namespaces,
    @Nullable Admission admission,
    @Nullable Accounting accounting,
    List<ProtocolModule<?>> modules,
    @Nullable Supplier<Identity> identity,
    Map<String, ByteLink> links,
    DialPolicy dialPolicy,
    Optional<ActorSystem<?>> system) {

  /** Validates the settings, and creates what the peer starts with. It may create the key file. */
  PeerRuntime.Options prepare(ReloadableSettings settings) {
    return prepare(settings, PeerConfig.parse(settings.initial()), this::identityOf);
  }

  /** Throws what a start would throw for the files as they are now, without changing anything. */
  void check(ReloadableSettings current, PeerRuntime.Options running, Tools tools) {
    Identity self = running.identity();
    current.preview(
        sources,
        additions,
        (next, lacksMembership) -> {
          PeerConfig parsed = PeerConfig.parse(next.initial());
          // Without its membership files, a closed peer would seem to be open.
          PeerConfig node = lacksMembership ? running.node().withListen(parsed.listen()) : parsed;
          prepare(next, node, any -> self)
              .protocols()
              .trust()
              .ifPresent(trust -> trust.check(self, node, tools, running.protocols().trust()));
        });
  }

  List<PeerExtension<?>> extensions() {
    return modules.stream()
        .filter(PeerExtension.class::isInstance)
        .<PeerExtension<?>>map(PeerExtension.class::cast)
        .toList();
  }

  private PeerRuntime.Options prepare(
      ReloadableSettings settings, PeerConfig parsed, Function<PeerConfig, Identity> keys) {
    Config all = settings.initial();
    Config kaiku = all.getConfig("kaiku");
    PeerConfig node = listen == null ? parsed : parsed.withListen(listen);
    List<List<Multiaddr>> chosenSeeds = seeds.isEmpty() ? seedsOfTicket(kaiku) : seeds;
    if (ProxySettings.proxy(all).isPresent()) {
      ProxySettings.checkAddresses(all, node, chosenSeeds);
    }
    if (settings.home().isPresent()) {
      HomeSettings.check(settings.home().get(), all, node, chosenSeeds);
    } else if (Ticket.configured(kaiku.getConfig("trust")).isPresent()) {
      HomeSettings.checkDht(all);
    }
    var lines = new PeerLinks(all, links);
    node = lines.listening(node);
    NodeTransports.check(all);
    var unused = kaiku.getBoolean("node.native-crypto");
    extensions().forEach(extension -> extension.check(kaiku));
    StreamsConfig streams = StreamsConfig.parse(streamsSection(kaiku));
    Identity keyPair = keys.apply(node);
    PeerProtocols protocols =
        PeerProtocols.create(
            kaiku,
            settings.home(),
            keyPair.peerId(),
            node,
            streams,
            dataCentre,
            namespaces,
            new TrafficControl(
                TrafficSettings.parse(kaiku.getConfig("traffic")), admission, accounting),
            modules);
    return new PeerRuntime.Options(
        ReloadableSettings.withoutTicket(all),
        node,
        streams,
        ServicesSettings.parse(kaiku.getConfig("services")),
        ResumeSettings.parse(kaiku.getConfig("resume")),
        protocols,
        keyPair,
        identity == null && node.dataFolder().isEmpty(),
        lines.dialPolicy(dialPolicy),
        lines.seeds(chosenSeeds),
        lines);
  }

  private static List<List<Multiaddr>> seedsOfTicket(Config kaiku) {
    return Ticket.configured(kaiku.getConfig("trust")).map(Ticket::seeds).orElse(List.of()).stream()
        .map(text -> AddressParser.dialAddresses("ticket", text))
        .toList();
  }

  /**
   * A device can neither join the topic of the overlay monitor nor learn the data centres of its
   * relays.
   */
  private static Config streamsSection(Config kaiku) {
    Config streams = kaiku.getConfig("streams");
    return UplinkSettings.parse(kaiku.getConfig("uplink")).isDevice()
        ? ConfigFactory.parseString("overlay = off, publish.data-centre-timeout = 0")
            .withFallback(streams)
        : streams;
  }

  private Identity identityOf(PeerConfig node) {
    return identity != null
        ? identity.get()
        : node.dataFolder()
            .map(directory -> Keys.plain(directory.resolve("key")).loadOrCreate())
            .orElseGet(() -> Identity.generate(KeyType.ED25519, new SecureRandom()));
  }
}
