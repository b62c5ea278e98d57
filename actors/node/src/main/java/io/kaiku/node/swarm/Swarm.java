package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Odds;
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
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.swarm.dial.DialCommand;
import io.kaiku.swarm.dial.DialTarget;
import io.kaiku.swarm.limits.Gater;
import io.kaiku.swarm.limits.RefusedException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The network interface of a local peer for protocol modules: it dials peers, opens and accepts
 * substreams, and reports the state of connections.
 *
 * {@snippet :
 * Registration handler = swarm.handle(List.of("/echo/1.0.0"),
 *     substream -> substream.inbound().subscribe(substream.outbound()));
 * CompletionStage<Substream> opened = swarm.open(peer, List.of("/echo/1.0.0"));
 * }
 *
 * <p>Thread-safe, and no method blocks. The returned stages fail with a {@link SwarmException} or a
 * {@link TransportException}. They complete on event loops or in actors, so their callbacks must
 * not block.
 */
public final class Swarm {

  private final SwarmState state;
  private final ConnectionManager connections;
  private final ConnectionAdmission admission;
  private final String owner;

  Swarm(SwarmState state, String owner) {
    this.state = state;
    this.connections = state.connections();
    this.admission = state.admission();
    this.owner = owner;
  }

  /**
   * Opens a substream to a peer and negotiates its protocol. If the peer is not connected, its
   * addresses from the peerstore are dialed first.
   *
   * <p>This method never uses a limited relay connection. If there is no other, it waits for a hole
   * punch in progress, and fails with {@link SwarmException.OnlyLimited} if no direct connection
   * results.
   *
   * @param protocols the protocol ids to propose, in order of preference
   */
  public CompletionStage<Substream> open(PeerId peer, List<String> protocols) {
    Optional<Connection> existing = state.usableConnection(peer).filter(one -> !one.limited());
    if (existing.isEmpty()) {
      return dialUnlimited(peer).thenCompose(connection -> open(connection, protocols));
    }
    CompletionStage<Substream> first = open(existing.get(), protocols);
    return first.exceptionallyCompose(
        cause ->
            SwarmException.causeOf(cause) instanceof TransportException.ConnectionClosed
                ? dialUnlimited(peer).thenCompose(connection -> open(connection, protocols))
                : first);
  }

  /**
   * Opens a substream for a protocol that the peer is known to support, without waiting for the
   * negotiation. If the peer is not connected, it takes a connection that is still {@linkplain
   * #arriving arriving}. The substream ends if that connection fails, even if another succeeds.
   *
   * @param isIdempotent whether what is sent may be replayed
   */
  public CompletionStage<Substream> openAhead(PeerId peer, String protocol, boolean isIdempotent) {
    if (state.openers.containsKey(protocol)) {
      return open(peer, List.of(protocol));
    }
    Optional<Connection> known = state.usableConnection(peer).filter(one -> !one.limited());
    if (known.isEmpty()) {
      known = arriving(peer, isIdempotent);
      known.ifPresent(admission.arrivals::markUsed);
    }
    CompletionStage<Connection> ready =
        known.isPresent()
            ? CompletableFuture.completedStage(known.get())
            : dialAhead(peer, isIdempotent);
    CompletionStage<Substream> first =
        ready
            .thenCompose(connection -> connection.openKnown(protocol))
            .thenApply(admission::admitOutbound);
    return first.exceptionallyCompose(
        cause ->
            SwarmException.causeOf(cause) instanceof TransportException.ConnectionClosed
                ? open(peer, List.of(protocol))
                : first);
  }

  private CompletionStage<Connection> dialAhead(PeerId peer, boolean isIdempotent) {
    var dialed = new CompletableFuture<Void>();
    CompletableFuture<Void> arrival = nextArrival(Set.of(peer), dialed);
    CompletionStage<Connection> admitted = dialUnlimited(peer);
    var unused = admitted.whenComplete((connection, failure) -> dialed.complete(null));
    return arrival.thenCompose(
        done -> {
          Optional<Connection> ahead = arriving(peer, isIdempotent);
          ahead.ifPresent(admission.arrivals::markUsed);
          return ahead.map(CompletableFuture::completedStage).orElse(admitted);
        });
  }

  /**
   * Returns a dialed connection that can already carry a request, although it is not yet admitted.
   *
   * @param mayBeEarly whether it may be {@linkplain Connection#isEarly early}
   */
  public Optional<Connection> arriving(PeerId peer, boolean mayBeEarly) {
    return admission.arrivals.find(peer, mayBeEarly);
  }

  /**
   * Returns the outcome of a connection that is {@link #arriving}. It fails with the cause of a
   * refusal.
   */
  public CompletionStage<?> admissionOf(Connection connection) {
    return admission.arrivals.admissionOf(connection);
  }

