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
 * The open connections of a local peer, with the protocols and tag values of their remote peers. It
 * prunes connections between a high and a low watermark, like the connection manager of go-libp2p.
 * It lives outside of the actors, so their failure loses no connection. Thread-safe.
 *
 * <p>Several connections to one peer are normal: both sides may have dialed at the same time, or a
 * relayed connection may stay open until a direct one has taken over.
 */
public final class ConnectionManager {

  /** The limit on announced protocols per peer, which matches that of identify. */
  private static final int MAX_PROTOCOLS = 1_024;

  private static final int MAX_RECORD_BYTES = 1_024;

  /** The tag value that exempts the connections to a peer from pruning. */
  private static final long PROTECTED = Long.MAX_VALUE;

  private record Entry(Connection connection, int merit, long openedAtMs) {}

  /**
   * The order of preference among the connections to a peer: unlimited before limited, direct
   * before relayed, then by the dial policy, then oldest first.
   */
  private static final Comparator<Entry> PREFERENCE =
      Comparator.<Entry, Boolean>comparing(entry -> entry.connection().limited())
          .thenComparing(entry -> entry.connection().relayed())
          .thenComparing(Entry::merit, Comparator.reverseOrder())
          .thenComparing((one, other) -> Long.signum(one.openedAtMs() - other.openedAtMs()))
          .thenComparingLong(entry -> entry.connection().id());

  private static final class RemotePeer {
    final long epoch;

    /** The connections to the peer, sorted by {@link #PREFERENCE}. */
    final List<Entry> entries = new ArrayList<>(1);

    final Set<String> negotiated = new LinkedHashSet<>();
    Set<String> announced = Set.of();

    /** The announced and the negotiated protocols, which every snapshot shares. */
    List<String> protocols = List.of();

    boolean identified;
    Bytes signedRecord = Bytes.EMPTY;

    RemotePeer(long epoch) {
      this.epoch = epoch;
    }

    void mergeProtocols() {
      Set<String> merged = new LinkedHashSet<>(announced);
      merged.addAll(negotiated);
      protocols = List.copyOf(merged);
    }
  }

  private final PrunerConfig pruning;
  private final DialPolicy policy;

  /** The connected peers, in the order in which they connected. */
  private final Map<PeerId, RemotePeer> remotes = new LinkedHashMap<>();

  /** The value of each tag of a peer, whether or not the peer is connected. */
  private final Map<PeerId, Map<String, Long>> tags = new HashMap<>();

  private final List<Feed> feeds = new CopyOnWriteArrayList<>();
  private long lastEpoch;
  private long lastProtectionId;
  private int count;
  private long lastPrunedMs;
  private boolean hasPruned;

  /** Creates a manager without connections. */
  public ConnectionManager(PrunerConfig pruning, DialPolicy policy) {
    this.policy = policy;
    this.pruning = pruning;
  }

  /** Adds an open connection. */
  public void add(Connection connection, long nowMs) {
    PeerId peer = connection.remotePeer();
    Entry entry = new Entry(connection, policy.merit(connection.remoteAddress()), nowMs);
    synchronized (this) {
      RemotePeer remote = remotes.computeIfAbsent(peer, key -> new RemotePeer(++lastEpoch));
      remote.entries.add(entry);
      remote.entries.sort(PREFERENCE);
      count++;
      markChanged(peer);
    }
    notifyFeeds();
  }

  /** Removes a connection that has ended, and returns whether it was present. */
  public boolean remove(Connection connection, End end) {
    PeerId peer = connection.remotePeer();
    synchronized (this) {
      RemotePeer remote = remotes.get(peer);
      if (remote == null
          || !remote.entries.removeIf(entry -> entry.connection().id() == connection.id())) {
        return false;
      }
      count--;
      if (remote.entries.isEmpty()) {
        remotes.remove(peer);
        feeds.forEach(feed -> feed.markDisconnected(peer, end));
      } else {
        markChanged(peer);
      }
    }
    notifyFeeds();
    return true;
  }

  /**
   * Closes a connection and removes it at once, so that no substream is opened on it while it is
   * closing.
   */
  public void close(Connection connection, Reason reason) {
    remove(connection, new End(End.By.US, reason.code(), reason.detail()));
    connection.close(reason.code(), reason.detail());
  }

