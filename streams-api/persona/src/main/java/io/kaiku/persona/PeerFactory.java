package io.kaiku.persona;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.util.List;
import java.util.function.Consumer;

/**
 * Creates the builders for a persona's peers. Each has the application's settings, overridden by
 * those without which it would reveal more than it must.
 *
 * @param settings the arguments of {@link PersonaBuilder#config}, in order
 * @param transport applies the settings that only transport identities have
 * @param doorRelays addresses that end in {@code /p2p/…}
 */
record PeerFactory(
    List<Consumer<PeerBuilder>> settings,
    Consumer<PeerBuilder> transport,
    List<Multiaddr> doorRelays) {
  /**
   * Removes everything that outlives an identity, that spreads it beyond its seeds, or that lets
   * other peers choose its neighbours.
   */
  private static final String PRIVATE =
      """
      kaiku {
        node { name = "", data-folder = "", access = open }
        trust { directory = "", certificate-file = "", key-file = "", ca-file = "", policy-file = "" }
        trust { ticket = off, ticket-file = "" }
        durable { keep = [], catalogue.enabled = off }
        identify.share-addresses = off
        link { neighbour = "", devices = [] }
        swarm.dial.resume-sessions = off
        peers { enabled = off, data-centre = "" }
        border { enabled = off, use = off }
        mdns.enabled = off
        standby.enabled = off
        rendezvous { points = [], serve.enabled = off }
        dht { mode = off, instances = null, more = null }
        relay { serve.enabled = off, auto-relays = 0 }
        autonat.serve.enabled = off
        reach.stun-service.enabled = off
        gossipsub { gossip.flood-publish = off, score.thresholds.accept-px = 1e300 }
        streams.overlay = off
        uplink { relays = [], serve.enabled = off }
      }
      kaiku.dht { instances {}, more {} }
      """;

  /** Removes everything that sends a packet to a host other than a relay or a seed. */
  private static final String DOOR =
      """
      kaiku {
        node { listen = [], announce = [] }
        autonat.client.enabled = off
        reach { stun-servers = [], port-mapping = off, hole-punching.enabled = off }
        relay.static-relays = []
        gossipsub.direct = []
      }
      """;

  /** Returns a builder for a transport identity. */
  PeerBuilder transportIdentity() {
    PeerBuilder builder = base();
    transport.accept(builder);
    return builder;
  }

  /** Returns a builder for a peer that has reservations with the persona's relays. */
  PeerBuilder door() {
    return behind(doorRelays)
        .relays(doorRelays.stream().map(Multiaddr::toString).toArray(String[]::new));
  }

  /** Returns a builder for a peer that only dials, and only through the given relays. */
  PeerBuilder behind(List<Multiaddr> relays) {
    return base().config(DOOR).dialPolicy(new RelaysOnly(relays));
  }

  /** Returns a builder for a peer that only dials. */
  PeerBuilder courier() {
    return base().config(DOOR);
  }

  private PeerBuilder base() {
    PeerBuilder builder = Peer.builder();
    settings.forEach(setting -> setting.accept(builder));
    return builder.config(PRIVATE);
  }
}