  /**
   * Returns a future that completes when a connection to one of some peers begins {@link
   * #arriving}, or with a stage. Cancel it if it is no longer needed.
   */
  public CompletableFuture<Void> nextArrival(Set<PeerId> peers, CompletionStage<?> otherwise) {
    return admission.arrivals.next(peers, otherwise);
  }

  private CompletionStage<Connection> dialUnlimited(PeerId peer) {
    return dial(peer)
        .thenCompose(
            connection ->
                connection.limited()
                    ? upgraded(peer).thenCompose(done -> dialDirect(peer))
                    : CompletableFuture.completedFuture(connection))
        .thenCompose(
            connection ->
                connection.limited()
                    ? CompletableFuture.failedFuture(new SwarmException.OnlyLimited(peer))
                    : CompletableFuture.completedFuture(connection));
  }

  /**
   * Returns a stage that completes when no hole punch to a peer is in progress, whether or not one
   * has succeeded.
   */
  public CompletionStage<?> upgraded(PeerId peer) {
    return state.awaitHolePunch.apply(peer);
  }

  /** Sets the function that implements {@link #upgraded}. The DCUtR module calls this. */
  public void upgradesBy(Function<PeerId, CompletionStage<?>> awaitHolePunch) {
    state.awaitHolePunch = awaitHolePunch;
  }

  /**
   * Opens a substream on the preferred connection to a peer, even if that connection is limited. It
   * never dials, and fails with {@link SwarmException.NotConnected} if there is no connection.
   *
   * @param protocols the protocol ids to propose, in order of preference
   */
  public CompletionStage<Substream> openConnected(PeerId peer, List<String> protocols) {
    return connections
        .preferred(peer)
        .map(connection -> open(connection, protocols))
        .orElseGet(() -> CompletableFuture.failedFuture(new SwarmException.NotConnected(peer)));
  }

  /**
   * Opens a substream, with lazy negotiation if the peer is known to support the only proposed
   * protocol. Otherwise it records the negotiated protocol as supported.
   */
  private CompletionStage<Substream> open(Connection connection, List<String> protocols) {
    return openPaid(connection, protocols, () -> openPlain(connection, protocols));
  }

  /** Tries the {@linkplain Tolls#openBy opener} of the first protocol, if it has one. */
  private CompletionStage<Substream> openPaid(
      Connection connection,
      List<String> protocols,
      Supplier<CompletionStage<Substream>> otherwise) {
    var opener = protocols.isEmpty() ? null : state.openers.get(protocols.getFirst());
    return opener == null
        ? otherwise.get()
        : opener
            .apply(connection)
            .thenCompose(paid -> paid.map(CompletableFuture::completedStage).orElseGet(otherwise));
  }

  private CompletionStage<Substream> openPlain(Connection connection, List<String> protocols) {
    PeerId peer = connection.remotePeer();
    boolean supported =
        protocols.size() == 1
            && peer(peer)
                .filter(remote -> remote.identified() && remote.protocols().containsAll(protocols))
                .isPresent();
    if (supported) {
      return connection.openKnown(protocols.getFirst()).thenApply(admission::admitOutbound);
    }
    return connection
        .open(protocols)
        .thenApply(
            substream -> {
              connections.addNegotiatedProtocol(peer, substream.protocol());
              return admission.admitOutbound(substream);
            });
  }

  /**
   * Returns the preferred connection to a peer, and dials its addresses from the peerstore if there
   * is none. Concurrent calls share one dial.
   */
  public CompletionStage<Connection> dial(PeerId peer) {
    return dial(Optional.of(peer), Optional.empty(), false);
  }

  /**
   * Dials an address. If it ends with {@code /p2p/…}, only that peer is accepted and an existing
   * connection to it is reused. Otherwise any peer at the address is accepted.
   */
  public CompletionStage<Connection> dial(Multiaddr address) {
    return dial(address.peerId(), Optional.of(address), !address.has(Protocol.P2P_CIRCUIT));
  }

  /**
   * Dials addresses one after another, as {@link #dial(Multiaddr)} does, until one succeeds. If all
   * fail, the returned stage fails with the error of the first address.
   *
   * @param addresses must not be empty
   */
  public CompletionStage<Connection> dial(List<Multiaddr> addresses) {
    CompletionStage<Connection> first = dial(addresses.getFirst());
    CompletionStage<Connection> dialed = first;
    for (Multiaddr next : addresses.subList(1, addresses.size())) {
      dialed = dialed.exceptionallyCompose(failure -> dial(next));
    }
    return dialed.exceptionallyCompose(failure -> first);
  }

