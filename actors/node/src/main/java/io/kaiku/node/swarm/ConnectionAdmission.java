package io.kaiku.node.swarm;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.protocol.Tools;
import io.kaiku.swarm.limits.Gater;
import io.kaiku.swarm.limits.Limits;
import io.kaiku.swarm.limits.RefusedException;
import io.kaiku.swarm.peers.PeerLabels;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Admits or rejects connections and substreams by the gater, the member list, the network name, the
 * certificates and the resource limits. It runs on the event loops of the transports and needs no
 * actor. Thread-safe.
 */
public final class ConnectionAdmission implements Inbound {

  /** The close codes by which a remote peer rejects us. */
  private static final Set<ErrorCode> REJECTION_CODES =
      Set.of(ErrorCode.GATED, ErrorCode.RATE_LIMITED, ErrorCode.RESOURCE_LIMIT_EXCEEDED);

  private static final Reason STOPPING = new Reason(ErrorCode.SHUTDOWN, "the peer is stopping");
  private static final Reason OWN_IDENTITY =
      new Reason(
          ErrorCode.GATED,
          "the remote end is this peer itself, or another process with the same key; give each"
              + " process its own key");

  /** How long a refused peer may take to read the reason, before its connection is closed. */
  private static final long REFUSAL_LINGER_MS = 1_000;

  private static final String TRUST_RULE = "kaiku.trust";

  /** The permit of an inbound connection, which holds its resource scope. */
  private record ScopePermit(Limits.ConnectionScope scope) implements Permit {
    @Override
    public void release() {
      scope.close();
    }
  }

  private final LocalPeer self;
  private final ConnectionManager connections;
  private final Gater gater = new Gater();
  private final Limits limits;
  private final Tools tools;
  private final Map<Long, Limits.ConnectionScope> scopes = new ConcurrentHashMap<>();
  private final LongAdder closedBytesIn = new LongAdder();
  private final LongAdder closedBytesOut = new LongAdder();
  private final Consumer<Map<String, Double>> usageGauges;
  private final Consumer<Map<String, Double>> limitGauges;
  private final AtomicBoolean warnedOfOwnIdentity = new AtomicBoolean();

  /**
   * The access policy with which the peer was started. Its pre-shared key file and member list stay
   * in use when the limits and the allow and deny lists are reloaded.
   */
  private final AccessPolicy membership;

  /** Null if the peer has no certificate. */
  private final @Nullable Authenticator authenticator;

  /** See {@link Sites#greetBy}. */
  volatile Function<Connection, CompletableFuture<?>> greeter = CompletableFuture::completedFuture;

  final Arrivals arrivals = new Arrivals();

  final InboundSubstreams inbound;

  private AccessPolicy policy;
  private volatile boolean closed;

  ConnectionAdmission(
      LocalPeer self,
      AccessPolicy policy,
      @Nullable Authenticator authenticator,
      ConnectionManager connections,
      Tools tools) {
    this.authenticator = authenticator;
    this.self = self;
    this.connections = connections;
    this.membership = policy;
    this.policy = policy;
    policy.addTo(gater);
    this.limits = new Limits(policy.limits());
    this.tools = tools;
    this.inbound = new InboundSubstreams(self, authenticator, connections, tools);
    Map<String, String> tags = Map.of("peer", Metrics.peerTag(self.id()));
    this.usageGauges = Metrics.gauges(MetricNames.LIMITS_HELD, tags, "limit");
    this.limitGauges = Metrics.gauges(MetricNames.LIMITS_MAX, tags, "limit");
  }

  /** Returns the total number of bytes received on connections that are now closed. */
  public long closedBytesIn() {
    return closedBytesIn.sum();
  }

  /** Returns the total number of bytes sent on connections that are now closed. */
  public long closedBytesOut() {
    return closedBytesOut.sum();
  }

  /** Returns the current usage of the peer's resource limits. */
  public List<Limits.Use> limits() {
    return limits.systemUsage();
  }

