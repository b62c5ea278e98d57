package io.kaiku.node.protocol;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The remote peers that one state machine sees as up. It turns the changes of their connections and
 * protocols into {@link In.PeerUp} and {@link In.PeerDown}, and delays PeerDown while a peer is
 * redialed or its last messages arrive. It is confined to its {@link MachineActor}.
 */
final class ActivePeers<C, M, T> {
  /** Runs tasks in the actor. */
  interface Timers {
    /** Runs a task after a delay. With a delay of 0, any thread may call it. */
    void schedule(long delayMs, Runnable task);
  }

  /** How long PeerDown is delayed for the remaining messages of a disconnected peer. */
  private static final long DRAIN_TIMEOUT_MS = 5_000;

  /**
   * How long PeerDown is delayed for a disconnected peer if the carrier {@linkplain Carrier#resumes
   * can continue on a new connection}.
   */
  private static final long RESUME_TIMEOUT_MS = 15_000;

  private static final long REDIAL_INTERVAL_MS = 1_000;

  /** A remote peer for which the state machine has received PeerUp. */
  private static final class ActivePeer {
    final PeerLink link;
    long epoch;
    long newestConnectionId;

    /**
     * Whether the carrier has reported the peer as broken, so that the state machine sees it as
     * down.
     */
    boolean broken;

    /** Whether the peer has lost its last connection and is being redialed. */
    boolean suspended;

    ActivePeer(long epoch, PeerLink link, long newestConnectionId) {
      this.epoch = epoch;
      this.link = link;
      this.newestConnectionId = newestConnectionId;
    }
  }

  private final ProtocolContext context;
  private final MachineShell<?, C, M, T, ?> shell;
  private final Carrier<M> carrier;
  private final Consumer<In<C, M, T>> machine;
  private final Timers timers;
  private final Map<PeerId, ActivePeer> peers = new HashMap<>();

  /**
   * The entries of {@link #peers} that have disconnected, but whose last messages are still
   * arriving.
   */
  private final Map<PeerId, ActivePeer> draining = new HashMap<>();

  private PeerFeed feed = PeerFeed.NONE;

  ActivePeers(
      ProtocolContext context,
      MachineShell<?, C, M, T, ?> shell,
      Carrier<M> carrier,
      Consumer<In<C, M, T>> machine,
      Timers timers) {
    this.context = context;
    this.shell = shell;
    this.carrier = carrier;
    this.machine = machine;
    this.timers = timers;
  }

  /** Starts to follow the swarm's peers, if the state machine has a use for any. */
  void start() {
    if (!shell.protocols().isEmpty() || shell.isForAll()) {
      feed = context.swarm().feed(() -> timers.schedule(0, this::drainChanges));
    }
  }

  void stop() {
    feed.close();
  }

  /**
   * Returns whether the sender of a message is known, and otherwise counts the message as dropped.
   * A message can overtake the notification that its sender has connected, so pending changes are
   * applied first.
   */
  boolean acceptsSender(PeerId from) {
    if (!peers.containsKey(from)) {
      drainChanges();
    }
    boolean known = peers.containsKey(from);
    if (!known) {
      context.tools().counters().count("message.of_departed_peer");
    }
    return known;
  }

  /** Reports a connected peer as down, because sending to it has failed. */
  void markBroken(PeerId peer) {
    ActivePeer active = peers.get(peer);
    if (active != null && !active.broken) {
      active.broken = true;
      machine.accept(new In.PeerDown<>(peer));
    }
  }

  /** Reports a peer as up again if it was broken, and returns whether it was. */
  boolean clearBroken(PeerId peer) {
    ActivePeer active = peers.get(peer);
    if (active == null || !active.broken) {
      return false;
    }
    active.broken = false;
    machine.accept(new In.PeerUp<>(peer, active.link));
    return true;
  }

  /** Applies the pending changes of all peers. */
  void drainChanges() {
    List<PeerState> changes = feed.drain();
    // These can overtake a change of the local addresses that waits in the mailbox. A new peer
    // would then be sent a record with the old ones, and would spread it.
    if (!changes.isEmpty() && shell instanceof StateMachineAdapter<?, ?, ?, ?> adapter) {
      adapter.applySelfChanges();
    }
    for (PeerState state : changes) {
      PeerId peer = state.peer();
      ActivePeer active = peers.get(peer);
      if (active != null && updateSuspension(state, active)) {
        continue;
      }
      Optional<String> protocol = state.connected() ? selectProtocol(state) : Optional.empty();
      if (active != null && (protocol.isEmpty() || active.epoch != state.epoch())) {
        startDraining(peer, active);
      }
      protocol.ifPresent(selected -> onPeerAvailable(state, selected));
    }
  }

