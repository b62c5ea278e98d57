package io.kaiku.swarm.limits;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The resource manager, modelled on go-libp2p's. It counts each connection and substream in every
 * scope that it belongs to, and grants it only if all of those scopes have room. Thread-safe;
 * reserving and releasing take constant time, except when a half-open connection must be evicted.
 */
public final class Limits {
  private enum Resource {
    CONNECTIONS("connections"),
    STREAMS("substreams");

    final String text;

    Resource(String text) {
      this.text = text;
    }

    /** Returns this resource's segment of a settings key. */
    String key() {
      return this == CONNECTIONS ? "connections" : "streams";
    }

    ScopeLimit.Counts of(ScopeLimit limit) {
      return this == CONNECTIONS ? limit.connections() : limit.streams();
    }
  }

  /** The usage of one scope, checked against the limit for its kind. */
  private final class Scope {
    final ScopeKind kind;
    final String name;

    /**
     * The counts of inbound connections, outbound connections, inbound substreams and outbound
     * substreams, in that order.
     */
    final int[] held = new int[4];

    Scope(ScopeKind kind, String name) {
      this.kind = kind;
      this.name = name;
    }

    void check(Resource resource, Direction direction) throws RefusedException {
      ScopeLimit.Counts limit = resource.of(config.of(kind));
      boolean inbound = direction == Direction.INBOUND;
      int used = held[index(resource, direction)];
      int total = held(resource);
      int directionLimit = inbound ? limit.inbound() : limit.outbound();
      if (used >= directionLimit) {
        String label = inbound ? "inbound" : "outbound";
        refuse(resource, label, directionLimit + " " + label + " ");
      } else if (total >= limit.total()) {
        refuse(resource, "total", limit.total() + " ");
      }
    }

    private void refuse(Resource resource, String which, String max) throws RefusedException {
      String key = LimitsConfig.KEY + kind.key() + "." + resource.key() + "." + which;
      throw RefusedException.atLimit(
          name, max + resource.text, key, ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }

    /** Returns the usage in both directions together. */
    int held(Resource resource) {
      return held[index(resource, Direction.INBOUND)] + held[index(resource, Direction.OUTBOUND)];
    }

    void add(Resource resource, Direction direction, int change) {
      held[index(resource, direction)] += change;
    }

    boolean isEmpty() {
      return (held[0] | held[1] | held[2] | held[3]) == 0;
    }

    private int index(Resource resource, Direction direction) {
      return (resource == Resource.CONNECTIONS ? 0 : 2) + (direction == Direction.INBOUND ? 0 : 1);
    }
  }

  private record ProtocolPeer(String protocol, PeerId peer) {}

  private LimitsConfig config;
  private final Scope systemScope;
  private final Scope transientScope;
  private final PrefixLimits prefixes;

  /** The non-empty scopes, keyed by peer ID, protocol ID or {@link ProtocolPeer}. */
  private final Map<Object, Scope> scopes = new HashMap<>();

  /** Inbound half-open connections by source prefix, oldest first. */
  private final Map<Optional<IpPrefix>, Set<ConnectionScope>> halfOpenByPrefix =
      new LinkedHashMap<>();

  /** Creates a resource manager with nothing reserved. */
  public Limits(LimitsConfig config) {
    this.config = config;
    this.systemScope = new Scope(ScopeKind.SYSTEM, "this peer");
    this.transientScope =
        new Scope(ScopeKind.TRANSIENT, "the transient scope (handshakes in progress)");
    this.prefixes = new PrefixLimits(config.prefixes());
  }

  /**
   * Applies new limits. Existing reservations stay even if they exceed them. The list of exempt
   * networks does not change.
   */
  public synchronized void reconfigure(LimitsConfig changed) {
    config = changed;
    prefixes.reconfigure(changed.prefixes());
  }