  /** Rejects all further connections, and removes the gauges. */
  void close() {
    closed = true;
    updateGauges();
  }

  /**
   * Sets the gauge of each limit to the current count of the peer, protocol or connection that uses
   * most of it. Removes the gauges if the local peer is stopping.
   */
  synchronized void updateGauges() {
    Map<String, Double> usage = new HashMap<>();
    Map<String, Double> maximum = new HashMap<>();
    if (!closed) {
      limits
          .highestUsage()
          .forEach(
              (limit, use) -> {
                usage.put(limit, (double) use.held());
                maximum.put(limit, (double) use.most());
              });
    }
    usageGauges.accept(usage);
    limitGauges.accept(maximum);
  }

  /** Returns whether the peer is stopping. */
  boolean isClosed() {
    return closed;
  }

  /** Replaces the resource limits and the configured allow and deny lists. */
  public synchronized void reload(AccessPolicy changed) {
    limits.reconfigure(changed.limits());
    AccessPolicy previous = policy;
    policy = changed;
    updateGater(
        lists -> {
          synchronized (lists) { // no connection may be checked between the two steps
            previous.removeFrom(lists);
            changed.addTo(lists);
          }
        });
  }

  /** Changes the gater, and closes the connections that are no longer allowed. */
  void updateGater(Consumer<Gater> change) {
    change.accept(gater);
    List<Connection> open;
    synchronized (gater) { // the comment in register() explains the lock
      open = connections.all();
    }
    for (Connection connection : open) {
      try {
        checkAdmitted(connection);
      } catch (RefusedException e) {
        connections.close(connection, e.reason());
      }
    }
  }

  Authorizer authorizer() {
    return authenticator == null ? Authorizer.LISTS_ONLY : authenticator.authorizer();
  }

  Registration onAuthorizerChange(Runnable listener) {
    return authenticator == null ? () -> {} : authenticator.onChange(listener);
  }

  /** Closes the connections of the peers that are no longer authenticated. */
  void closeUnauthenticated() {
    List<Connection> open;
    synchronized (gater) { // the comment in register() explains the lock
      open = connections.all();
    }
    for (Connection connection : open) {
      if (!authorizer().admits(connection.remotePeer())) {
        RefusedException cause = unauthenticated();
        report(connection, cause);
        connections.close(connection, cause.reason());
      }
    }
  }

  private void checkAdmitted(Connection connection) throws RefusedException {
    checkAllowed(connection.remoteAddress(), Optional.of(connection.remotePeer()));
    Authorizer current = authorizer();
    if (!current.admits(connection.remotePeer())) {
      throw unauthenticated();
    }
    if (current.admitsAnyone()) {
      membership.checkWhileOpen(connection, current.serviceOf(connection.remotePeer()) != null);
    }
  }

  private static RefusedException unauthenticated() {
    return untrusted(
        "it has been revoked, or its certificate is missing, has expired or has lost its CA");
  }

  private static RefusedException untrusted(String cause) {
    return new RefusedException(TRUST_RULE, new Reason(ErrorCode.GATED, cause));
  }

  /** Checks an address, and the peer if it is known, against the gater and the member list. */
  void checkAllowed(Multiaddr address, Optional<PeerId> peer) throws RefusedException {
    if (closed) {
      throw new RefusedException("stopping", STOPPING);
    }
    gater.check(address);
    membership.check(address);
    Optional<String> exclusion =
        authenticator == null ? Optional.empty() : authenticator.rulesOut(address);
    if (exclusion.isPresent()) {
      throw untrusted(exclusion.get());
    }
    if (peer.isPresent()) {
      membership.check(peer.get());
      gater.check(peer.get());
    }
  }

  @Override
  public Optional<Permit> admit(Multiaddr remote, Runnable evict) {
    try {
      checkAllowed(remote, Optional.empty());
      Runnable onEvicted =
          () -> {
            evict.run();
            tools.counters().count("gate.gave_way");
            tools.log().note("gate.gave_way", remote, () -> evictionMessage(remote));
          };
      return Optional.of(new ScopePermit(limits.openInbound(remote.ip(), onEvicted, nowMs())));
    } catch (RefusedException e) {
      tools.counters().count("gate.refused." + e.rule());
      if (!closed) {
        tools.log().warn("gate.refused", remote, () -> refusal("a connection from " + remote, e));
      }
      return Optional.empty();
    }
  }

