package io.kaiku.streams.internal.peer;

import com.typesafe.config.Config;
import io.kaiku.discovery.standby.actor.RoleService;
import io.kaiku.discovery.standby.core.RoleState;
import io.kaiku.discovery.standby.core.StandbyRole;
import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.relay.actor.RelayServiceModule;
import io.kaiku.nat.relay.actor.RelaySettings;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.streams.KaikuException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Connects self-healing to the relay service and the DHT, which do not depend on it. */
final class StandbyServices {
  private StandbyServices() {}

  /** Returns the services of a peer, whose default DHT is null if it is disabled. */
  static Map<StandbyRole, RoleService> of(
      Config kaiku, RelayServiceModule relay, @Nullable KademliaModule dht) {
    Map<StandbyRole, RoleService> services = new EnumMap<>(StandbyRole.class);
    services.put(
        StandbyRole.RELAY, new Relay(relay, RelaySettings.parse(kaiku.getConfig("relay"))));
    if (dht != null) {
      services.put(StandbyRole.DHT, new DhtServer(dht));
    }
    return services;
  }

  /** Rejects a standby that could never take over. */
  static void requireUsable(boolean hasPeerExchange, boolean isDevice, List<Multiaddr> listen) {
    require(hasPeerExchange, "it needs peer exchange", "turn kaiku.peers.enabled on");
    require(!isDevice, "it is a device with an uplink", "remove kaiku.uplink.relays");
    require(!listen.isEmpty(), "it does not listen", "give it a listen address");
  }

  private static void require(boolean condition, String reason, String remedy) {
    if (!condition) {
      throw new KaikuException.Misconfigured(
          "kaiku.standby.enabled",
          "this peer cannot be a standby, because " + reason,
          remedy + ", or turn kaiku.standby.enabled off");
    }
  }

  private record Relay(RelayServiceModule module, RelaySettings settings) implements RoleService {
    @Override
    public String protocol() {
      return RelayMessage.HOP;
    }

    @Override
    public boolean isDedicated(LocalPeer self) {
      return settings.serviceEnabled();
    }

    @Override
    public boolean isUsed(LocalPeer self) {
      return settings.autoRelays() > 0
          && !self.listenAddresses().isEmpty()
          && !self.isPublicOverIp4();
    }

    @Override
    public void apply(LocalPeer self, RoleState state) {
      module.act(self, state.isActing(), state == RoleState.DRAINING);
    }
  }

  private record DhtServer(KademliaModule module) implements RoleService {
    @Override
    public String protocol() {
      return module.protocol();
    }

    @Override
    public boolean isDedicated(LocalPeer self) {
      return module.isDedicated(self);
    }

    @Override
    public boolean isUsed(LocalPeer self) {
      return true;
    }

    @Override
    public void apply(LocalPeer self, RoleState state) {
      module.act(self, state.isActing());
    }

    @Override
    public void handOver(PeerId server) {
      module.handOver(server);
    }
  }
}