  /**
   * Reserves an inbound connection before any work is spent on its handshake. Until {@link
   * ConnectionScope#setPeer} it counts only in the transient scope, but it is refused now if the
   * system or prefix limit is already reached.
   *
   * <p>If the transient scope is full, the oldest half-open connection of the prefix that has the
   * most is evicted. An honest handshake takes milliseconds, so that connection is the most likely
   * to be stalled or malicious.
   *
   * @param remote the remote IP address, or empty if the transport has none
   * @param onEvicted called at most once, if this connection is evicted; its reservation has then
   *     been released
   */
  public ConnectionScope openInbound(Optional<InetAddress> remote, Runnable onEvicted, long nowMs)
      throws RefusedException {
    ConnectionScope connection = new ConnectionScope(Direction.INBOUND, remote, onEvicted);
    ConnectionScope evicted = null;
    synchronized (this) {
      systemScope.check(Resource.CONNECTIONS, Direction.INBOUND);
      if (remote.isPresent()) {
        prefixes.check(remote.get(), nowMs);
      }
      try {
        transientScope.check(Resource.CONNECTIONS, Direction.INBOUND);
      } catch (RefusedException full) {
        evicted = oldestOfBusiestPrefix();
        if (evicted == null) {
          throw full;
        }
        evicted.close();
      }
      connection.enterTransientScope();
      halfOpenByPrefix
          .computeIfAbsent(connection.prefix(), first -> new LinkedHashSet<>())
          .add(connection);
    }
    if (evicted != null) {
      evicted.onEvicted.run();
    }
    return connection;
  }

  /**
   * Reserves an outbound connection in the transient scope, until {@link ConnectionScope#setPeer}.
   */
  public synchronized ConnectionScope openOutbound() throws RefusedException {
    ConnectionScope connection =
        new ConnectionScope(Direction.OUTBOUND, Optional.empty(), () -> {});
    transientScope.check(Resource.CONNECTIONS, Direction.OUTBOUND);
    connection.enterTransientScope();
    return connection;
  }

  private @Nullable ConnectionScope oldestOfBusiestPrefix() {
    return halfOpenByPrefix.values().stream()
        .reduce((busiest, next) -> next.size() > busiest.size() ? next : busiest)
        .map(busiest -> busiest.iterator().next())
        .orElse(null);
  }

  /**
   * The reservations of one connection and its substreams. After {@link #close}, calls have no
   * effect.
   */
  public final class ConnectionScope {
    private final Direction direction;
    private final Optional<InetAddress> remote;
    private final Runnable onEvicted;
    private final Scope connectionScope = new Scope(ScopeKind.CONNECTION, "the connection");
    private final Set<Runnable> streams = new LinkedHashSet<>(0);
    private @Nullable PeerId peer;
    private boolean closed;

    ConnectionScope(Direction direction, Optional<InetAddress> remote, Runnable onEvicted) {
      this.direction = direction;
      this.remote = remote;
      this.onEvicted = onEvicted;
    }

    private void enterTransientScope() {
      transientScope.add(Resource.CONNECTIONS, direction, 1);
      connectionScope.add(Resource.CONNECTIONS, direction, 1);
    }

    private Optional<IpPrefix> prefix() {
      return remote.map(PrefixLimits::prefixOf);
    }

    /**
     * Moves the authenticated connection from the transient scope to the peer, prefix and system
     * scopes. If one of them refuses, nothing changes, and the caller should close the connection.
     */
    public void setPeer(PeerId remotePeer, long nowMs) throws RefusedException {
      synchronized (Limits.this) {
        if (closed) {
          return;
        }
        if (peer != null) {
          throw new IllegalStateException("the connection already belongs to " + peer);
        }
        if (remote.isPresent()) {
          prefixes.check(remote.get(), nowMs);
        }
        reserve(List.of(remotePeer), List.of(systemScope), Resource.CONNECTIONS, direction);
        remote.ifPresent(ip -> prefixes.opened(ip, nowMs));
        leaveTransientScope();
        peer = remotePeer;
      }
    }

    /**
     * Reserves a substream. Requires a prior call of {@link #setPeer}.
     *
     * @return an idempotent action that releases the reservation
     */
    public Runnable openStream(Direction streamDirection, String protocol) throws RefusedException {
      synchronized (Limits.this) {
        if (closed) {
          return () -> {};
        }
        PeerId remotePeer = peer;
        if (remotePeer == null) {
          throw new IllegalStateException("the connection is half-open");
        }
        List<Object> keys = List.of(remotePeer, protocol, new ProtocolPeer(protocol, remotePeer));
        reserve(keys, List.of(systemScope, connectionScope), Resource.STREAMS, streamDirection);
        Runnable release =
            new Runnable() {
              @Override
              public void run() {
                synchronized (Limits.this) {
                  if (streams.remove(this)) {
                    release(
                        keys,
                        List.of(systemScope, connectionScope),
                        Resource.STREAMS,
                        streamDirection);
                  }
                }
              }
            };
        streams.add(release);
        return release;
      }
    }

