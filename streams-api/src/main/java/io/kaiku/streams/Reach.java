package io.kaiku.streams;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.NatTraversal;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.nat.NatDiagnosis;
import io.kaiku.reach.relay.RelayService;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.internal.peer.PeerRuntime;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;

/**
 * The state of a peer's NAT traversal: its reachability, relays, port mappings and hole punches.
 * Thread-safe. Every result is a snapshot.
 *
 * @see Peer#reach
 */
public final class Reach {
  private final PeerHandle handle;
  private final NatTraversal nat;

  Reach(PeerRuntime runtime) {
    this.handle = runtime.handle();
    this.nat = runtime.protocols().nat();
    Map<String, LongSupplier> gauges =
        Map.of(
            "addresses_reached", () -> Collections.frequency(addresses().values(), true),
            "addresses_unreached", () -> Collections.frequency(addresses().values(), false),
            "relays_held", () -> relays().size(),
            "peers_relayed", () -> relayed().size(),
            "reservations", () -> load().reservations(),
            "circuits", () -> load().circuits());
    String peerTag = Metrics.peerTag(handle.id());
    gauges.forEach(
        (name, value) ->
            runtime.addGauge(MetricNames.REACH, Map.of("peer", peerTag, "what", name), value));
  }

  /**
   * Returns the addresses of this peer on which AutoNAT servers have agreed, each mapped to whether
   * it is reachable. Only public addresses are tested, unless {@code
   * kaiku.autonat.private-addresses} is on.
   */
  public Map<Multiaddr, Boolean> addresses() {
    return handle.self().verdicts();
  }

  /**
   * Returns the external address and NAT type of each listen port. The list is empty until this
   * peer has a public address, or is connected to a peer that has one.
   */
  public List<Port> ports() {
    return nat.ports();
  }

  /** Returns the relays with which this peer holds a reservation. */
  public List<PeerId> relays() {
    return handle.self().relayed().stream()
        .flatMap(address -> address.decapsulate(Protocol.P2P_CIRCUIT).peerId().stream())
        .distinct()
        .toList();
  }

  /** Returns the peers that are connected only through a relay. */
  public List<PeerId> relayed() {
    return handle.swarm().relayedPeers();
  }

  /** Returns the load of this peer's relay service, which is zero if it runs none. */
  public RelayService.Load load() {
    return nat.relayLoad();
  }

  /** Returns the router's latest response to a port mapping request, if there is one. */
  public Optional<PortMappings.Mapped> mapped() {
    return nat.portMapping();
  }

  /** Returns the most recent hole punch attempts (DCUtR), newest first. */
  public List<Upgrades.Attempt> punches() {
    return nat.punchAttempts();
  }

  /**
   * Returns whether there is a direct connection to a peer. If a hole punch to it is in progress,
   * the stage waits for the outcome.
   */
  public CompletionStage<Boolean> direct(PeerId peer) {
    Swarm swarm = handle.swarm();
    return ContextFuture.of(
        swarm
            .upgraded(peer)
            .thenApplyAsync(
                done ->
                    swarm
                        .peer(peer)
                        .filter(state -> !state.connections().getFirst().relayed())
                        .isPresent(),
                Thread::startVirtualThread));
  }

  /**
   * Returns the most recent dial and hole punch decisions for a peer, oldest first, each with its
   * estimated probability of success.
   */
  public List<Beliefs.Decision> why(PeerId peer) {
    return handle.swarm().beliefs().why(peer);
  }

  /**
   * Classifies the NAT with the tests of RFC 5780, using the servers in {@code
   * kaiku.reach.stun-servers}. This takes a few seconds plus {@code lifetime}.
   *
   * @param lifetime the longest idle time after which a NAT mapping is tested
   * @return a stage that fails with {@link KaikuException.Misconfigured} if no STUN server is
   *     configured, or the name of one cannot be resolved
   */
  public CompletionStage<NatDiagnosis> diagnose(Duration lifetime) {
    String setting = "kaiku.reach.stun-servers";
    if (!nat.hasStunServers()) {
      return CompletableFuture.failedFuture(
          new KaikuException.Misconfigured(
              setting, "no STUN server is configured", "configure one or two"));
    }
    return ApiFutures.translated(
        CompletableFuture.supplyAsync(
            () -> nat.diagnose(handle.swarm().names(), lifetime), Thread::startVirtualThread),
        cause -> new KaikuException.Misconfigured(setting, cause));
  }
}