  /**
   * Suspends a peer whose connection was lost, that is, redials it and delays its PeerDown, if the
   * carrier can continue on a new connection. A reconnected peer stays suspended until its
   * protocols are known again.
   *
   * @return whether the peer is suspended now
   */
  private boolean updateSuspension(PeerState state, ActivePeer active) {
    PeerId peer = state.peer();
    if (state.left().isPresent()) {
      boolean wasSuspended = active.suspended;
      End end = state.left().get();
      // A remote peer that closes a connection with the error code SUPPLANTED has another
      // connection to this peer, or expects to have one soon.
      boolean temporary = end.by() == End.By.NETWORK || end.code().equals(ErrorCode.SUPPLANTED);
      active.suspended = temporary && carrier.resumes(peer);
      if (active.suspended && !wasSuspended) {
        redial(peer, active, active.epoch, RESUME_TIMEOUT_MS);
      }
    }
    if (active.suspended && state.connected() && selectProtocol(state).isPresent()) {
      active.suspended = false;
      active.epoch = state.epoch();
    }
    return active.suspended;
  }

  private void redial(PeerId peer, ActivePeer active, long epoch, long remainingMs) {
    if (!active.suspended || active.epoch != epoch) {
      return;
    }
    if (remainingMs > 0) {
      // The side that dialed the lost connection redials first. If both sides redialed at once, a
      // relayed connection would be replaced by two circuits on the relay.
      if (active.link.direction() == Direction.OUTBOUND
          || remainingMs <= RESUME_TIMEOUT_MS - 2 * REDIAL_INTERVAL_MS) {
        var unused = context.swarm().dial(peer);
      }
      timers.schedule(
          REDIAL_INTERVAL_MS, () -> redial(peer, active, epoch, remainingMs - REDIAL_INTERVAL_MS));
    } else {
      active.suspended = false;
      startDraining(peer, active);
    }
  }

  private void onPeerAvailable(PeerState state, String protocol) {
    PeerId peer = state.peer();
    if (draining.containsKey(peer)) {
      removePeer(peer);
    }
    long newestId = state.connections().stream().mapToLong(Connection::id).max().orElse(0);
    ActivePeer active = peers.get(peer);
    Connection preferred = state.connections().getFirst();
    if (active != null && active.link.slow() && !preferred.slow()) {
      startDraining(peer, active);
      removePeer(peer);
      active = null;
    }
    if (active == null) {
      PeerLink link =
          new PeerLink(
              preferred.direction(),
              protocol,
              preferred.limited(),
              preferred.remoteAddress(),
              preferred.slow());
      peers.put(peer, new ActivePeer(state.epoch(), link, newestId));
      carrier.peerUp(peer, link);
      machine.accept(new In.PeerUp<>(peer, link));
    } else if (newestId > active.newestConnectionId) {
      active.newestConnectionId = newestId;
      carrier.connectedAgain(peer);
      shell.connectedAgain(peer);
    }
  }

  /**
   * Returns the protocol id to use with a connected peer, or empty if the state machine ignores it.
   */
  private Optional<String> selectProtocol(PeerState state) {
    if (shell.isForDirect() && state.connections().getFirst().relayed()) {
      return Optional.empty();
    }
    List<String> ours = shell.protocols();
    return state
        .bestOf(ours)
        .or(() -> shell.isForAll() ? ours.stream().findFirst() : Optional.empty());
  }

  /**
   * Removes a peer once the state machine has received its remaining messages, or after a timeout.
   */
  private void startDraining(PeerId peer, ActivePeer active) {
    if (draining.putIfAbsent(peer, active) == null) {
      carrier.peerDown(peer);
      Runnable remove =
          () -> {
            if (draining.get(peer) == active) {
              removePeer(peer);
            }
          };
      carrier.drained(peer, remove);
      if (draining.containsKey(peer)) {
        timers.schedule(DRAIN_TIMEOUT_MS, remove);
      }
    }
  }

  private void removePeer(PeerId peer) {
    draining.remove(peer);
    ActivePeer removed = peers.remove(peer);
    if (removed != null && !removed.broken) {
      machine.accept(new In.PeerDown<>(peer));
    }
  }
}
