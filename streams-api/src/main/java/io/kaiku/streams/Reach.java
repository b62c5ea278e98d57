package io.kaiku.streams;

import com.typesafe.config.Config;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.address.actor.AddressModule;
import io.kaiku.nat.address.actor.NatSettings;
import io.kaiku.nat.address.actor.StunClient;
import io.kaiku.nat.autonat.actor.AutonatClientModule;
import io.kaiku.nat.autonat.actor.AutonatServerModule;
import io.kaiku.nat.autonat.actor.AutonatSettings;
import io.kaiku.nat.dcutr.actor.DcutrModule;
import io.kaiku.nat.portmap.actor.PortMappingModule;
import io.kaiku.nat.relay.actor.RelayClientModule;
import io.kaiku.nat.relay.actor.RelayServiceModule;
import io.kaiku.nat.relay.actor.RelaySettings;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.nat.NatDiagnosis;
import io.kaiku.reach.relay.RelayService;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;

/** Where others reach a peer, and how. Thread-safe; every answer is a snapshot. */
public final class Reach {
  private final Modules modules;

  private final PeerHandle handle;

  Reach(Modules modules, PeerHandle handle) {
    this.handle = handle;
    this.modules = modules;
  }

  /**
   * For each address of this peer that others have dialed for it, as they agree: whether they reach
   * it there. Only public addresses are looked at, unless {@code kaiku.autonat.private-addresses}
   * is on.
   */
  public Map<Multiaddr, Boolean> addresses() {
    return handle.self().verdicts();
  }

  /**
   * The ports of this peer as the outside sees them, and the kind of NAT before each; none until it
   * is connected to a peer with a public address, or has one itself.
   */
  public List<Port> ports() {
    return modules.address.ports();
  }

  /** The relays through which others reach this peer now. */
  public List<PeerId> relays() {
    return handle.self().relayed().stream()
        .flatMap(at -> at.decapsulate(Protocol.P2P_CIRCUIT).peerId().stream())
        .distinct()
        .toList();
  }

  /** The connected peers to which only a relay leads. */
  public List<PeerId> relayed() {
    return handle.swarm().relayedPeers();
  }

  /** What this peer does for others as a relay; nothing if it is none. */
  public RelayService.Load load() {
    return modules.relay.load();
  }

  /** What the router has said when it was asked to forward our ports; empty if it was not. */
  public Optional<PortMappings.Mapped> mapped() {
    return modules.mapping.mapped();
  }

  /** The last attempts at turning a relayed connection into a direct one, the newest first. */
  public List<Upgrades.Attempt> punches() {
    return modules.dcutr.attempts();
  }

  /** Whether a peer is connected without a relay, as soon as no punch to it is under way. */
  public CompletionStage<Boolean> direct(PeerId peer) {
    Swarm swarm = handle.swarm();
    return swarm
        .upgraded(peer)
        .thenApplyAsync(
            over ->
                swarm
                    .peer(peer)
                    .filter(state -> !state.connections().getFirst().relayed())
                    .isPresent(),
            Thread::startVirtualThread);
  }

  /** The last decisions on how to reach a peer, the oldest first, each with its odds. */
  public List<Beliefs.Decision> why(PeerId peer) {
    return handle.swarm().beliefs().why(peer);
  }

  /**
   * Tests the NAT with the servers of {@code kaiku.reach.stun-servers}, which takes some seconds.
   *
   * @param lifetime the longest silence that a mapping is tested with; it takes that much longer
   */
  public CompletionStage<NatDiagnosis> diagnose(Duration lifetime) {
    List<Multiaddr> servers = modules.settings.stunServers();
    String setting = "kaiku.reach.stun-servers";
    if (servers.isEmpty()) {
      return CompletableFuture.failedFuture(
          new KaikuException.Misconfigured(setting, "there is no STUN server", "name one or two"));
    }
    return ApiFutures.translated(
        CompletableFuture.supplyAsync(
            () -> StunClient.run(handle.swarm().names(), servers, lifetime),
            Thread::startVirtualThread),
        cause -> new KaikuException.Misconfigured(setting, cause));
  }

  /** Shows it in metrics, until each of what is returned is run. */
  List<Runnable> gauges() {
    return List.of(
        gauge("addresses_reached", () -> Collections.frequency(addresses().values(), true)),
        gauge("addresses_unreached", () -> Collections.frequency(addresses().values(), false)),
        gauge("relays_held", () -> relays().size()),
        gauge("peers_relayed", () -> relayed().size()),
        gauge("reservations", () -> load().reservations()),
        gauge("circuits", () -> load().circuits()));
  }

  private Runnable gauge(String what, LongSupplier number) {
    return Metrics.gauge(
        MetricNames.REACH, Map.of("peer", Metrics.peerTag(handle.id()), "what", what), number);
  }

  /** The protocols by which a peer is reached. Those that are off do not run, and know nothing. */
  static final class Modules {
    private final List<ProtocolModule<?>> running = new ArrayList<>();
    private final NatSettings settings;
    private final AddressModule address;
    private final DcutrModule dcutr;
    private final PortMappingModule mapping;
    private final RelayServiceModule relay;

    Modules(Config kaiku, IdentifyModule identify) {
      settings = NatSettings.parse(kaiku);
      address = runIf(true, new AddressModule(settings, identify::requestObservedAddress));
      identify.onObservedAddress(address::observed);
      dcutr = runIf(settings.punches(), new DcutrModule(settings, address::look));
      mapping = runIf(settings.mapsPorts(), new PortMappingModule(settings.withPrivate()));

      RelaySettings relays = RelaySettings.parse(kaiku.getConfig("relay"));
      runIf(true, new RelayClientModule(relays, settings.withPrivate()));
      relay = runIf(relays.serves(), new RelayServiceModule(relays));

      AutonatSettings autonat = AutonatSettings.parse(kaiku.getConfig("autonat"));
      runIf(autonat.asks(), new AutonatClientModule(autonat));
      runIf(autonat.serves(), new AutonatServerModule(autonat));
    }

    List<ProtocolModule<?>> all() {
      return running;
    }

    private <M extends ProtocolModule<?>> M runIf(boolean on, M module) {
      if (on) {
        running.add(module);
      }
      return module;
    }
  }
}
