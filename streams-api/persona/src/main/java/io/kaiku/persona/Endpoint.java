package io.kaiku.persona;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.nat.dcutr.actor.DcutrModule;
import io.kaiku.nat.dcutr.core.HolePunchMessage;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Connect;
import io.kaiku.nat.dcutr.core.HolePuncher.LocalCandidates;
import io.kaiku.nat.dcutr.core.HolePuncher.SignalledConnect;
import io.kaiku.nat.dcutr.core.HolePuncher.SignalledOutcome;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.Disclosure;
import io.kaiku.persona.core.SignalEvent;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * One of a persona's peers: a transport identity or a door. It counts its users, and stops when the
 * last one has released it. Thread-safe.
 */
final class Endpoint {
  /** The number of circuit addresses that are disclosed before the direct ones. */
  private static final int PREFERRED_CIRCUITS = 4;

  private static final long PING_TIMEOUT_MS = 3_000;

  private final Peer peer;
  private final PeerHandle handle;
  private final DcutrModule holePunching;
  private final AtomicInteger users = new AtomicInteger(1);

  /** Wraps a running peer, with the caller as its only user. */
  Endpoint(Peer peer) {
    this.peer = peer;
    this.handle = peer.runtime().handle();
    this.holePunching = peer.runtime().nat().holePunching();
  }

  Peer peer() {
    return peer;
  }

  LocalPeer self() {
    return handle.self();
  }

  Swarm swarm() {
    return handle.swarm();
  }

  Tools tools() {
    return handle.tools();
  }

  /** Adds a user, unless the last one has already left. */
  boolean retain() {
    return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
  }

  void release() {
    if (users.decrementAndGet() == 0) {
      var unused = peer.stop();
    }
  }

  /**
   * Returns whether a peer responds on an existing connection. If not, it closes that connection,
   * which the peer may have lost already, and which would prevent a hole punch. Blocks briefly.
   */
  private boolean isConnected(PeerId remote) {
    PeerState state = swarm().peer(remote).orElse(null);
    if (state == null) {
      return false;
    }
    boolean responds =
        state
            .connections()
            .getFirst()
            .ping()
            .handle((rtt, failure) -> failure == null)
            .toCompletableFuture()
            .completeOnTimeout(false, PING_TIMEOUT_MS, TimeUnit.MILLISECONDS)
            .join();
    if (!responds) {
      peer.disconnect(remote);
    }
    return responds;
  }

  /** Returns what the remote side of a call needs in order to reach this peer. */
  Disclosure disclosure(Connect connect) {
    Stream<Multiaddr> circuits = self().relayed().stream().limit(PREFERRED_CIRCUITS);
    List<Multiaddr> addresses =
        Stream.concat(circuits, self().advertisedAddresses().stream()).distinct().toList();
    return new Disclosure(self().identity().publicKey(), connect.encode(), addresses);
  }

  /** Determines the candidates for a hole punch, of which a door has none. Blocks for up to 3 s. */
  LocalCandidates candidates() {
    return ApiStages.join(holePunching.localCandidates(tools().random()));
  }

  /**
   * Takes this peer's next step of a hole punch, unless the peers are connected. Blocks briefly.
   *
   * @see SignalledConnect
   */
  SignalledOutcome punch(
      Role role, LocalCandidates local, SignalEvent.Disclosed disclosed, ChannelRoute route) {
    PeerId remote = disclosed.remote().peer();
    Optional<Connect> connect = connectOf(disclosed.remote());
    if (isConnected(remote) || connect.isEmpty()) {
      return new SignalledOutcome(
          local.token(), new Connect(List.of(), local.token(), false), false);
    }
    return ApiStages.join(
        holePunching.signal(
            new SignalledConnect(
                remote, role, local, connect.get(), disclosed.rttMs(), route.maxDelayMs())));
  }

  private static Optional<Connect> connectOf(Disclosure remote) {
    try {
      return HolePunchMessage.decode(remote.connect()) instanceof Connect connect
          ? Optional.of(connect)
          : Optional.empty();
    } catch (MalformedException unusable) {
      return Optional.empty();
    }
  }

  void sync(PeerId remote) {
    holePunching.signalSync(remote);
  }

  /** Dials the addresses that a peer has disclosed. A door ignores them; see {@link RelaysOnly}. */
  CompletionStage<?> dial(Disclosure remote) {
    return handle
        .peerstore()
        .ask(
            (store, nowMs) -> {
              store.add(remote.peer(), remote.addresses(), Provenance.PEER_EXCHANGE, nowMs);
              return remote.peer();
            })
        .thenCompose(id -> swarm().dial(id));
  }
}