    /** Releases the connection and all its substreams. Idempotent. */
    public void close() {
      synchronized (Limits.this) {
        if (closed) {
          return;
        }
        closed = true;
        List.copyOf(streams).forEach(Runnable::run);
        if (peer == null) {
          leaveTransientScope();
        } else {
          release(List.of(peer), List.of(systemScope), Resource.CONNECTIONS, direction);
          remote.ifPresent(prefixes::closed);
        }
      }
    }

    private void leaveTransientScope() {
      transientScope.add(Resource.CONNECTIONS, direction, -1);
      halfOpenByPrefix.computeIfPresent(
          prefix(),
          (connection, all) -> {
            all.remove(this);
            return all.isEmpty() ? null : all;
          });
    }
  }

  /** Reserves one unit in every scope, or in none if any of them is full. */
  private void reserve(
      List<Object> keys, List<Scope> fixedScopes, Resource resource, Direction direction)
      throws RefusedException {
    List<Scope> all = new ArrayList<>(fixedScopes);
    for (Object key : keys) {
      Scope known = scopes.get(key);
      all.add(known == null ? scopeOf(key) : known);
    }
    for (Scope scope : all) {
      scope.check(resource, direction);
    }
    all.forEach(scope -> scope.add(resource, direction, 1));
    for (int i = 0; i < keys.size(); i++) {
      scopes.put(keys.get(i), all.get(fixedScopes.size() + i));
    }
  }

  private void release(
      List<Object> keys, List<Scope> fixedScopes, Resource resource, Direction direction) {
    fixedScopes.forEach(scope -> scope.add(resource, direction, -1));
    for (Object key : keys) {
      scopes.computeIfPresent(
          key,
          (same, scope) -> {
            scope.add(resource, direction, -1);
            return scope.isEmpty() ? null : scope;
          });
    }
  }

  private Scope scopeOf(Object key) {
    return switch (key) {
      case PeerId peer -> new Scope(ScopeKind.PEER, "the peer " + peer);
      case ProtocolPeer(String protocol, PeerId peer) ->
          new Scope(ScopeKind.PROTOCOL_PEER, "the protocol " + protocol + " with " + peer);
      default -> new Scope(ScopeKind.PROTOCOL, "the protocol " + key);
    };
  }

  /**
   * The usage of one limit.
   *
   * @param thing the name of the resource, such as {@code connections}
   * @param held the amount in use
   * @param most the limit
   */
  public record Use(String thing, long held, long most) {}

  /** Returns the usage of the system scope. */
  public synchronized List<Use> systemUsage() {
    return Arrays.stream(Resource.values())
        .map(
            resource ->
                new Use(
                    resource.text,
                    systemScope.held(resource),
                    resource.of(config.of(ScopeKind.SYSTEM)).total()))
        .toList();
  }

  /**
   * Returns, for each limit, the usage of the fullest scope of that kind. The keys are the suffixes
   * of the settings keys, such as {@code peer.connections}.
   */
  public synchronized Map<String, Use> highestUsage() {
    Map<String, Use> uses = new TreeMap<>();
    highestUsage(uses, systemScope);
    highestUsage(uses, transientScope);
    scopes.values().forEach(scope -> highestUsage(uses, scope));
    uses.put("prefix.connections", prefixes.highestUsage());
    return uses;
  }

  private void highestUsage(Map<String, Use> uses, Scope scope) {
    for (Resource resource : Resource.values()) {
      int limit = resource.of(config.of(scope.kind)).total();
      if (limit < Integer.MAX_VALUE) {
        Use use = new Use(resource.text, scope.held(resource), limit);
        uses.merge(
            scope.kind.key() + "." + resource.key(), use, (a, b) -> a.held() < b.held() ? b : a);
      }
    }
  }

  /** Returns the system scope's counts: connections in and out, then substreams in and out. */
  synchronized int[] systemScope() {
    return systemScope.held.clone();
  }

  /** Returns the transient scope's counts, in the order of {@link #systemScope}. */
  synchronized int[] transientScope() {
    return transientScope.held.clone();
  }

  /** Returns the counts of a peer's or protocol's scope, in the order of {@link #systemScope}. */
  synchronized int[] countsOf(Object peerOrProtocol) {
    Scope scope = scopes.get(peerOrProtocol);
    return scope == null ? new int[4] : scope.held.clone();
  }

  /** Returns the number of tracked scopes and prefixes, which is 0 when nothing is reserved. */
  synchronized int trackedScopes() {
    return scopes.size() + halfOpenByPrefix.size() + prefixes.trackedPrefixes();
  }

  /** Returns the number of prefixes that have a rate limiter. */
  synchronized int trackedRates() {
    return prefixes.rateLimiters();
  }
}
