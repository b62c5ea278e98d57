package io.kaiku.streams.internal.peer;

import com.typesafe.config.Config;
import io.kaiku.border.actor.BorderModule;
import io.kaiku.border.actor.BorderSettings;
import io.kaiku.border.core.BorderRouter;
import io.kaiku.discovery.mdns.actor.MdnsModule;
import io.kaiku.discovery.mdns.actor.MdnsSettings;
import io.kaiku.discovery.pex.actor.PeerExchangeModule;
import io.kaiku.discovery.pex.actor.PeerExchangeSettings;
import io.kaiku.discovery.rendezvous.actor.RendezvousModule;
import io.kaiku.discovery.rendezvous.actor.RendezvousSettings;
import io.kaiku.discovery.standby.actor.SelfHealingModule;
import io.kaiku.discovery.standby.actor.StandbySettings;
import io.kaiku.discovery.standby.core.StandbyConfig;
import io.kaiku.discovery.standby.core.StandbyRole;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.identify.actor.IdentifySettings;
import io.kaiku.identify.actor.PingModule;
import io.kaiku.identify.actor.PingSettings;
import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kademlia.actor.KademliaSettings;
import io.kaiku.kademlia.core.Validator;
import io.kaiku.kademlia.core.ValidatorRegistry;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.NatTraversal;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.overlay.actor.ReportRouterModule;
import io.kaiku.queue.actor.QueueGroupModule;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.shaping.TrafficControl;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.AddressParser;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.trust.HomeNetwork;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.TrustModule;
import io.kaiku.uplink.actor.UplinkClientModule;
import io.kaiku.uplink.actor.UplinkServerModule;
import io.kaiku.uplink.actor.UplinkSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The protocol modules of one peer.
 *
 * @param trust empty unless the peer has a certificate
 * @param dhts the enabled DHTs by name; the default one has the empty name
 * @param subscriberFinder empty if the application chooses the peer's connections
 * @param overlay empty if the peer takes no part in overlay monitoring
 * @param custom the modules that the application has added
 */