  /**
   * Replaces the protocols that a connected peer has announced by identify. Each announcement after
   * the first also clears the protocols learned by negotiation, because it may withdraw them.
   */
  public void setAnnouncedProtocols(PeerId peer, List<String> protocols) {
    synchronized (this) {
      RemotePeer remote = remotes.get(peer);
      if (remote == null) {
        return;
      }
      remote.announced =
          new LinkedHashSet<>(protocols.subList(0, Math.min(MAX_PROTOCOLS, protocols.size())));
      if (remote.identified) {
        remote.negotiated.clear();
      }
      remote.identified = true;
      remote.mergeProtocols();
      markChanged(peer);
    }
    notifyFeeds();
  }

  synchronized boolean announces(PeerId peer, String protocol) {
    RemotePeer remote = remotes.get(peer);
    return remote != null && remote.announced.contains(protocol);
  }

  /**
   * Records a protocol that a connected peer has negotiated. Only protocols that the local peer
   * uses can be negotiated, so their number is bounded.
   */
  public void addNegotiatedProtocol(PeerId peer, String protocol) {
    synchronized (this) {
      RemotePeer remote = remotes.get(peer);
      if (remote == null
          || remote.announced.contains(protocol)
          || !remote.negotiated.add(protocol)) {
        return;
      }
      remote.mergeProtocols();
      markChanged(peer);
    }
    notifyFeeds();
  }

  /** Stores the verified record of a connected peer, unless it is too large to be forwarded. */
  synchronized void setSignedRecord(PeerId peer, Bytes envelope) {
    RemotePeer remote = remotes.get(peer);
    if (remote != null) {
      remote.signedRecord = envelope.size() <= MAX_RECORD_BYTES ? envelope.compact() : Bytes.EMPTY;
    }
  }

  synchronized Bytes signedRecord(PeerId peer) {
    RemotePeer remote = remotes.get(peer);
    return remote != null ? remote.signedRecord : Bytes.EMPTY;
  }

  /** Returns the state of a peer, or empty if it is not connected. */
  public synchronized Optional<PeerState> peer(PeerId peer) {
    return remotes.containsKey(peer)
        ? Optional.of(snapshot(peer, Optional.empty()))
        : Optional.empty();
  }

  /** Returns all connected peers, the longest connected first. */
  public synchronized List<PeerState> peers() {
    return remotes.keySet().stream().map(peer -> snapshot(peer, Optional.empty())).toList();
  }

  /** Returns the peers whose preferred connection is relayed. */
  synchronized List<PeerId> relayedPeers() {
    return remotes.values().stream()
        .map(remote -> remote.entries.getFirst().connection())
        .filter(Connection::relayed)
        .map(Connection::remotePeer)
        .toList();
  }

  synchronized List<Connection> connections(PeerId peer) {
    RemotePeer remote = remotes.get(peer);
    return remote == null ? List.of() : remote.entries.stream().map(Entry::connection).toList();
  }

  /** Returns all open connections. */
  public synchronized List<Connection> all() {
    return remotes.values().stream()
        .flatMap(remote -> remote.entries.stream())
        .map(Entry::connection)
        .toList();
  }

  /** Returns the preferred connection to a peer, which is a direct one if there is one. */
  public synchronized Optional<Connection> preferred(PeerId peer) {
    RemotePeer remote = remotes.get(peer);
    return remote == null ? Optional.empty() : Optional.of(remote.entries.getFirst().connection());
  }

  /** Subscribes to changes. The listener runs immediately if any peer is connected. */
  public PeerFeed feed(Runnable listener) {
    Feed feed = new Feed(listener);
    synchronized (this) {
      feeds.add(feed);
      remotes.keySet().forEach(feed::markChanged);
    }
    feed.notifyListener();
    return feed;
  }

  /** Sets the value of one tag of a peer, for pruning. A value of 0 removes the tag. */
  public synchronized void tag(PeerId peer, String tag, long value) {
    Map<String, Long> values = tags.computeIfAbsent(peer, key -> new HashMap<>());
    if (value == 0) {
      values.remove(tag);
    } else {
      values.put(tag, value);
    }
    if (values.isEmpty()) {
      tags.remove(peer);
    }
  }

  /** Exempts the connections to a peer from pruning, until the registration is closed. */
  public synchronized Registration protect(PeerId peer, String owner) {
    String tag = owner + " protection " + ++lastProtectionId;
    tag(peer, tag, PROTECTED);
    return () -> tag(peer, tag, 0);
  }

