package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.StunPorts;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.swarm.limits.Gater;
import io.kaiku.swarm.limits.RefusedException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Connections, substreams and remote peers of one local peer. Thread-safe; nothing blocks: what
 * needs no decision is done here and now, on the tables, the rest is told to the swarm actor.
 * Stages fail with {@link SwarmException} or {@link TransportException} and complete on threads
 * that must not be blocked.
 */
public final class Swarm {

  private final SwarmState hub;
  private final String owner;

  Swarm(SwarmState hub, String owner) {
    this.hub = hub;
    this.owner = owner;
  }

  /**
   * Opens a negotiated substream, over an open connection or else after dialing the addresses that
   * the peerstore knows. If a relay limits the only way there is, it waits for the punch that is
   * under way, and fails with {@link SwarmException.OnlyLimited} if no direct connection comes
   * about.
   *
   * @param protocols from most to least wanted
   */
  public CompletionStage<Substream> open(PeerId peer, List<String> protocols) {
    Optional<Connection> way = hub.usable(peer);
    if (way.isEmpty()) {
      return unlimited(peer).thenCompose(open -> open(open, protocols));
    }
    CompletionStage<Substream> first = open(way.get(), protocols);
    return first.exceptionallyCompose(
        cause ->
            SwarmException.causeOf(cause) instanceof TransportException.ConnectionClosed
                ? unlimited(peer).thenCompose(open -> open(open, protocols))
                : first);
  }

  private CompletionStage<Connection> unlimited(PeerId peer) {
    return dial(peer)
        .thenCompose(
            way ->
                way.limited()
                    ? upgraded(peer).thenCompose(over -> dialDirect(peer))
                    : CompletableFuture.completedFuture(way))
        .thenCompose(
            way ->
                way.limited()
                    ? CompletableFuture.failedFuture(new SwarmException.OnlyLimited(peer))
                    : CompletableFuture.completedFuture(way));
  }

  /** Completes when no punch to a peer is under way, whatever came of it. */
  public CompletionStage<?> upgraded(PeerId peer) {
    return Objects.requireNonNull(hub.upgrades().get()).apply(peer);
  }

  /** Says who answers {@link #upgraded} from now on. */
  public void upgradesBy(Function<PeerId, CompletionStage<?>> puncher) {
    hub.upgrades().set(puncher);
  }

  /**
   * Like {@link #open} over an open connection, limited ones too; fails with {@link
   * SwarmException.NotConnected}.
   */
  public CompletionStage<Substream> openConnected(PeerId peer, List<String> protocols) {
    return hub.table()
        .preferred(peer)
        .map(way -> open(way, protocols))
        .orElseGet(() -> CompletableFuture.failedFuture(new SwarmException.NotConnected(peer)));
  }

  /**
   * A protocol that the peer has told to speak needs no consent; what it consents to, it speaks.
   */
  private CompletionStage<Substream> open(Connection way, List<String> protocols) {
    PeerId peer = way.remotePeer();
    boolean known =
        protocols.size() == 1
            && peer(peer)
                .filter(state -> state.identified() && state.protocols().containsAll(protocols))
                .isPresent();
    if (known) {
      return way.openKnown(protocols.getFirst()).thenApply(hub.intake()::takeOutbound);
    }
    return way.open(protocols)
        .thenApply(
            substream -> {
              hub.table().seen(peer, substream.protocol());
              return hub.intake().takeOutbound(substream);
            });
  }

  /** The open connection that is preferred, or a new one to an address that the peerstore knows. */
  public CompletionStage<Connection> dial(PeerId peer) {
    return dial(Optional.of(peer), Optional.empty(), false);
  }

  /**
   * A connection to whoever answers at an address; if it ends in {@code /p2p/…}, only to that peer,
   * over an open connection if there is one.
   */
  public CompletionStage<Connection> dial(Multiaddr address) {
    return dial(address.peerId(), Optional.of(address), !address.has(Protocol.P2P_CIRCUIT));
  }

  /**
   * The same for the first of these addresses where somebody answers, tried one after the other; if
   * nobody does, it fails as the first did.
   */
  public CompletionStage<Connection> dial(List<Multiaddr> ways) {
    CompletionStage<Connection> first = dial(ways.getFirst());
    CompletionStage<Connection> dialed = first;
    for (Multiaddr next : ways.subList(1, ways.size())) {
      dialed = dialed.exceptionallyCompose(nobody -> dial(next));
    }
    return dialed.exceptionallyCompose(nobody -> first);
  }

  /**
   * One more connection, made just as it is asked for, whatever is open or has failed before: for
   * probes and punches. It is one of the swarm like any other.
   */
  public PendingDial dial(Dial dial) {
    Optional<PendingDial> begun =
        hub.transports().stream()
            .filter(
                one ->
                    one.dials(dial.address())
                        && mayDial(dial.address(), dial.expected().orElseThrow()))
            .findFirst()
            .map(transport -> transport.dial(dial));
    record Taken(CompletionStage<Connection> connection, Optional<PendingDial> begun)
        implements PendingDial {
      @Override
      public void cancel() {
        begun.ifPresent(PendingDial::cancel);
      }
    }
    return new Taken(
        begun
            .map(pending -> pending.connection().thenApply(hub.intake()::takeOutbound))
            .orElseGet(
                () ->
                    CompletableFuture.failedFuture(
                        new TransportException.Unsupported(dial.address()))),
        begun);
  }

