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
 * Grants connections and substreams within the limits of every scope that they belong to, as the
 * resource manager of go-libp2p does: all of them or none. Thread-safe; every call takes constant
 * time.
 */
public final class Limits {
  private enum Thing {
    CONNECTIONS("connections"),
    STREAMS("substreams");

    final String text;

    Thing(String text) {
      this.text = text;
    }

    /** The part of the configuration key that stands for it. */
    String key() {
      return this == CONNECTIONS ? "connections" : "streams";
    }

    ScopeLimit.Counts of(ScopeLimit limit) {
      return this == CONNECTIONS ? limit.connections() : limit.streams();
    }
  }

  /** One account: what it may hold and what it holds. */
  private final class Scope {
    final ScopeKind kind;
    final String name;

    /** Connections in and out, substreams in and out. */
    final int[] held = new int[4];

    Scope(ScopeKind kind, String name) {
      this.kind = kind;
      this.name = name;
    }

    void check(Thing thing, Direction direction) throws RefusedException {
      ScopeLimit.Counts most = thing.of(config.of(kind));
      boolean inbound = direction == Direction.INBOUND;
      int one = held[index(thing, direction)];
      int both = held(thing);
      int mostOfOne = inbound ? most.inbound() : most.outbound();
      if (one >= mostOfOne) {
        String way = inbound ? "inbound" : "outbound";
        refuse(thing, way, mostOfOne + " " + way + " ");
      } else if (both >= most.total()) {
        refuse(thing, "total", most.total() + " ");
      }
    }

    private void refuse(Thing thing, String which, String max) throws RefusedException {
      String key = LimitsConfig.KEY + kind.key() + "." + thing.key() + "." + which;
      throw RefusedException.atLimit(
          name, max + thing.text, key, ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }

    /** In both directions. */
    int held(Thing thing) {
      return held[index(thing, Direction.INBOUND)] + held[index(thing, Direction.OUTBOUND)];
    }

    void add(Thing thing, Direction direction, int change) {
      held[index(thing, direction)] += change;
    }

    boolean isEmpty() {
      return (held[0] | held[1] | held[2] | held[3]) == 0;
    }

    private int index(Thing thing, Direction direction) {
      return (thing == Thing.CONNECTIONS ? 0 : 2) + (direction == Direction.INBOUND ? 0 : 1);
    }
  }

  private record ProtocolPeer(String protocol, PeerId peer) {}

  private LimitsConfig config;
  private final Scope system;
  private final Scope halfOpen;
  private final PrefixLimits prefixes;

  /** Of peers, protocols, and protocols with a peer: those that hold something. */
  private final Map<Object, Scope> scopes = new HashMap<>();

  /** Inbound connections in their handshake, by the place that they come from. */
  private final Map<Optional<IpPrefix>, Set<ConnectionScope>> shakingHands = new LinkedHashMap<>();

  /** Limits of which nothing is used. */
  public Limits(LimitsConfig config) {
    this.config = config;
    this.system = new Scope(ScopeKind.SYSTEM, "this peer");
    this.halfOpen = new Scope(ScopeKind.TRANSIENT, "what is in its handshake");
    this.prefixes = new PrefixLimits(config.prefixes());
  }

  /**
   * Has other limits hold from now on; what is held beyond them stays. Which networks are free does
   * not change.
   */
  public synchronized void reconfigure(LimitsConfig changed) {
    config = changed;
    prefixes.change(changed.prefixes());
  }

