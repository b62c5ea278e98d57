package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.record.SignedRecord;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The identify and identify/push protocols (libp2p specs, identify/README.md). Queries every peer
 * that connects, responds to its queries, and pushes local changes to the peers that support push.
 *
 * <p>An invalid signed record, key or address is ignored and the rest of the message is accepted,
 * because implementations disagree about the record format: rust-libp2p sends that of RFC 0003.
 */
public final class Identify
    implements Machine<Identify.Command, IdentifyRpc, Identify.Timer, IdentifyEvent> {
  /** The protocol ID of a query. */
  public static final String ID = "/ipfs/id/1.0.0";

  /** The protocol ID of a push. */
  public static final String PUSH = "/ipfs/id/push/1.0.0";

  /** A command from the local peer. */
  public sealed interface Command {
    /** Replaces the local peer's identify message. A change is pushed after 100 ms. */
    record SetSelf(IdentifyMessage self) implements Command {}

    /** Queries a connected peer again. */
    record Query(PeerId peer) implements Command {}
  }

  /** The timers of the state machine. */
  public enum Timer {
    /** Pushes the accumulated local changes to remote peers. */
    PUSH_DUE,
    /** Repeats the queries and pushes that have failed. */
    RETRY_DUE
  }

  /** How long local changes are batched before they are pushed. */
  private static final long PUSH_DELAY_MS = 100;

  /** The rate limit for the pushes of one peer, as in go-libp2p: a burst, then one per period. */
  private static final int PUSH_BURST = 10;

  private static final long PUSH_PERIOD_MS = 5_000;

  /**
   * How often a peer's failed queries and pushes are repeated in a row, and after what time. A peer
   * whose protocols stay unknown is not used for gossip, the DHT or relaying.
   */
  private static final int MAX_RETRIES = 3;

  private static final long RETRY_MS = 5_000;

  /** The {@code sentVersion} of a peer that may have received any version. */
  private static final int UNKNOWN = -1;

  /** The request number that means that no request is in flight. */
  private static final long NONE = 0;

  private final Map<PeerId, RemotePeer> peers = new LinkedHashMap<>();

  /** The destinations of the queries and pushes in flight, by request number. */
  private final Map<Long, PeerId> pending = new LinkedHashMap<>();

  private long lastExchange;
  private IdentifyMessage self;
  private int selfVersion;

  /**
   * The rate limit that keeps outbound pushes below the limit of remote peers. They drop excess
   * pushes, and would then miss the latest change.
   */
  private final TokenBucket outboundPushes = new TokenBucket(8, 1_000.0 / PUSH_PERIOD_MS, 0);

  /** The rate limit for the pushes of all remote peers together. */
  private final TokenBucket inboundPushes = new TokenBucket(2_000, 2_000, 0);

  private boolean pushPending;
  private boolean retryPending;
  private boolean initialized;

  /**
   * Creates the state machine.
   *
   * @param self the local peer's identify message, without an observed address
   */
  public Identify(IdentifyMessage self) {
    this.self = self;
  }

  @Override
  public void handle(
      In<Command, IdentifyRpc, Timer> in,
      long nowMs,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    switch (in) {
      case In.Do<Command, IdentifyRpc, Timer>(Command.SetSelf(var changed)) ->
          setSelf(changed, out);
      case In.Do<Command, IdentifyRpc, Timer>(Command.Query(var peer)) -> {
        RemotePeer remote = peers.get(peer);
        if (remote == null) {
          out.emit(new IdentifyEvent.Failed(peer, "there is no connection to the peer"));
        } else {
          query(peer, remote, out);
        }
      }
      case In.PeerUp<Command, IdentifyRpc, Timer>(var peer, var link) -> {
        RemotePeer remote = new RemotePeer(selfVersion);
        peers.put(peer, remote);
        query(peer, remote, out);
      }
      case In.PeerDown<Command, IdentifyRpc, Timer>(var peer) -> {
        RemotePeer removed = peers.remove(peer);
        if (removed != null) {
          pending.remove(removed.queryExchange);
          pending.remove(removed.pushExchange);
          if (removed.queryExchange != NONE) {
            out.emit(new IdentifyEvent.Failed(peer, "the peer disconnected before it responded"));
          }
        }
      }
      case In.Asked<Command, IdentifyRpc, Timer>(var from, long exchange, var request) ->
          onRequest(from, exchange, request, nowMs, out);
      case In.Answered<Command, IdentifyRpc, Timer>(long exchange, var response) ->
          onCompleted(exchange, response, "", out);
      case In.Failed<Command, IdentifyRpc, Timer>(long exchange, var reason) ->
          onCompleted(exchange, null, reason.detail(), out);
      case In.Fired<Command, IdentifyRpc, Timer>(var timer) -> {
        switch (timer) {
          case PUSH_DUE -> onPushTimer(nowMs, out);
          case RETRY_DUE -> onRetryTimer(out);
        }
      }
      default -> throw in.unexpected();
    }
  }

  /**
   * Records a local change and schedules a push. Peers that are connected at the first call may
   * have queried the previous incarnation of the actor, so their version is unknown.
   */
  private void setSelf(IdentifyMessage changed, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (!initialized) {
      initialized = true;
      peers.values().forEach(remote -> remote.sentVersion = UNKNOWN);
    }
    if (changed.equals(self)) {
      return;
    }
    self = changed;
    selfVersion++;
    if (!pushPending) {
      pushPending = true;
      out.after(PUSH_DELAY_MS, Timer.PUSH_DUE);
    }
  }

  /** Sends a query unless one is in flight: js-libp2p resets a second query on a connection. */
  private void query(
      PeerId peer, RemotePeer remote, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (remote.queryExchange == NONE) {
      remote.pushedSinceQuery = false;
      remote.queryExchange = ++lastExchange;
      pending.put(remote.queryExchange, peer);
      out.ask(peer, remote.queryExchange, new IdentifyRpc.Who(null));
    }
  }

  /** Handles the end of a query or push, then pushes any change that the peer has missed. */
  private void onCompleted(
      long exchange,
      @Nullable IdentifyRpc response,
      String failure,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    PeerId peer = pending.remove(exchange);
    RemotePeer remote = peer == null ? null : peers.get(peer);
    if (peer == null || remote == null) {
      return;
    }
    if (exchange == remote.pushExchange) {
      remote.pushExchange = NONE;
      remote.pushFailed = response == null;
    } else {
      remote.queryExchange = NONE;
      remote.queryFailed = response == null;
      if (remote.pushedSinceQuery && response != null) {
        query(peer, remote, out);
      } else if (response instanceof IdentifyRpc.Incoming incoming) {
        onMessage(peer, remote, incoming, out);
      } else {
        out.emit(new IdentifyEvent.Failed(peer, failure));
      }
    }
    if (!remote.queryFailed && !remote.pushFailed) {
      remote.retries = 0;
    } else if (remote.retries < MAX_RETRIES && !retryPending) {
      retryPending = true;
      out.after(RETRY_MS, Timer.RETRY_DUE);
    }
    if (!pushPending) {
      push(peer, remote, out);
    }
  }

  private void onRetryTimer(Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    retryPending = false;
    peers.forEach(
        (peer, remote) -> {
          boolean queries = remote.queryFailed && remote.queryExchange == NONE;
          boolean pushes = remote.pushFailed && remote.pushExchange == NONE;
          if ((queries || pushes) && remote.retries < MAX_RETRIES) {
            remote.retries++;
            if (queries) {
              query(peer, remote, out);
            }
            if (pushes) {
              remote.sentVersion = UNKNOWN;
              push(peer, remote, out);
            }
          }
        });
  }

  private void onPushTimer(long nowMs, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (!outboundPushes.take(nowMs)) {
      out.after(PUSH_PERIOD_MS, Timer.PUSH_DUE);
      return;
    }
    pushPending = false;
    peers.forEach((peer, remote) -> push(peer, remote, out));
  }

  /**
   * Pushes the local message unless the peer already has this version. If a push is in flight, the
   * next one is sent when it completes.
   */
  private void push(PeerId peer, RemotePeer remote, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (remote.sentVersion != selfVersion
        && remote.message.protocols().contains(PUSH)
        && remote.pushExchange == NONE) {
      remote.sentVersion = selfVersion;
      remote.pushExchange = ++lastExchange;
      pending.put(remote.pushExchange, peer);
      Bytes message = IdentifyWriter.write(self).bytes();
      out.ask(peer, remote.pushExchange, new IdentifyRpc.Outgoing(message));
    }
  }

  private void onRequest(
      PeerId from,
      long exchange,
      IdentifyRpc request,
      long nowMs,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    RemotePeer remote = peers.get(from);
    switch (request) {
      case IdentifyRpc.Who(var observed) -> {
        var encoded =
            IdentifyWriter.write(observed == null ? self : self.withObservedAddress(observed));
        if (remote != null) {
          remote.sentVersion = selfVersion;
        }
        out.reply(exchange, new IdentifyRpc.Outgoing(encoded.bytes()));
        if (encoded.omitted() > 0) {
          out.emit(new IdentifyEvent.Truncated(from, encoded.omitted()));
        }
      }
      case IdentifyRpc.Incoming incoming -> {
        if (remote != null && remote.pushes.take(nowMs) && inboundPushes.take(nowMs)) {
          remote.pushedSinceQuery = true;
          onMessage(from, remote, incoming, out);
        } else {
          out.emit(new IdentifyEvent.Ignored(from, IdentifyEvent.Cause.PUSH_RATE));
        }
        out.reply(exchange, new IdentifyRpc.PushAck());
      }
      case IdentifyRpc.Outgoing unexpected ->
          throw new IllegalStateException("not a request: " + unexpected);
      case IdentifyRpc.PushAck unexpected ->
          throw new IllegalStateException("not a request: " + unexpected);
    }
  }

  private void onMessage(
      PeerId from,
      RemotePeer remote,
      IdentifyRpc.Incoming incoming,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    IdentifyMessage message = incoming.message();
    var ignored = new LinkedHashSet<IdentifyEvent.Cause>();
    if (incoming.entriesDropped()) {
      ignored.add(IdentifyEvent.Cause.ENTRIES);
    }
    var accepted = message;
    if (message.publicKey() != null && !isKeyOf(from, message.publicKey())) {
      ignored.add(IdentifyEvent.Cause.WRONG_PUBLIC_KEY);
      accepted = message.withoutKey();
    }
    var record = newerRecord(from, message, remote, ignored);
    if (ignored.contains(IdentifyEvent.Cause.BAD_RECORD)) {
      accepted = accepted.withoutRecord();
    }
    var known = remote.message.merge(accepted);
    var addresses = addresses(from, known, ignored);
    remote.message = known.persistentFields();
    ignored.forEach(cause -> out.emit(new IdentifyEvent.Ignored(from, cause)));
    out.emit(new IdentifyEvent.Identified(from, known, addresses, record));
    if (message.observedAddress() != null) {
      var observed = message.observedAddress().withoutPeerId();
      out.emit(new IdentifyEvent.AddressObserved(from, incoming.connection(), observed));
    }
  }

  private static boolean isKeyOf(PeerId peer, Bytes encoded) {
    try {
      return peer.matches(PublicKey.decode(encoded));
    } catch (MalformedException e) {
      return false;
    }
  }

  /**
   * Returns the listen addresses without {@code /p2p}. Like go-libp2p, drops those that end in
   * another peer's ID.
   */
  private static List<Multiaddr> addresses(
      PeerId peer, IdentifyMessage message, Set<IdentifyEvent.Cause> ignored) {
    var addresses = new LinkedHashSet<Multiaddr>();
    for (var address : message.listenAddresses()) {
      var bare = address.withoutPeerId();
      if (!address.peerId().map(peer::equals).orElse(true)) {
        ignored.add(IdentifyEvent.Cause.OTHER_PEERS_ADDRESS);
      } else if (!bare.isEmpty()) {
        addresses.add(bare);
      }
    }
    return List.copyOf(addresses);
  }

  private static @Nullable SignedRecord newerRecord(
      PeerId from, IdentifyMessage message, RemotePeer remote, Set<IdentifyEvent.Cause> ignored) {
    if (message.signedPeerRecord() == null) {
      return null;
    }
    try {
      var record = SignedRecord.open(message.signedPeerRecord());
      if (!record.peer().equals(from)) {
        ignored.add(IdentifyEvent.Cause.BAD_RECORD);
        return null;
      }
      int newer =
          remote.recordSeq == null
              ? 1
              : Long.compareUnsigned(record.record().seq(), remote.recordSeq);
      if (newer < 0) {
        ignored.add(IdentifyEvent.Cause.OLD_RECORD);
      }
      if (newer <= 0) {
        return null;
      }
      remote.recordSeq = record.record().seq();
      return record;
    } catch (MalformedException e) {
      ignored.add(IdentifyEvent.Cause.BAD_RECORD);
      return null;
    }
  }

  /** The state of one connected peer. */
  private static final class RemotePeer {
    final TokenBucket pushes = new TokenBucket(PUSH_BURST, 1_000.0 / PUSH_PERIOD_MS, 0);
    IdentifyMessage message = IdentifyMessage.EMPTY;
    @Nullable Long recordSeq;

    /**
     * The version of the local message that the peer has. It starts as the current one, because a
     * peer queries when it connects.
     */
    int sentVersion;

    /** The request numbers of the query and the push in flight, or {@code NONE}. */
    long queryExchange;

    long pushExchange;

    /**
     * Whether a push arrived during the query. The response may then be older than the push, so the
     * query is repeated.
     */
    boolean pushedSinceQuery;

    /** Whether the last query and the last push have failed. */
    boolean queryFailed;

    boolean pushFailed;
    int retries;

    RemotePeer(int sentVersion) {
      this.sentVersion = sentVersion;
    }
  }
}
