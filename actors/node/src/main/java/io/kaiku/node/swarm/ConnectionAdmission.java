package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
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
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;

/**
 * Admits or rejects connections and substreams by the gater, the member list, the network name and
 * the resource limits. It runs on the event loops of the transports and needs no actor.
 * Thread-safe.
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

  private AccessPolicy policy;
  private volatile boolean closed;

  ConnectionAdmission(
      LocalPeer self, AccessPolicy policy, ConnectionManager connections, Tools tools) {
    this.self = self;
    this.connections = connections;
    this.membership = policy;
    this.policy = policy;
    policy.addTo(gater);
    this.limits = new Limits(policy.limits());
    this.tools = tools;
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
        checkAllowed(connection.remoteAddress(), Optional.of(connection.remotePeer()));
      } catch (RefusedException e) {
        connections.close(connection, e.reason());
      }
    }
  }

  /** Checks an address, and the peer if it is known, against the gater and the member list. */
  void checkAllowed(Multiaddr address, Optional<PeerId> peer) throws RefusedException {
    if (closed) {
      throw new RefusedException("stopping", STOPPING);
    }
    gater.check(address);
    membership.check(address);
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
      tools.log().warn("gate.refused", remote, () -> refusal("a connection from " + remote, e));
      return Optional.empty();
    }
  }

  @Override
  public void connected(Connection connection, Permit permit) {
    if (!(permit instanceof ScopePermit(Limits.ConnectionScope scope))) {
      throw new IllegalArgumentException(
          "the transport passed a connection permit of another swarm");
    }
    try {
      register(connection, scope);
    } catch (RefusedException e) {
      reject(connection, e);
    }
  }

  /**
   * Admits a connection that we have dialed, or closes it.
   *
   * @throws CompletionException with {@link SwarmException.NotAllowed} if it is rejected
   */
  Connection admitOutbound(Connection connection) {
    try {
      register(connection, limits.openOutbound());
      return connection;
    } catch (RefusedException e) {
      reject(connection, e);
      throw new CompletionException(
          new SwarmException.NotAllowed(connection.remotePeer(), e.reason()));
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

  /** Checks an upgraded connection, and adds it to the connection manager until it closes. */
  private void register(Connection connection, Limits.ConnectionScope scope)
      throws RefusedException {
    var unused = connection.closed().thenAccept(end -> scope.close());
    PeerId peer = connection.remotePeer();
    if (closed) {
      throw new RefusedException("stopping", STOPPING);
    }
    if (peer.equals(self.id())) {
      throw new RefusedException("kaiku.node.self", OWN_IDENTITY);
    }
    checkNetwork(connection.facts().remoteNetwork());
    // The access rules may have changed during the handshake, so check them again. The lock ensures
    // that either this check sees the new rules, or updateGater sees this connection.
    synchronized (gater) {
      checkAllowed(connection.remoteAddress(), Optional.of(peer));
      scope.setPeer(peer, nowMs());
      tools.counters().count("connection.opened." + connection.direction());
      scopes.put(connection.id(), scope);
      connections.add(connection, nowMs());
    }
    connection.closed().thenAccept(end -> onClosed(connection, end));
    connection.accept(substreamHandler(peer, scope));
  }

  /**
   * Rejects a peer of another network. If either side has no network name, the peer is accepted.
   */
  private void checkNetwork(String remote) throws RefusedException {
    String local = self.network();
    if (!remote.isEmpty() && !local.isEmpty() && !remote.equals(local)) {
      String detail =
          "the remote peer belongs to network "
              + PeerLabels.clean(remote)
              + ", but this peer belongs to "
              + local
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

  private void reject(Connection connection, RefusedException cause) {
    PeerId peer = connection.remotePeer();
    String remote = peer + " at " + connection.remoteAddress();
    tools.counters().count("connection.refused." + cause.rule());
    // A peer that dials a load-balanced seed address may reach itself repeatedly, so warn once.
    if (peer.equals(self.id()) && warnedOfOwnIdentity.getAndSet(true)) {
      tools.log().note("connection.refused", peer, () -> refusal(remote, cause));
    } else {
      tools.log().warn("connection.refused", peer, () -> refusal(remote, cause));
    }
    connection.close(cause.reason().code(), cause.reason().detail());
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
              + "; its log names the limit or rule that rejected this peer";
      tools.log().warn("connection.turned_away", peer, () -> text);
    }
  }

  private long nowMs() {
    return tools.clock().nowMs();
  }

  private SubstreamHandler substreamHandler(PeerId peer, Limits.ConnectionScope scope) {
    return new SubstreamHandler() {
      @Override
      public boolean supports(String protocol) {
        boolean supported = self.inbound().supports(protocol);
        if (!supported) {
          tools.counters().count("substream.unknown_protocol");
        }
        return supported;
      }

      @Override
      public void opened(Substream substream) {
        try {
          charge(substream, scope);
        } catch (RefusedException alreadyReset) {
          return;
        }
        connections.addNegotiatedProtocol(peer, substream.protocol());
        self.inbound().dispatch(substream);
      }
    };
  }
}