  /**
   * Asks for an inbound connection, before its handshake costs anything. It is half-open and takes
   * nothing but one of the places for such until {@link ConnectionScope#setPeer}; but where nothing
   * would be left for it then, it is refused now.
   *
   * <p>When there are too many, the oldest of the place that has most gives way: an honest
   * handshake takes milliseconds, so what is oldest there is most likely nobody's.
   *
   * @param remote empty where there is no IP address, as in memory
   * @param giveWay called at most once, if it must end because another half-open connection needs
   *     the place more; nothing is held for it then
   */
  public ConnectionScope openInbound(Optional<InetAddress> remote, Runnable giveWay, long nowMs)
      throws RefusedException {
    ConnectionScope place = new ConnectionScope(Direction.INBOUND, remote, giveWay);
    ConnectionScope loser = null;
    synchronized (this) {
      system.check(Thing.CONNECTIONS, Direction.INBOUND);
      if (remote.isPresent()) {
        prefixes.check(remote.get(), nowMs);
      }
      try {
        halfOpen.check(Thing.CONNECTIONS, Direction.INBOUND);
      } catch (RefusedException full) {
        loser = oldestOfMost();
        if (loser == null) {
          throw full;
        }
        loser.close();
      }
      place.begin();
      shakingHands.computeIfAbsent(place.from(), first -> new LinkedHashSet<>()).add(place);
    }
    if (loser != null) {
      loser.giveWay.run();
    }
    return place;
  }

  /** Asks for an outbound connection, whose peer is to be attached. */
  public synchronized ConnectionScope openOutbound() throws RefusedException {
    ConnectionScope place = new ConnectionScope(Direction.OUTBOUND, Optional.empty(), () -> {});
    halfOpen.check(Thing.CONNECTIONS, Direction.OUTBOUND);
    place.begin();
    return place;
  }

  private @Nullable ConnectionScope oldestOfMost() {
    return shakingHands.values().stream()
        .reduce((most, next) -> next.size() > most.size() ? next : most)
        .map(most -> most.iterator().next())
        .orElse(null);
  }

  /** What one connection holds, with its substreams. After {@link #close} calls do nothing. */
  public final class ConnectionScope {
    private final Direction direction;
    private final Optional<InetAddress> remote;
    private final Runnable giveWay;
    private final Scope own = new Scope(ScopeKind.CONNECTION, "the connection");
    private final Set<Runnable> streams = new LinkedHashSet<>(0);
    private @Nullable PeerId peer;
    private boolean closed;

    ConnectionScope(Direction direction, Optional<InetAddress> remote, Runnable giveWay) {
      this.direction = direction;
      this.remote = remote;
      this.giveWay = giveWay;
    }

    private void begin() {
      halfOpen.add(Thing.CONNECTIONS, direction, 1);
      own.add(Thing.CONNECTIONS, direction, 1);
    }

    private Optional<IpPrefix> from() {
      return remote.map(PrefixLimits::placeOf);
    }

    /**
     * Says who is at the other end, once that is proved: the connection is no longer half-open and
     * counts for the peer, for its address and for the system. If that is refused, nothing changes;
     * the connection should be closed.
     */
    public void setPeer(PeerId proved, long nowMs) throws RefusedException {
      synchronized (Limits.this) {
        if (closed) {
          return;
        }
        if (peer != null) {
          throw new IllegalStateException("the connection belongs to " + peer + " already");
        }
        if (remote.isPresent()) {
          prefixes.check(remote.get(), nowMs);
        }
        take(List.of(proved), List.of(system), Thing.CONNECTIONS, direction);
        remote.ifPresent(ip -> prefixes.opened(ip, nowMs));
        noLongerHalfOpen();
        peer = proved;
      }
    }

    /**
     * Asks for a substream, only when the peer is known.
     *
     * @return gives it back, once
     */
    public Runnable openStream(Direction streamDirection, String protocol) throws RefusedException {
      synchronized (Limits.this) {
        if (closed) {
          return () -> {};
        }
        PeerId with = peer;
        if (with == null) {
          throw new IllegalStateException("the connection is half-open");
        }
        List<Object> counted = List.of(with, protocol, new ProtocolPeer(protocol, with));
        take(counted, List.of(system, own), Thing.STREAMS, streamDirection);
        Runnable leave =
            new Runnable() {
              @Override
              public void run() {
                synchronized (Limits.this) {
                  if (streams.remove(this)) {
                    giveBack(counted, List.of(system, own), Thing.STREAMS, streamDirection);
                  }
                }
              }
            };
        streams.add(leave);
        return leave;
      }
    }

