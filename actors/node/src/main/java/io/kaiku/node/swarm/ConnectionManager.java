package io.kaiku.node.swarm;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.limits.PrunerConfig;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Every open connection of a local peer, what its remote peers speak and what they are worth:
 * facts. It lives outside of every actor, so that none of them can lose a connection by being
 * killed. Thread-safe.
 *
 * <p>Several connections to one peer are normal: both sides may have dialed at the same time, or a
 * relayed one may stay until a direct one has taken over.
 */
public final class ConnectionManager {
  /** Protocols kept per peer, as many as identify takes. */
  private static final int MAX_PROTOCOLS = 1_024;

  private static final int MAX_RECORD_BYTES = 1_024;

  /** What a peer is worth to who protects it. */
  private static final long PROTECTED = Long.MAX_VALUE;

  private record Way(Connection connection, int merit, long openedAtMs) {}

  /** A direct one, else one that no relay limits; then that of most merit, then the oldest. */
  private static final Comparator<Way> PREFERENCE =
      Comparator.<Way, Boolean>comparing(way -> way.connection().limited())
          .thenComparing(way -> way.connection().relayed())
          .thenComparing(Way::merit, Comparator.reverseOrder())
          .thenComparing((one, other) -> Long.signum(one.openedAtMs() - other.openedAtMs()))
          .thenComparingLong(way -> way.connection().id());

  /** A connected peer. */
  private static final class Remote {
    final long epoch;

    /** The preferred one first. */
    final List<Way> ways = new ArrayList<>(1);

    Set<String> identified = Set.of();
    final Set<String> seen = new LinkedHashSet<>();
    boolean told;
    Bytes record = Bytes.EMPTY;

    Remote(long epoch) {
      this.epoch = epoch;
    }
  }

  private final PrunerConfig pruning;
  private final DialPolicy policy;

  /** The longest connected first. */
  private final Map<PeerId, Remote> remotes = new LinkedHashMap<>();

  /** What peers are worth, connected or not, to each owner that has a say. */
  private final Map<PeerId, Map<String, Long>> worth = new HashMap<>();

  private final List<Feed> feeds = new CopyOnWriteArrayList<>();
  private long lastEpoch;
  private long protections;
  private int open;
  private long prunedAtMs;
  private boolean pruned;

  /** Creates a table without connections. */
  public ConnectionManager(PrunerConfig pruning, DialPolicy policy) {
    this.policy = policy;
    this.pruning = pruning;
  }

  /** Adds an open connection. */
  public void add(Connection connection, long nowMs) {
    PeerId peer = connection.remotePeer();
    Way way = new Way(connection, policy.merit(connection.remoteAddress()), nowMs);
    synchronized (this) {
      Remote remote = remotes.computeIfAbsent(peer, first -> new Remote(++lastEpoch));
      remote.ways.add(way);
      remote.ways.sort(PREFERENCE);
      open++;
      changed(peer);
    }
    wake();
  }

  /** Removes a connection that has ended so; whether it was there. */
  public boolean remove(Connection connection, End how) {
    PeerId peer = connection.remotePeer();
    synchronized (this) {
      Remote remote = remotes.get(peer);
      if (remote == null
          || !remote.ways.removeIf(way -> way.connection().id() == connection.id())) {
        return false;
      }
      open--;
      if (remote.ways.isEmpty()) {
        remotes.remove(peer);
        feeds.forEach(feed -> feed.left(peer, how));
      } else {
        changed(peer);
      }
    }
    wake();
    return true;
  }

  /**
   * Closes a connection, which counts as gone from this moment: closing may take a while, and
   * nobody should begin anything on it meanwhile.
   */
  public void close(Connection connection, Reason reason) {
    remove(connection, new End(End.By.US, reason.code(), reason.detail()));
    connection.close(reason.code(), reason.detail());
  }

  /**
   * Replaces what a connected peer has told that it speaks. When it tells something new, what it
   * has shown before is of yesterday.
   */
  public void identified(PeerId peer, List<String> protocols) {
    synchronized (this) {
      Remote remote = remotes.get(peer);
      if (remote == null) {
        return;
      }
      remote.identified =
          new LinkedHashSet<>(protocols.subList(0, Math.min(MAX_PROTOCOLS, protocols.size())));
      if (remote.told) {
        remote.seen.clear();
      }
      remote.told = true;
      changed(peer);
    }
    wake();
  }

  /**
   * Adds a protocol that a connected peer has shown to speak; only ids of our own, so their number
   * is bounded.
   */
  public void seen(PeerId peer, String protocol) {
    synchronized (this) {
      Remote remote = remotes.get(peer);
      if (remote == null || remote.identified.contains(protocol) || !remote.seen.add(protocol)) {
        return;
      }
      changed(peer);
    }
    wake();
  }

  /** Keeps the verified record of a connected peer, unless it is too large to be passed on. */
  synchronized void record(PeerId peer, Bytes envelope) {
    Remote remote = remotes.get(peer);
    if (remote != null) {
      remote.record = envelope.size() <= MAX_RECORD_BYTES ? envelope.compact() : Bytes.EMPTY;
    }
  }

  synchronized Bytes record(PeerId peer) {
    Remote remote = remotes.get(peer);
    return remote != null ? remote.record : Bytes.EMPTY;
  }

  /** What is known of a connected peer. */
  public synchronized Optional<PeerState> peer(PeerId peer) {
    return remotes.containsKey(peer)
        ? Optional.of(state(peer, Optional.empty()))
        : Optional.empty();
  }

  /** All connected peers, the longest connected first. */
  public synchronized List<PeerState> peers() {
    return remotes.keySet().stream().map(peer -> state(peer, Optional.empty())).toList();
  }