  /**
   * Closes connections down to the low watermark if their number exceeds the high one. Protected
   * peers and connections within their grace period are spared. The others are closed by ascending
   * tag value, then inbound before outbound, then youngest first.
   *
   * @return the number of closed connections
   */
  public int prune(long nowMs) {
    List<Connection> surplus;
    Reason reason;
    synchronized (this) {
      boolean tooSoon = hasPruned && nowMs - lastPrunedMs < pruning.silence().toMillis();
      if (count <= pruning.high() || tooSoon) {
        return 0;
      }
      hasPruned = true;
      lastPrunedMs = nowMs;
      String detail =
          count + " connections exceed kaiku.swarm.connections.high of " + pruning.high();
      reason = new Reason(ErrorCode.GARBAGE_COLLECTED, detail);
      surplus =
          remotes.values().stream()
              .flatMap(remote -> remote.entries.stream())
              .filter(entry -> nowMs - entry.openedAtMs() >= pruning.grace().toMillis())
              .filter(entry -> valueOf(entry) != PROTECTED)
              .sorted(
                  Comparator.comparingLong(this::valueOf)
                      .thenComparing(entry -> entry.connection().direction())
                      .thenComparing(
                          (one, other) -> Long.signum(other.openedAtMs() - one.openedAtMs()))
                      .thenComparingLong(entry -> entry.connection().id()))
              .limit(count - pruning.low())
              .map(Entry::connection)
              .toList();
    }
    surplus.forEach(connection -> close(connection, reason));
    return surplus.size();
  }

  private long valueOf(Entry entry) {
    Map<String, Long> values = tags.getOrDefault(entry.connection().remotePeer(), Map.of());
    return values.containsValue(PROTECTED)
        ? PROTECTED
        : values.values().stream().mapToLong(value -> value).sum();
  }

  private PeerState snapshot(PeerId peer, Optional<End> lastEnd) {
    RemotePeer remote = remotes.get(peer);
    if (remote == null) {
      return new PeerState(peer, 0, List.of(), List.of(), false, lastEnd);
    }
    List<Connection> connections = remote.entries.stream().map(Entry::connection).toList();
    return new PeerState(
        peer, remote.epoch, connections, remote.protocols, remote.identified, lastEnd);
  }

  private void markChanged(PeerId peer) {
    for (Feed feed : feeds) {
      feed.markChanged(peer);
    }
  }

  /**
   * Notifies the subscribers to peer changes. Call this method without holding the lock, because a
   * notified subscriber takes the lock immediately.
   */
  private void notifyFeeds() {
    for (Feed feed : feeds) {
      feed.notifyListener();
    }
  }

  /** One subscription to peer changes. Its collections are guarded by the lock of the manager. */
  private final class Feed implements PeerFeed {
    private final Runnable listener;

    /**
     * The peers that have changed since the subscriber last fetched changes. If a peer disconnected
     * in that time, the value describes how its last connection closed, even if it has reconnected
     * since.
     */
    private final Map<PeerId, Optional<End>> changed = new LinkedHashMap<>();

    /** The peers that the subscriber last saw as connected. */
    private final Set<PeerId> reported = new LinkedHashSet<>();

    private final AtomicBoolean notified = new AtomicBoolean();
    private volatile boolean dirty;

    Feed(Runnable listener) {
      this.listener = listener;
    }

    /**
     * Records how a peer's last connection closed. If the subscriber never saw the peer as
     * connected, discards the peer's pending change instead.
     */
    void markDisconnected(PeerId peer, End end) {
      if (reported.contains(peer)) {
        changed.put(peer, Optional.of(end));
        dirty = true;
      } else {
        changed.remove(peer);
      }
    }

    void markChanged(PeerId peer) {
      changed.putIfAbsent(peer, Optional.empty());
      dirty = true;
    }

    void notifyListener() {
      if (dirty && notified.compareAndSet(false, true)) {
        listener.run();
      }
    }

    @Override
    public List<PeerState> drain() {
      if (!dirty && !notified.get()) {
        return List.of();
      }
      synchronized (ConnectionManager.this) {
        List<PeerState> states = new ArrayList<>(changed.size());
        for (var change : changed.entrySet()) {
          PeerId peer = change.getKey();
          PeerState state = snapshot(peer, change.getValue());
          if (state.connected()) {
            reported.add(peer);
          } else {
            reported.remove(peer);
          }
          states.add(state);
        }
        changed.clear();
        dirty = false;
        notified.set(false);
        return states;
      }
    }

    @Override
    public void close() {
      feeds.remove(this);
    }
  }
}