  /**
   * Makes a single connection attempt with exactly the given options, ignoring existing connections
   * and back-off. It is meant for probes and hole punches. The gater and the resource limits still
   * apply, and the connection joins the swarm like any other.
   *
   * @param dial must name the expected peer
   */
  public PendingDial dial(Dial dial) {
    Optional<PendingDial> attempt =
        state.transports.stream()
            .filter(
                transport ->
                    transport.dials(dial.address())
                        && mayDial(dial.address(), dial.expected().orElseThrow()))
            .findFirst()
            .map(transport -> transport.dial(dial));
    record AdmittedDial(CompletionStage<Connection> connection, Optional<PendingDial> attempt)
        implements PendingDial {
      @Override
      public void cancel() {
        attempt.ifPresent(PendingDial::cancel);
      }
    }
    return new AdmittedDial(
        attempt
            .map(pending -> pending.connection().thenCompose(admission::admitOutbound))
            .orElseGet(
                () ->
                    CompletableFuture.failedFuture(
                        new TransportException.Unsupported(dial.address()))),
        attempt);
  }

  /**
   * Dials, and falls back to any open connection on failure, even if a direct one was requested.
   */
  private CompletionStage<Connection> dial(
      Optional<PeerId> peer, Optional<Multiaddr> address, boolean direct) {
    var request = new SwarmActor.DialRequest(peer, address, direct, new CompletableFuture<>());
    Optional<Connection> existing = state.existingConnection(request);
    if (existing.isPresent()) {
      return CompletableFuture.completedFuture(existing.get());
    }
    CompletionStage<Connection> dialed = state.submit(request);
    return dialed.exceptionallyCompose(
        cause ->
            peer.flatMap(state::usableConnection)
                .<CompletionStage<Connection>>map(CompletableFuture::completedFuture)
                .orElse(dialed));
  }

  /**
   * Dials the direct addresses of a peer that is connected only through a relay. If they all fail,
   * the returned stage completes with the existing relayed connection.
   */
  public CompletionStage<Connection> dialDirect(PeerId peer) {
    return dial(Optional.of(peer), Optional.empty(), true);
  }

  /**
   * Returns the statistics from which this peer estimates how likely a dial or probe is to succeed,
   * and the decisions based on those estimates.
   */
  public Beliefs beliefs() {
    return state.beliefs;
  }

  /** Opens a substream on a particular connection, and waits for the remote peer's response. */
  public CompletionStage<Substream> openOn(Connection connection, String protocol) {
    return connection.open(List.of(protocol)).thenApply(admission::admitOutbound);
  }

  /** Lets the next dial of a peer try the addresses that have recently failed. */
  public void clearBackoff(PeerId peer) {
    state.tellDialer(new DialCommand.ClearBackoff(new DialTarget.Peer(peer)));
  }

  /** Starts the running connection attempts to a peer anew, as a change of network requires. */
  public void restartDial(PeerId peer) {
    state.tellDialer(new DialCommand.RestartAttempts(new DialTarget.Peer(peer)));
  }

  /**
   * Returns the connections to a peer, the preferred one first. It is cheaper than {@link #peer}.
   */
  public List<Connection> connections(PeerId peer) {
    return connections.connections(peer);
  }

  /**
   * Closes the connections whose local address no longer exists, and those that do not respond to a
   * ping within a second plus four round trips. It also announces new listen addresses at once, so
   * that the connections that replace them carry those.
   */
  public void checkConnections() {
    state.self().checkInterfaces();
    ConnectionCheck.run(connections, state.tools.alarms());
  }

  /** Returns the resolver for DNS multiaddrs. */
  public NameResolver names() {
    return state.settings.names();
  }

  /**
   * Returns whether this peer dials through a proxy. A module must then send no packets of its own,
   * and {@link #names} fails every lookup.
   */
  public boolean isProxied() {
    return state.settings.isProxied();
  }

  /** Returns access to STUN on the UDP sockets of QUIC, or empty if the peer has no QUIC. */
  public Optional<StunPorts> stunPorts() {
    return state.transports.stream().flatMap(one -> one.stunPorts().stream()).findFirst();
  }

  /** Returns whether a transport can send packets with a low IP time to live on this host. */
  public boolean limitsHops() {
    return state.transports.stream().anyMatch(Transport::limitsHops);
  }

  /** Returns the service that upgrades relay circuits to connections, or empty if there is none. */
  public Optional<Circuits> circuits() {
    return state.settings.circuits();
  }

  /**
   * Creates a separate set of transports with this peer's identity. They have no listeners, so they
   * dial from fresh ports, as an AutoNAT dial-back requires. The caller must close them. Their
   * connections do not join the swarm.
   */
  public List<Transport> newTransports() {
    return state.settings.newTransports().get();
  }

