package io.kaiku.nat;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.nat.address.actor.AddressModule;
import io.kaiku.nat.address.actor.StunClient;
import io.kaiku.nat.autonat.actor.AutonatClientModule;
import io.kaiku.nat.autonat.actor.AutonatServerModule;
import io.kaiku.nat.autonat.actor.AutonatSettings;
import io.kaiku.nat.dcutr.actor.DcutrModule;
import io.kaiku.nat.portmap.actor.PortMappingModule;
import io.kaiku.nat.relay.actor.RelayClientModule;
import io.kaiku.nat.relay.actor.RelayServiceModule;
import io.kaiku.nat.relay.actor.RelaySettings;
import io.kaiku.nat.stun.actor.StunServiceModule;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.nat.NatDiagnosis;
import io.kaiku.reach.relay.RelayService;
import io.kaiku.shaping.TrafficControl;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * Creates the NAT traversal modules of one peer and exposes their state. A disabled module does not
 * run and reports an empty state. Thread-safe.
 */
public final class NatTraversal {
  private final List<ProtocolModule<?>> enabled = new ArrayList<>();
  private final NatSettings settings;
  private final AddressModule address;
  private final DcutrModule dcutr;
  private final PortMappingModule portMapping;
  private final RelayServiceModule relayService;

  /**
   * Creates the modules from the settings below {@code kaiku}.
   *
   * @param listen the addresses on which the peer will listen
   * @param standbyDrainTime present if the peer may take over as a relay
   * @param identify requests our observed address from the remote end of a connection
   * @throws IllegalArgumentException if a setting is invalid
   */
  public NatTraversal(
      Config kaiku,
      List<Multiaddr> listen,
      TrafficControl traffic,
      Optional<Duration> standbyDrainTime,
      BiFunction<Connection, Alarms, CompletionStage<Multiaddr>> identify) {
    settings = NatSettings.parse(kaiku);
    boolean allowPrivate = settings.allowPrivate();
    address =
        addIf(
            kaiku.getString("proxy.url").isEmpty(), // peers would observe the proxy's address
            new AddressModule(
                settings.minObservers(), allowPrivate, settings.stunServers(), identify));
    dcutr =
        addIf(
            settings.holePunching(),
            new DcutrModule(settings.openerTtl(), allowPrivate, address::refreshPorts));
    portMapping = addIf(settings.portMapping(), new PortMappingModule(allowPrivate));
    settings
        .stunService()
        .ifPresent(
            limits -> {
              requireQuicPort(listen);
              enabled.add(new StunServiceModule(limits));
            });

    RelaySettings relay = RelaySettings.parse(kaiku.getConfig("relay"));
    addIf(true, new RelayClientModule(relay, allowPrivate));
    boolean hasDevices = !kaiku.getStringList("link.devices").isEmpty();
    if (relay.serviceEnabled() || (standbyDrainTime.isEmpty() && !hasDevices)) {
      relayService = addIf(relay.serviceEnabled(), new RelayServiceModule(relay, traffic));
    } else if (standbyDrainTime.isEmpty()) {
      relayService = addIf(true, RelayServiceModule.forDevices(relay, traffic));
    } else if (!hasDevices) {
      relayService =
          addIf(true, RelayServiceModule.standby(relay, traffic, standbyDrainTime.get()));
    } else {
      throw new IllegalArgumentException(
          "kaiku.link.devices needs a relay that always serves: turn kaiku.standby.enabled off, or"
              + " kaiku.relay.serve.enabled on");
    }

    AutonatSettings autonat = AutonatSettings.parse(kaiku.getConfig("autonat"));
    addIf(autonat.clientEnabled(), new AutonatClientModule(autonat));
    addIf(autonat.serverEnabled(), new AutonatServerModule(autonat));
  }

  private static void requireQuicPort(List<Multiaddr> listen) {
    if (listen.stream()
        .noneMatch(
            address -> address.has(Protocol.QUIC_V1) && !address.has(Protocol.WEBTRANSPORT))) {
      throw new IllegalArgumentException(
          "kaiku.reach.stun-service.enabled needs a QUIC port: also listen on an address such as"
              + " /ip4/0.0.0.0/udp/4001/quic-v1");
    }
  }

  private <M extends ProtocolModule<?>> M addIf(boolean isEnabled, M module) {
    if (isEnabled) {
      enabled.add(module);
    }
    return module;
  }

  /** Returns the modules that the peer must run. */
  public List<ProtocolModule<?>> modules() {
    return List.copyOf(enabled);
  }

  /** Records the address at which the remote end of a connection observes this peer. */
  public void onObservedAddress(Connection connection, Multiaddr observed) {
    address.onObservedAddress(connection, observed);
  }

  /** Returns the external address and NAT type of each listening port. */
  public List<Port> ports() {
    return address.ports();
  }

  /** Returns the relay service, which runs only on a relay or a standby. */
  public RelayServiceModule relayService() {
    return relayService;
  }

  /** Returns the number of reservations and circuits of the relay service. */
  public RelayService.Load relayLoad() {
    return relayService.load();
  }

  /** Returns the latest result of port mapping, or empty if there is none yet. */
  public Optional<PortMappings.Mapped> portMapping() {
    return portMapping.mapped();
  }

  /** Returns the most recent hole punch attempts, newest first. */
  public List<Upgrades.Attempt> punchAttempts() {
    return dcutr.attempts();
  }

  /** Returns the hole punching module, to which a signalling channel can pass its messages. */
  public DcutrModule holePunching() {
    return dcutr;
  }

  /** Returns whether at least one STUN server is configured. */
  public boolean hasStunServers() {
    return !settings.stunServers().isEmpty();
  }

  /**
   * Runs the tests of RFC 5780 against the configured STUN servers. Blocks for several seconds plus
   * {@code lifetime}.
   *
   * @param lifetime the longest idle time with which a mapping is tested
   * @throws java.util.concurrent.CompletionException if the name of a server cannot be resolved
   */
  public NatDiagnosis diagnose(NameResolver resolver, Duration lifetime) {
    return StunClient.diagnose(resolver, settings.stunServers(), lifetime);
  }
}
