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
import io.kaiku.node.Membership;
import io.kaiku.node.SwarmConfig;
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
 * Takes connections and substreams in, or refuses them, on the threads of the transports: no actor
 * has to be alive for it. Thread-safe.
 */
public final class ConnectionAdmission implements Inbound {

  /** Codes that say that we are not welcome. */
  private static final Set<ErrorCode> REFUSALS =
      Set.of(ErrorCode.GATED, ErrorCode.RATE_LIMITED, ErrorCode.RESOURCE_LIMIT_EXCEEDED);

  private static final Reason STOPPING = new Reason(ErrorCode.SHUTDOWN, "the peer is stopping");

  private static final Reason OURSELVES =
      new Reason(
          ErrorCode.GATED,
          "it is this peer itself, or another process with the same key; give each its own");

  /** The right of an inbound connection to be. */
  private record Held(Limits.ConnectionScope place) implements Permit {
    @Override
    public void release() {
      place.close();
    }
  }

  private final LocalPeer self;
  private final ConnectionManager table;
  private final Membership membership;
  private final Gater gater = new Gater();
  private final Limits limits;
  private final Tools tools;
  private final Map<Long, Limits.ConnectionScope> places = new ConcurrentHashMap<>();
  private SwarmConfig.Access access;
  private final LongAdder closedBytesIn = new LongAdder();
  private final LongAdder closedBytesOut = new LongAdder();
  private final Consumer<Map<String, Double>> limitsHeld;
  private final Consumer<Map<String, Double>> limitsMax;
  private final AtomicBoolean reachedSelf = new AtomicBoolean();
  private volatile boolean closed;

  /** Creates an intake into a table. */
  ConnectionAdmission(
      LocalPeer self, SwarmConfig.Access access, ConnectionManager table, Tools tools) {
    this.self = self;
    this.table = table;
    this.membership = access.membership();
    this.access = access;
    access.teach(gater);
    this.limits = new Limits(access.limits());
    this.tools = tools;
    Map<String, String> tag = Map.of("peer", Metrics.peerTag(self.id()));
    this.limitsHeld = Metrics.gauges(MetricNames.LIMITS_HELD, tag, "limit");
    this.limitsMax = Metrics.gauges(MetricNames.LIMITS_MAX, tag, "limit");
  }

  /** What connections have received that are closed. */
  public long closedBytesIn() {
    return closedBytesIn.sum();
  }

  /** What connections have sent that are closed. */
  public long closedBytesOut() {
    return closedBytesOut.sum();
  }

  /** How much of its limits the peer uses. */
  public List<Limits.Use> limits() {
    return limits.systemUsage();
  }

  /** Refuses whatever comes from now on. */
  void close() {
    closed = true;
    showLimits();
  }

  /** Shows in metrics how full each limit is, until the peer stops. */
  synchronized void showLimits() {
    Map<String, Double> held = new HashMap<>();
    Map<String, Double> most = new HashMap<>();
    if (!closed) {
      limits
          .highestUsage()
          .forEach(
              (limit, use) -> {
                held.put(limit, (double) use.held());
                most.put(limit, (double) use.most());
              });
    }
    limitsHeld.accept(held);
    limitsMax.accept(most);
  }

  /** Whether the peer is stopping. */
  boolean isClosed() {
    return closed;
  }

  /** Has other limits and lists hold from now on, in place of those it was given before. */
  public synchronized void reload(SwarmConfig.Access changed) {
    limits.reconfigure(changed.limits());
    SwarmConfig.Access before = access;
    access = changed;
    gate(
        lists -> {
          synchronized (lists) { // nobody slips in between
            before.unteach(lists);
            changed.teach(lists);
          }
        });
  }

  /** Changes who may come in, and closes the connections that may not be any more. */
  void gate(Consumer<Gater> change) {
    change.accept(gater);
    List<Connection> open;
    synchronized (gater) { // see take
      open = table.connections();
    }
    for (Connection connection : open) {
      try {
        checkDial(connection.remoteAddress(), Optional.of(connection.remotePeer()));
      } catch (RefusedException why) {
        table.close(connection, why.reason());
      }
    }
  }

  /** Refuses an address, or who is expected there, that may not be dialed. */
  void checkDial(Multiaddr address, Optional<PeerId> expected) throws RefusedException {
    if (closed) {
      throw new RefusedException("stopping", STOPPING);
    }
    gater.check(address);
    membership.check(address);
    if (expected.isPresent()) {
      check(expected.get());
    }
  }

  private void check(PeerId peer) throws RefusedException {
    membership.check(peer);
    gater.check(peer);
  }

  @Override
  public Optional<Permit> admit(Multiaddr remote, Runnable giveWay) {
    try {
      checkDial(remote, Optional.empty());
      Runnable gone =
          () -> {
            giveWay.run();
            tools.counters().count("gate.gave_way");
            tools.log().note("gate.gave_way", remote, () -> gaveWay(remote));
          };
      return Optional.of(new Held(limits.openInbound(remote.ip(), gone, nowMs())));
    } catch (RefusedException why) {
      tools.counters().count("gate.refused." + why.rule());
      tools.log().warn("gate.refused", remote, () -> refused("a connection from " + remote, why));
      return Optional.empty();
    }
  }

  @Override
  public void connected(Connection connection, Permit permit) {
    if (!(permit instanceof Held(Limits.ConnectionScope place))) {
      throw new IllegalArgumentException("the permit is not one of this gate");
    }
    try {
      take(connection, place);
    } catch (RefusedException why) {
      refuse(connection, why);
    }
  }