  /** A relayed connection is better than none, also for who wishes for a direct one. */
  private CompletionStage<Connection> dial(
      Optional<PeerId> peer, Optional<Multiaddr> address, boolean direct) {
    var wish = new SwarmActor.Reach(peer, address, direct, new CompletableFuture<>());
    Optional<Connection> open = hub.satisfying(wish);
    if (open.isPresent()) {
      return CompletableFuture.completedFuture(open.get());
    }
    CompletionStage<Connection> dialed = hub.ask(wish);
    return dialed.exceptionallyCompose(
        cause ->
            peer.flatMap(hub::open)
                .<CompletionStage<Connection>>map(CompletableFuture::completedFuture)
                .orElse(dialed));
  }

  /** Dials the direct addresses of a relayed peer; if none answers, its relayed connection. */
  public CompletionStage<Connection> dialDirect(PeerId peer) {
    return dial(Optional.of(peer), Optional.empty(), true);
  }

  /** How tries have ended, and what was decided on that. */
  public Beliefs beliefs() {
    return hub.beliefs();
  }

  /** Looks up names in addresses. */
  public NameResolver names() {
    return hub.names();
  }

  /** STUN on the ports of QUIC; empty if this peer has no QUIC. */
  public Optional<StunPorts> stunPorts() {
    return hub.transports().stream().flatMap(one -> one.stunPorts().stream()).findFirst();
  }

  /** Whether packets with a short time to live can be sent on this machine. */
  public boolean limitsHops() {
    return hub.transports().stream().anyMatch(Transport::limitsHops);
  }

  /** What makes connections by way of relays; empty if this peer can have none. */
  public Optional<Circuits> circuits() {
    return hub.circuits();
  }

  /**
   * Further transports of this peer, which listen nowhere and so dial from ports that nobody has
   * seen. Whoever makes them closes them; what they dial is not known to the swarm.
   */
  public List<Transport> newTransports() {
    PeerConfig config = hub.settings().config();
    return hub.settings()
        .transports()
        .create(
            hub.settings().identity(), config.network(), config.swarm().access().membership()::keys)
        .all();
  }

  /** Whether the lists of this peer allow to dial somebody there. */
  public boolean mayDial(Multiaddr address, PeerId peer) {
    try {
      hub.intake().checkDial(address, Optional.of(peer));
      return true;
    } catch (RefusedException refused) {
      return false;
    }
  }

  /** Who takes the connections of others in. */
  public Inbound intake() {
    return hub.intake();
  }

  /** Closes all connections to the peer with the code of the reason. */
  public void disconnect(PeerId peer, Reason reason) {
    hub.tools().counters().count("disconnect." + MetricNames.errorCodeTag(reason.code()));
    hub.tools().log().note("disconnect", peer, reason::detail);
    peer(peer)
        .ifPresent(state -> state.connections().forEach(way -> hub.table().close(way, reason)));
  }

  /** What is known of a connected peer. */
  public Optional<PeerState> peer(PeerId peer) {
    return hub.table().peer(peer);
  }

  /** The connected peers to which only a relay leads. */
  public List<PeerId> relayedPeers() {
    return hub.table().relayed();
  }

  /** All connected peers. */
  public List<PeerState> peers() {
    return hub.table().peers();
  }

  /**
   * Subscribes to changes of peers.
   *
   * @param wake called when {@link PeerFeed#drain} has something, from any thread; usually tells an
   *     actor
   */
  public PeerFeed feed(Runnable wake) {
    return hub.table().feed(wake);
  }

  /**
   * Says which protocols a connected peer speaks, as it told itself; replaces what was told before.
   */
  public void protocolsKnown(PeerId peer, List<String> protocols) {
    hub.table().identified(peer, protocols);
  }

  /** Keeps the envelope of a verified peer record while its peer is connected. */
  public void recordKnown(PeerId peer, Bytes envelope) {
    hub.table().record(peer, envelope);
  }

  /** That envelope; empty if there is none. */
  public Bytes signedRecord(PeerId peer) {
    return hub.table().record(peer);
  }

  /**
   * Says what the connections to a peer are worth when some must be closed, or that they must stay;
   * every owner has its own say.
   *
   * @param worth more is better; 0 takes the say back
   */
  public void value(PeerId peer, int worth) {
    hub.table().value(peer, owner, worth);
  }

  /** Keeps the connections to a peer when some must be closed, until the registration is closed. */
  public Registration protect(PeerId peer) {
    return hub.table().protect(peer, owner);
  }

  /** Changes who may connect and be dialed; connections to peers that are denied now are closed. */
  public void gate(Consumer<Gater> change) {
    hub.intake().gate(change);
  }

  /**
   * Answers inbound substreams of these protocols, until the registration is closed. For a protocol
   * of a module this is only possible from that module, whose newest handler counts; for others the
   * id must be free.
   *
   * @param handler owns each substream from then on; called on the thread of the connection: it
   *     must not block, and what it throws resets this substream only
   * @throws IllegalStateException if another handler has one of the ids
   */
  public Registration handle(List<String> protocols, Consumer<Substream> handler) {
    return hub.self().inbound().handle(owner, protocols, handler);
  }
}