  @Override
  public void connected(Connection connection, Permit permit) {
    if (!(permit instanceof ScopePermit(Limits.ConnectionScope scope))) {
      throw new IllegalArgumentException(
          "the transport passed a connection permit of another swarm");
    }
    var unused = admit(connection, scope);
  }

  /**
   * Admits a connection that we have dialed, or closes it.
   *
   * @return fails with {@link SwarmException.NotAllowed} if it is rejected
   */
  CompletionStage<Connection> admitOutbound(Connection connection) {
    try {
      return admit(connection, limits.openOutbound());
    } catch (RefusedException e) {
      return reject(connection, e);
    }
  }

  /**
   * Admits a substream that we have opened, or resets it.
   *
   * @throws CompletionException with {@link SwarmException.NotAllowed} if a limit is reached
   */
  Substream admitOutbound(Substream substream) {
    Limits.ConnectionScope scope = scopes.get(substream.connection().id());
    if (scope != null) {
      try {
        charge(substream, scope);
      } catch (RefusedException e) {
        PeerId peer = substream.connection().remotePeer();
        throw new CompletionException(new SwarmException.NotAllowed(peer, e.reason()));
      }
    }
    return substream;
  }

  /**
   * Checks an upgraded connection. Until its peer is authenticated, it counts as half-open. A peer
   * that is connected and authenticated already needs no handshake, which an AutoNAT dial-back
   * could not run.
   */
  private CompletionStage<Connection> admit(Connection connection, Limits.ConnectionScope scope) {
    var unused = connection.closed().thenAccept(end -> scope.close());
    PeerId peer = connection.remotePeer();
    try {
      if (closed) {
        throw new RefusedException("stopping", STOPPING);
      }
      if (peer.equals(self.id())) {
        throw new RefusedException("kaiku.node.self", OWN_IDENTITY);
      }
      checkNetwork(connection.facts().remoteNetwork(), peer);
      if (authenticator != null
          && (authorizer().serviceOf(peer) == null || connections.preferred(peer).isEmpty())) {
        checkAllowed(connection.remoteAddress(), Optional.of(peer));
        return authenticate(authenticator, connection, scope);
      }
      CompletionStage<Connection> admitted =
          greetAndRegister(connection, scope, connection::accept);
      if (connection.isEarly()) {
        offer(connection, admitted);
      }
      return admitted;
    } catch (RefusedException e) {
      return reject(connection, e);
    }
  }

  /** Lets requests use a dialed connection at once, if its peer is known to be allowed. */
  private void offer(Connection connection, CompletionStage<Connection> admitted) {
    try {
      if (connection.direction() == Direction.OUTBOUND && !connection.limited()) {
        checkAdmitted(connection);
        arrivals.offer(connection, admitted);
      }
    } catch (RefusedException e) {
      return; // The admission reports it.
    }
  }