  /** Returns whether the gater and the member list allow dialing a peer at an address. */
  public boolean mayDial(Multiaddr address, PeerId peer) {
    try {
      admission.checkAllowed(address, Optional.of(peer));
      return true;
    } catch (RefusedException e) {
      return false;
    }
  }

  /** Returns whether the dial policy would dial an address if it were the only one. */
  public boolean isRanked(Multiaddr address) {
    return !state.settings.dialPolicy().rank(Map.of(address, new Odds(1, 1, 0, 0, 0))).isEmpty();
  }

  /** Returns whether the gater allows an address, whichever peer uses it. */
  public boolean isAllowed(Multiaddr address) {
    try {
      admission.checkAllowed(address, Optional.empty());
      return true;
    } catch (RefusedException e) {
      return false;
    }
  }

  SwarmState state() {
    return state;
  }

  ConnectionAdmission admission() {
    return admission;
  }

  /** Returns the acceptor to which the transport of a module passes its inbound connections. */
  public Inbound intake() {
    return admission;
  }

  /**
   * Closes all connections to a peer. The peer receives the reason's code; its detail is logged.
   */
  public void disconnect(PeerId peer, Reason reason) {
    state.tools.counters().count("disconnect." + MetricNames.errorCodeTag(reason.code()));
    state.tools.log().note("disconnect", peer, reason::detail);
    peer(peer)
        .ifPresent(remote -> remote.connections().forEach(one -> connections.close(one, reason)));
  }

  /** Returns the state of a peer, or empty if it is not connected. */
  public Optional<PeerState> peer(PeerId peer) {
    return connections.peer(peer);
  }

  /** Returns the peers whose preferred connection is relayed. */
  public List<PeerId> relayedPeers() {
    return connections.relayedPeers();
  }

  /** Returns all connected peers, the longest connected first. */
  public List<PeerState> peers() {
    return connections.peers();
  }

  /**
   * Subscribes to changes of remote peers, until the feed is closed.
   *
   * @param listener runs on any thread when {@link PeerFeed#drain} has changes to return, possibly
   *     before this method returns. It must not block, and usually sends a message to an actor
   */
  public PeerFeed feed(Runnable listener) {
    return connections.feed(listener);
  }

  /**
   * Records the protocols that a connected peer has announced by identify. The list replaces any
   * earlier announcement.
   */
  public void protocolsKnown(PeerId peer, List<String> protocols) {
    connections.setAnnouncedProtocols(peer, protocols);
  }

  /**
   * Returns whether a connected peer has announced a protocol by identify. Unlike {@link
   * PeerState#protocols}, this excludes the protocols that the peer has only used as a client.
   */
  public boolean announces(PeerId peer, String protocol) {
    return connections.announces(peer, protocol);
  }

  /**
   * Stores the signed peer record of a peer for as long as it stays connected. An envelope of more
   * than 1 KiB is discarded.
   *
   * @param envelope must have been verified by the caller
   */
  public void recordKnown(PeerId peer, Bytes envelope) {
    connections.setSignedRecord(peer, envelope);
  }

  /** Returns the envelope that {@link #recordKnown} has stored, or empty bytes if there is none. */
  public Bytes signedRecord(PeerId peer) {
    return connections.signedRecord(peer);
  }

  /**
   * Sets how important the connections to a peer are to this module, like {@code TagPeer} in
   * go-libp2p. When there are too many connections, those to the peers with the lowest total over
   * all modules are closed first.
   *
   * @param value higher is better; 0 removes this module's entry, which otherwise outlives the
   *     connection
   */
  public void value(PeerId peer, int value) {
    connections.tag(peer, owner, value);
  }

  /** Exempts the connections to a peer from pruning, until the registration is closed. */
  public Registration protect(PeerId peer) {
    return connections.protect(peer, owner);
  }

  /**
   * Applies a change to the allow and deny lists, and closes the connections that are no longer
   * allowed. The change runs on the calling thread.
   */
  public void gate(Consumer<Gater> change) {
    admission.updateGater(change);
  }

  /**
   * Registers the handler for inbound substreams of the given protocols, until the registration is
   * closed. Only a module itself can handle the protocols that it declares, and its latest handler
   * replaces the previous one. Any other id must be unused.
   *
   * @param handler takes ownership of each substream. It runs on the connection's event loop and
   *     must not block. If it throws, only that substream is reset
   * @throws IllegalStateException if one of the ids belongs to another handler or module
   */
  public Registration handle(List<String> protocols, Consumer<Substream> handler) {
    return state.self().inbound().handle(owner, protocols, handler);
  }
}