  /** The peers to which only a relay leads. */
  synchronized List<PeerId> relayed() {
    return remotes.values().stream()
        .map(remote -> remote.ways.getFirst().connection())
        .filter(Connection::relayed)
        .map(Connection::remotePeer)
        .toList();
  }

  /** All open connections. */
  public synchronized List<Connection> connections() {
    return remotes.values().stream()
        .flatMap(remote -> remote.ways.stream())
        .map(Way::connection)
        .toList();
  }

  /** The preferred connection to a peer: a direct one if there is one. */
  public synchronized Optional<Connection> preferred(PeerId peer) {
    Remote remote = remotes.get(peer);
    return remote == null ? Optional.empty() : Optional.of(remote.ways.getFirst().connection());
  }

  /** Subscribes to changes; the first wake-up comes at once if anybody is connected. */
  public PeerFeed feed(Runnable wake) {
    Feed feed = new Feed(wake);
    synchronized (this) {
      feeds.add(feed);
      remotes.keySet().forEach(feed::changed);
    }
    feed.wake();
    return feed;
  }

  /** Says what a peer is worth to an owner when some must be closed; 0 takes the say back. */
  public synchronized void value(PeerId peer, String owner, long value) {
    Map<String, Long> says = worth.computeIfAbsent(peer, first -> new HashMap<>());
    if (value == 0) {
      says.remove(owner);
    } else {
      says.put(owner, value);
    }
    if (says.isEmpty()) {
      worth.remove(peer);
    }
  }

  /** Keeps the connections to a peer until the registration is closed. */
  public synchronized Registration protect(PeerId peer, String owner) {
    String say = owner + " protects it, " + ++protections;
    value(peer, say, PROTECTED);
    return () -> value(peer, say, 0);
  }

  /**
   * When there are more connections than the high watermark, closes some until the low one is
   * reached: never those of protected peers nor young ones; peers of less value first, then those
   * that dialed us, then the youngest.
   *
   * @return how many
   */
  public int prune(long nowMs) {
    List<Connection> surplus;
    Reason reason;
    synchronized (this) {
      boolean silent = pruned && nowMs - prunedAtMs < pruning.silence().toMillis();
      if (open <= pruning.high() || silent) {
        return 0;
      }
      pruned = true;
      prunedAtMs = nowMs;
      String detail =
          open + " connections are more than kaiku.swarm.connections.high of " + pruning.high();
      reason = new Reason(ErrorCode.GARBAGE_COLLECTED, detail);
      surplus =
          remotes.values().stream()
              .flatMap(remote -> remote.ways.stream())
              .filter(way -> nowMs - way.openedAtMs() >= pruning.grace().toMillis())
              .filter(way -> worthOf(way) != PROTECTED)
              .sorted(
                  Comparator.comparingLong(this::worthOf)
                      .thenComparing(way -> way.connection().direction())
                      .thenComparing(
                          (one, other) -> Long.signum(other.openedAtMs() - one.openedAtMs()))
                      .thenComparingLong(way -> way.connection().id()))
              .limit(open - pruning.low())
              .map(Way::connection)
              .toList();
    }
    surplus.forEach(connection -> close(connection, reason));
    return surplus.size();
  }

  private long worthOf(Way way) {
    Map<String, Long> says = worth.getOrDefault(way.connection().remotePeer(), Map.of());
    return says.containsValue(PROTECTED)
        ? PROTECTED
        : says.values().stream().mapToLong(value -> value).sum();
  }

  private PeerState state(PeerId peer, Optional<End> left) {
    Remote remote = remotes.get(peer);
    if (remote == null) {
      return new PeerState(peer, 0, List.of(), List.of(), false, left);
    }
    Set<String> protocols = new LinkedHashSet<>(remote.identified);
    protocols.addAll(remote.seen);
    List<Connection> connections = remote.ways.stream().map(Way::connection).toList();
    return new PeerState(
        peer, remote.epoch, connections, List.copyOf(protocols), remote.told, left);
  }

  private void changed(PeerId peer) {
    for (Feed feed : feeds) {
      feed.changed(peer);
    }
  }

  /** Without the lock, or who is woken would wait for it. */
  private void wake() {
    for (Feed feed : feeds) {
      feed.wake();
    }
  }

  /** What it holds is guarded by the table. */
  private final class Feed implements PeerFeed {
    private final Runnable wake;

    /** Who has changed, and how those went that did, even if they are back. */
    private final Map<PeerId, Optional<End>> changed = new LinkedHashMap<>();

    private final Set<PeerId> given = new LinkedHashSet<>();
    private final AtomicBoolean woken = new AtomicBoolean();
    private volatile boolean due;

    Feed(Runnable wake) {
      this.wake = wake;
    }

    /** Its last connection is gone; who was never told of need not be told of now. */
    void left(PeerId peer, End how) {
      if (given.contains(peer)) {
        changed.put(peer, Optional.of(how));
        due = true;
      } else {
        changed.remove(peer);
      }
    }

    void changed(PeerId peer) {
      changed.putIfAbsent(peer, Optional.empty());
      due = true;
    }

    void wake() {
      if (due && woken.compareAndSet(false, true)) {
        wake.run();
      }
    }

    @Override
    public List<PeerState> drain() {
      if (!due && !woken.get()) {
        return List.of();
      }
      synchronized (ConnectionManager.this) {
        List<PeerState> states = new ArrayList<>(changed.size());
        for (var change : changed.entrySet()) {
          PeerId peer = change.getKey();
          PeerState state = state(peer, change.getValue());
          if (state.connected()) {
            given.add(peer);
          } else {
            given.remove(peer);
          }
          states.add(state);
        }
        changed.clear();
        due = false;
        woken.set(false);
        return states;
      }
    }

    @Override
    public void close() {
      feeds.remove(this);
    }
  }
}