  private CompletionStage<Connection> authenticate(
      Authenticator by, Connection connection, Limits.ConnectionScope scope) {
    var gate = new SubstreamGate(by, connection, inbound::supports);
    if (gate.isStranger()) {
      Runnable onTimeout = () -> gate.introduced.complete(Optional.of(Authenticator.TOO_LATE));
      var unusedTimer =
          gate.introduced.thenRun(
              tools.alarms().in(Authenticator.timeoutMs(connection), onTimeout)::close);
      // The handshake then reports why the connection has ended.
      var unused = connection.closed().thenRun(() -> gate.introduced.complete(Optional.empty()));
    } else {
      gate.introduced.complete(Optional.empty());
    }
    connection.accept(gate);
    var requested = new CompletableFuture<Void>();
    CompletionStage<Optional<String>> exchanged =
        gate.introduced.thenCompose(
            refusal ->
                refusal.isPresent()
                    ? CompletableFuture.completedFuture(refusal)
                    : by.authenticate(connection, () -> requested.complete(null)));
    CompletionStage<Optional<String>> decided;
    if (connection.direction() == Direction.OUTBOUND) {
      decided = connection.confirmed().thenCompose(confirmed -> exchanged);
    } else {
      decided = exchanged.applyToEither(gate.proven, refusal -> refusal);
      var unused =
          gate.proven
              .thenCompose(none -> exchanged)
              .thenAcceptAsync(
                  refusal -> refusal.ifPresent(text -> dismiss(connection, untrusted(text))),
                  connection.loop());
    }
    CompletionStage<Connection> admitted =
        decided.thenComposeAsync(
            refusal ->
                refusal.isPresent()
                    ? rejectAfterResponse(connection, gate, untrusted(refusal.get()))
                    : greetAndRegister(connection, scope, gate::open),
            connection.loop());
    var unused = requested.thenRun(() -> offer(connection, admitted));
    return admitted;
  }

  /** Closes an inbound connection that its dialer's request had admitted. */
  private void dismiss(Connection connection, RefusedException cause) {
    report(connection, cause);
    connections.close(connection, cause.reason());
  }

  /**
   * Registers a connection after its handshake and its greeting, and then lets its inbound
   * substreams pass. Those in early data pass at once, but no protocol learns of a connection that
   * may be a replay.
   */
  private CompletionStage<Connection> greetAndRegister(
      Connection connection, Limits.ConnectionScope scope, Consumer<SubstreamHandler> accept) {
    boolean isInbound = connection.direction() == Direction.INBOUND;
    boolean servesEarly = isInbound && connection.isEarly();
    var registered = new CompletableFuture<Void>();
    SubstreamHandler handler =
        inbound.handler(connection, substream -> charge(substream, scope), registered);
    try {
      checkAdmitted(connection);
      if (servesEarly) {
        scope.setPeer(connection.remotePeer(), nowMs());
        accept.accept(handler);
      }
    } catch (RefusedException e) {
      return reject(connection, e);
    }
    return connection
        .confirmed()
        .thenCompose(
            same ->
                isInbound && !same.relayed() ? greet(same) : CompletableFuture.completedStage(same))
        .thenCompose(
            same -> {
              try {
                register(connection, scope, servesEarly);
              } catch (RefusedException e) {
                return reject(connection, e);
              }
              registered.complete(null);
              if (!servesEarly) {
                accept.accept(handler);
              }
              return CompletableFuture.completedFuture(connection);
            });
  }

  private CompletionStage<Connection> greet(Connection connection) {
    CompletableFuture<?> greeted = greeter.apply(connection);
    return greeted.thenApplyAsync(
        done -> connection, greeted.isDone() ? Runnable::run : connection.loop());
  }

  /** The response tells a peer why it is refused, which a close code cannot. */
  private CompletionStage<Connection> rejectAfterResponse(
      Connection connection, SubstreamGate gate, RefusedException cause) {
    report(connection, cause);
    var unusedTimer = tools.alarms().in(REFUSAL_LINGER_MS, () -> gate.responded.complete(false));
    var unused =
        gate.responded.thenRun(
            () -> connection.close(cause.reason().code(), cause.reason().detail()));
    return notAllowed(connection, cause);
  }

  /** Adds a connection to the connection manager until it closes. */
  private void register(Connection connection, Limits.ConnectionScope scope, boolean hasPeer)
      throws RefusedException {
    PeerId peer = connection.remotePeer();
    // The access rules may have changed during the handshake, so check them again. The lock ensures
    // that either this check sees the new rules, or updateGater sees this connection.
    synchronized (gater) {
      checkAdmitted(connection);
      if (!hasPeer) {
        scope.setPeer(peer, nowMs());
      }
      tools.counters().count("connection.opened." + connection.direction());
      scopes.put(connection.id(), scope);
      connections.add(connection, nowMs());
    }
    connection.closed().thenAccept(end -> onClosed(connection, end));
  }