    /** Releases everything, substreams included. Idempotent. */
    public void close() {
      synchronized (Limits.this) {
        if (closed) {
          return;
        }
        closed = true;
        List.copyOf(streams).forEach(Runnable::run);
        if (peer == null) {
          noLongerHalfOpen();
        } else {
          giveBack(List.of(peer), List.of(system), Thing.CONNECTIONS, direction);
          remote.ifPresent(prefixes::closed);
        }
      }
    }

    private void noLongerHalfOpen() {
      halfOpen.add(Thing.CONNECTIONS, direction, -1);
      shakingHands.computeIfPresent(
          from(),
          (place, all) -> {
            all.remove(this);
            return all.isEmpty() ? null : all;
          });
    }
  }

  /** Adds one to every scope or, if one of them refuses, to none. */
  private void take(List<Object> counted, List<Scope> always, Thing thing, Direction direction)
      throws RefusedException {
    List<Scope> all = new ArrayList<>(always);
    for (Object key : counted) {
      Scope known = scopes.get(key);
      all.add(known == null ? scopeOf(key) : known);
    }
    for (Scope scope : all) {
      scope.check(thing, direction);
    }
    all.forEach(scope -> scope.add(thing, direction, 1));
    for (int i = 0; i < counted.size(); i++) {
      scopes.put(counted.get(i), all.get(always.size() + i));
    }
  }

  private void giveBack(
      List<Object> counted, List<Scope> always, Thing thing, Direction direction) {
    always.forEach(scope -> scope.add(thing, direction, -1));
    for (Object key : counted) {
      scopes.computeIfPresent(
          key,
          (same, scope) -> {
            scope.add(thing, direction, -1);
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
   * How much of a limit is used.
   *
   * @param thing what is counted, such as {@code connections}
   */
  public record Use(String thing, long held, long most) {}

  /** What the whole local peer holds, and may hold. */
  public synchronized List<Use> systemUsage() {
    return Arrays.stream(Thing.values())
        .map(
            thing ->
                new Use(
                    thing.text, system.held(thing), thing.of(config.of(ScopeKind.SYSTEM)).total()))
        .toList();
  }

  /**
   * How much is used of each limit, by the end of its configuration key, such as {@code
   * peer.connections}: that of the scope of its kind that holds most.
   */
  public synchronized Map<String, Use> highestUsage() {
    Map<String, Use> uses = new TreeMap<>();
    highestUsage(uses, system);
    highestUsage(uses, halfOpen);
    scopes.values().forEach(scope -> highestUsage(uses, scope));
    uses.put("prefix.connections", prefixes.fullest());
    return uses;
  }

  private void highestUsage(Map<String, Use> uses, Scope scope) {
    for (Thing thing : Thing.values()) {
      int most = thing.of(config.of(scope.kind)).total();
      if (most < Integer.MAX_VALUE) {
        Use use = new Use(thing.text, scope.held(thing), most);
        uses.merge(
            scope.kind.key() + "." + thing.key(),
            use,
            (one, other) -> one.held() < other.held() ? other : one);
      }
    }
  }

  /** What the whole local peer holds: connections in and out, substreams in and out. */
  synchronized int[] system() {
    return system.held.clone();
  }

  /** The same of connections in their handshake. */
  synchronized int[] halfOpen() {
    return halfOpen.held.clone();
  }

  /** The same of a peer, or of a protocol. */
  synchronized int[] heldBy(Object peerOrProtocol) {
    Scope scope = scopes.get(peerOrProtocol);
    return scope == null ? new int[4] : scope.held.clone();
  }

  /** How many scopes and prefixes are remembered: 0 but for rates when nothing is held. */
  synchronized int trackedScopes() {
    return scopes.size() + shakingHands.size() + prefixes.openPlaces();
  }

  /** For how many places a rate is remembered. */
  synchronized int trackedRates() {
    return prefixes.rates();
  }
}