public record PeerProtocols(
    Optional<TrustModule> trust,
    IdentifyModule identify,
    PingModule ping,
    PeerExchangeModule peerExchange,
    GossipsubModule gossipsub,
    SortedMap<String, KademliaModule> dhts,
    Optional<MdnsModule> mdns,
    Optional<RendezvousModule> rendezvous,
    NatTraversal nat,
    BorderModule border,
    SelfHealingModule selfHealing,
    DirectoryModule directory,
    Optional<SubscriberFinderModule> subscriberFinder,
    QueueGroupModule groups,
    DurableModule durable,
    Optional<ReportRouterModule> overlay,
    UplinkSettings uplink,
    DirectoryDestinations destinations,
    TrafficControl traffic,
    List<ProtocolModule<?>> custom) {

  private static final Pattern NAME = Pattern.compile("[a-z][a-z0-9-]*");

  /**
   * The names of Kaiku's own actors and metric tags. They are reserved even if their module is
   * disabled, so that enabling it cannot break an application.
   */
  private static final Pattern RESERVED =
      Pattern.compile(
          "address|autonat|bus|datagrams|dcutr|gossipsub|identify|kademlia(-.*)?|mdns|overlay|peers"
              + "|peerstore|ping|port-mapping|reachability|relay|rendezvous|reservations|swarm|user");

  /**
   * Creates the modules that the settings enable.
   *
   * @param kaiku the section {@code kaiku} of the configuration
   * @param dataCentre overrides {@code kaiku.peers.data-centre} unless it is null
   * @param namespaces the validators of the application's DHT namespaces
   */
  public static PeerProtocols create(
      Config kaiku,
      Optional<HomeNetwork> home,
      PeerId self,
      PeerConfig node,
      StreamsConfig streams,
      @Nullable String dataCentre,
      Map<String, Validator> namespaces,
      TrafficControl traffic,
      Collection<ProtocolModule<?>> custom) {
    PeerExchangeSettings peerExchange = PeerExchangeSettings.parse(kaiku.getConfig("peers"));
    StandbyConfig standby = StandbySettings.parse(kaiku.getConfig("standby"));
    SortedMap<String, KademliaModule> dhts = new TreeMap<>();
    KademliaSettings.parse(kaiku.getConfig("dht"))
        .forEach(
            (name, dht) ->
                dhts.put(
                    name,
                    new KademliaModule(
                        name,
                        dht,
                        new ValidatorRegistry(namespaces, dht.openNamespaces()),
                        name.isEmpty() && standby.roles().contains(StandbyRole.DHT))));
    MdnsSettings mdns = MdnsSettings.parse(kaiku.getConfig("mdns"));
    RendezvousSettings rendezvous = RendezvousSettings.parse(kaiku.getConfig("rendezvous"));
    GossipsubSettings gossipsub =
        GossipsubSettings.parse(
            kaiku.getConfig("gossipsub"),
            Objects.requireNonNullElse(dataCentre, kaiku.getString("peers.data-centre")),
            !node.swarm().access().membership().isOpen());
    // An invalid topic profile must fail the start, not the first use of its topic.
    for (StreamsConfig.Profile profile : streams.topics().values()) {
      var unused = profile.applyTo(gossipsub.router().topicDefaults(), gossipsub);
    }
    IdentifyModule identify =
        new IdentifyModule(IdentifySettings.parse(kaiku.getConfig("identify")));
    NatTraversal nat =
        new NatTraversal(
            kaiku,
            node.listen(),
            traffic,
            Optional.of(Duration.ofMillis(standby.drainMs()))
                .filter(time -> standby.roles().contains(StandbyRole.RELAY)),
            identify::requestObservedAddress);
    var border =
        new BorderModule(
            BorderSettings.parse(
                kaiku,
                Objects.requireNonNullElse(dataCentre, peerExchange.dataCentre()),
                node.swarm().access().isOpen()),
            traffic);
    nat.relayService().serveWithoutReservation(border::leadsTo);
    var selfHealing =
        new SelfHealingModule(standby, StandbyServices.of(kaiku, nat.relayService(), dhts.get("")));
    identify.onObservedAddress(
        (connection, observed) -> {
          nat.onObservedAddress(connection, observed);
          selfHealing.onObservedAddress(connection, observed);
        });

    var directory =
        new DirectoryModule(
            Objects.requireNonNullElse(dataCentre, peerExchange.dataCentre()), Gossipsub.PROTOCOLS);
    UplinkSettings uplink = UplinkSettings.parse(kaiku.getConfig("uplink"));
    if (!standby.roles().isEmpty()) {
      StandbyServices.requireUsable(peerExchange.enabled(), uplink.isDevice(), node.listen());
    }
    DurableModule durable = DurableRuntime.createModule(kaiku, node, self, directory);
    streams
        .topics()
        .forEach((topic, profile) -> durable.lists().configure(topic, profile.access()));
    durable.check();
    Optional<TrustModule> trust =
        TrustFiles.read(kaiku.getConfig("trust"))
            .map(files -> new TrustModule(files, home, rolesOf(kaiku, durable)));
    PeerProtocols protocols =
        new PeerProtocols(
            trust,
            identify,
            new PingModule(PingSettings.parse(kaiku.getConfig("ping"))),
            new PeerExchangeModule(
                dataCentre == null ? peerExchange : peerExchange.withDataCentre(dataCentre)),
            new GossipsubModule(gossipsub, !uplink.isDevice()),
            dhts,
            mdns.enabled() ? Optional.of(new MdnsModule(mdns)) : Optional.empty(),
            rendezvous.isEnabled()
                ? Optional.of(new RendezvousModule(rendezvous))
                : Optional.empty(),
            nat,
            border,
            selfHealing,
            directory,
            peerExchange.enabled()
                    && peerExchange.exchange().shapesConnections()
                    && !uplink.isDevice()
                ? Optional.of(
                    new SubscriberFinderModule(directory, peerExchange.exchange().targetDegree()))
                : Optional.empty(),
            new QueueGroupModule(),
            durable,
            streams.overlay() ? Optional.of(new ReportRouterModule()) : Optional.empty(),
            uplink,
            new DirectoryDestinations(directory, durable, uplink),
            traffic,
            List.copyOf(custom));
    durable.compressLike(protocols.gossipsub());
    protocols.requireDistinctProtocolIds();
    return protocols;
  }

  private static List<Permission> rolesOf(Config kaiku, DurableModule durable) {
    List<Permission> roles = new ArrayList<>();
    if (durable.isKeeper()) {
      roles.add(new Permission(Right.KEEP, ""));
    }
    if (kaiku.getBoolean("border.enabled")) {
      roles.add(BorderRouter.RIGHT);
    }
    return roles;
  }

  /** Rejects a name that an application's module cannot have. */
  public static void checkCustomName(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new KaikuException.Misconfigured(
          "protocol",
          "\"" + name + "\" is not a valid module name",
          "use lower-case letters, digits and hyphens, and start with a letter");
    }
    if (RESERVED.matcher(name).matches()) {
      throw new KaikuException.Misconfigured(
          "protocol", "the module name " + name + " is reserved for Kaiku", "use another name");
    }
  }

  /** Returns all modules, in the order in which they start. */
  List<ProtocolModule<?>> all() {
    List<ProtocolModule<?>> all =
        new ArrayList<>(
            List.of(identify, ping, peerExchange, gossipsub, directory, groups, durable));
    trust.ifPresent(all::addFirst);
    if (uplink.isDevice()) {
      all.removeAll(List.of(peerExchange, gossipsub));
      all.add(
          new UplinkClientModule(
              uplink,
              uplink.servers().stream()
                  .map(relay -> AddressParser.dialAddresses("kaiku.uplink.relays", relay))
                  .toList(),
              gossipsub));
    } else if (uplink.serviceEnabled()) {
      all.add(new UplinkServerModule(uplink, gossipsub, traffic, destinations));
    }
    if (!peerExchange.isEnabled()) {
      all.remove(peerExchange);
    }
    subscriberFinder.ifPresent(all::add);
    overlay.ifPresent(all::add);
    if (all.contains(peerExchange)) {
      all.add(selfHealing);
    }
    all.addAll(dhts.values());
    mdns.ifPresent(all::add);
    rendezvous.ifPresent(all::add);
    all.addAll(nat.modules());
    if (border.isUsed()) {
      all.add(border);
    }
    all.addAll(custom);
    return all;
  }

  private void requireDistinctProtocolIds() {
    Map<String, String> owners = new HashMap<>();
    for (ProtocolModule<?> module : all()) {
      for (String id : module.protocols()) {
        String owner = owners.putIfAbsent(id, module.name());
        if (owner != null) {
          throw new KaikuException.Misconfigured(
              "protocol",
              "the modules " + owner + " and " + module.name() + " both serve " + id,
              "use another protocol ID");
        }
      }
    }
  }
}