  /**
   * Takes over a connection that we have dialed.
   *
   * @throws CompletionException with {@link SwarmException.NotAllowed} if a limit is reached
   */
  Connection takeOutbound(Connection connection) {
    try {
      take(connection, limits.openOutbound());
      return connection;
    } catch (RefusedException why) {
      refuse(connection, why);
      throw new CompletionException(
          new SwarmException.NotAllowed(connection.remotePeer(), why.reason()));
    }
  }

  /**
   * Takes over a substream that we have opened.
   *
   * @throws CompletionException with {@link SwarmException.NotAllowed} if a limit is reached
   */
  Substream takeOutbound(Substream substream) {
    Limits.ConnectionScope place = places.get(substream.connection().id());
    if (place != null) {
      try {
        count(substream, place);
      } catch (RefusedException why) {
        PeerId peer = substream.connection().remotePeer();
        throw new CompletionException(new SwarmException.NotAllowed(peer, why.reason()));
      }
    }
    return substream;
  }

  private void take(Connection connection, Limits.ConnectionScope place) throws RefusedException {
    var unused = connection.closed().thenAccept(end -> place.close());
    PeerId peer = connection.remotePeer();
    if (closed) {
      throw new RefusedException("stopping", STOPPING);
    }
    if (peer.equals(self.id())) {
      throw new RefusedException("kaiku.node.self", OURSELVES);
    }
    checkNetwork(connection.facts().remoteNetwork());
    // The rules may have changed during the handshake. Under the lock, either this check sees a
    // change, or gate sees this connection.
    synchronized (gater) {
      checkDial(connection.remoteAddress(), Optional.of(peer));
      place.setPeer(peer, nowMs());
      tools.counters().count("connection.opened." + connection.direction());
      places.put(connection.id(), place);
      table.add(connection, nowMs());
    }
    connection
        .closed()
        .thenAccept(
            end -> {
              table.remove(connection, end);
              places.remove(connection.id());
              closedBytesIn.add(connection.stats().bytesIn());
              closedBytesOut.add(connection.stats().bytesOut());
              ended(connection, end);
            });
    connection.accept(substreams(peer, place));
  }

  /** Who names no network is of every network. */
  private void checkNetwork(String theirs) throws RefusedException {
    String network = self.network();
    if (!theirs.isEmpty() && !network.isEmpty() && !theirs.equals(network)) {
      String detail =
          "the peer there is of network "
              + PeerLabels.clean(theirs)
              + ", this one of "
              + network
              + "; check the seeds and the network name (kaiku.node.network, --network)";
      throw new RefusedException("kaiku.node.network", new Reason(ErrorCode.GATED, detail));
    }
  }

  /** Counts a substream until it ends, or resets it. */
  private void count(Substream substream, Limits.ConnectionScope place) throws RefusedException {
    try {
      Runnable leave = place.openStream(substream.direction(), substream.protocol());
      var unused = substream.closed().thenAccept(end -> leave.run());
    } catch (RefusedException why) {
      tools.counters().count("substream.refused." + why.rule());
      PeerId peer = substream.connection().remotePeer();
      tools.log().note("substream.refused", peer, why.reason()::detail);
      substream.reset(why.reason().code());
      throw why;
    }
  }

  private void refuse(Connection connection, RefusedException why) {
    PeerId peer = connection.remotePeer();
    String whom = peer + " at " + connection.remoteAddress();
    tools.counters().count("connection.refused." + why.rule());
    // Probes of a load-balanced seed reach this peer again and again; one warning is enough.
    if (peer.equals(self.id()) && reachedSelf.getAndSet(true)) {
      tools.log().note("connection.refused", peer, () -> refused(whom, why));
    } else {
      tools.log().warn("connection.refused", peer, () -> refused(whom, why));
    }
    connection.close(why.reason().code(), why.reason().detail());
  }

  private static String refused(String whom, RefusedException why) {
    return "refused " + whom + ": " + why.reason().detail();
  }

  private static String gaveWay(Multiaddr remote) {
    return "closed a connection from "
        + remote
        + " in its handshake, for there were too many and its address had most;"
        + " kaiku.swarm.limits.transient.connections.inbound allows more";
  }

  /** The other side has let us in and then thought better of it, which only its code tells. */
  private void ended(Connection connection, End end) {
    tools.counters().count("connection.closed." + MetricNames.errorCodeTag(end.code()));
    if (end.byRemote() && REFUSALS.contains(end.code())) {
      PeerId peer = connection.remotePeer();
      String text =
          peer
              + " at "
              + connection.remoteAddress()
              + " has closed the connection with "
              + end.code()
              + "; its log says which limit or rule was in the way";
      tools.log().warn("connection.turned_away", peer, () -> text);
    }
  }

  private long nowMs() {
    return tools.clock().nowMs();
  }

  private SubstreamHandler substreams(PeerId peer, Limits.ConnectionScope place) {
    return new SubstreamHandler() {
      @Override
      public boolean supports(String protocol) {
        boolean known = self.inbound().supports(protocol);
        if (!known) {
          tools.counters().count("substream.unknown_protocol");
        }
        return known;
      }

      @Override
      public void opened(Substream substream) {
        try {
          count(substream, place);
        } catch (RefusedException reset) {
          return;
        }
        table.seen(peer, substream.protocol());
        self.inbound().dispatch(substream);
      }
    };
  }
}