  /**
   * Rejects a peer of another network. If either side has no network name, the peer is accepted,
   * unless this peer's certificate would then be for the wrong network.
   */
  private void checkNetwork(String remote, PeerId peer) throws RefusedException {
    String local = self.network();
    if (!remote.isEmpty()
        && !remote.equals(local)
        && (!local.isEmpty() || !authorizer().admits(peer))) {
      String detail =
          "the remote peer belongs to network "
              + PeerLabels.clean(remote)
              + ", but this peer belongs to "
              + (local.isEmpty() ? "one without a name" : local)
              + "; check the seeds and the network name (kaiku.node.network, --network)";
      throw new RefusedException("kaiku.node.network", new Reason(ErrorCode.GATED, detail));
    }
  }

  /** Charges a substream to the limits until it ends, or resets it if a limit is reached. */
  private void charge(Substream substream, Limits.ConnectionScope scope) throws RefusedException {
    try {
      Runnable release = scope.openStream(substream.direction(), substream.protocol());
      var unused = substream.closed().thenAccept(end -> release.run());
    } catch (RefusedException e) {
      tools.counters().count("substream.refused." + e.rule());
      PeerId peer = substream.connection().remotePeer();
      tools.log().note("substream.refused", peer, e.reason()::detail);
      substream.reset(e.reason().code());
      throw e;
    }
  }

  private CompletionStage<Connection> reject(Connection connection, RefusedException cause) {
    report(connection, cause);
    connection.close(cause.reason().code(), cause.reason().detail());
    return notAllowed(connection, cause);
  }

  private static CompletionStage<Connection> notAllowed(
      Connection connection, RefusedException cause) {
    return CompletableFuture.failedFuture(
        new SwarmException.NotAllowed(connection.remotePeer(), cause.reason()));
  }

  private void report(Connection connection, RefusedException cause) {
    PeerId peer = connection.remotePeer();
    String remote = peer + " at " + connection.remoteAddress();
    tools.counters().count("connection.refused." + cause.rule());
    // A peer that dials a load-balanced seed address may reach itself repeatedly, so warn once.
    // A dialer closes a relayed connection in its handshake when a direct one was faster.
    if (closed
        || (connection.relayed() && connection.isClosed())
        || (peer.equals(self.id()) && warnedOfOwnIdentity.getAndSet(true))) {
      tools.log().note("connection.refused", peer, () -> refusal(remote, cause));
    } else {
      tools.log().warn("connection.refused", peer, () -> refusal(remote, cause));
    }
  }

  private static String refusal(String remote, RefusedException cause) {
    return "refused " + remote + ": " + cause.reason().detail();
  }

  private static String evictionMessage(Multiaddr remote) {
    return "closed a connection from "
        + remote
        + " during its handshake, because too many handshakes were in progress and its address had"
        + " the most; raise kaiku.swarm.limits.transient.connections.inbound to allow more";
  }

  private void onClosed(Connection connection, End end) {
    connections.remove(connection, end);
    scopes.remove(connection.id());
    closedBytesIn.add(connection.stats().bytesIn());
    closedBytesOut.add(connection.stats().bytesOut());
    tools.counters().count("connection.closed." + MetricNames.errorCodeTag(end.code()));
    // If the remote peer rejects this peer after the handshake, only the error code with which it
    // closes the connection shows that.
    if (end.byRemote() && REJECTION_CODES.contains(end.code())) {
      PeerId peer = connection.remotePeer();
      String text =
          peer
              + " at "
              + connection.remoteAddress()
              + " has closed the connection with "
              + end.code()
              + "; its log names the limit or rule that rejected this peer"
              + (authenticator == null && end.code().equals(ErrorCode.GATED)
                  ? ", such as a missing ticket"
                  : "");
      tools.log().warn("connection.turned_away", peer, () -> text);
    }
  }

  private long nowMs() {
    return tools.clock().nowMs();
  }
}
