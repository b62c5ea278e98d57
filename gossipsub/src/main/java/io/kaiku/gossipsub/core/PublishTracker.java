package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that takes each local publish from its request to exactly one result. {@link
 * Publisher} drives it. It outlives the router, and the caller bounds the number of publishes.
 *
 * <pre>
 * add ─► queued ─ dequeue ─► with the publisher ─ onSent ─► in flight ─► result
 *          ▲                                                    │
 *          └───── all peers disconnected, or the router crashed ┘
 * </pre>
 *
 * <p>A publish is complete when every awaited peer and data centre has responded, or at its
 * deadline. It fails if every peer has dropped the message; if the last cause was a disconnect, it
 * is queued again instead.
 */
public final class PublishTracker {
  /** How much longer a publish waits at its deadline if no peer has the message yet. */
  static final long GRACE_MS = 1_000;

  private static final Comparator<Publication> PUBLISH_ORDER =
      Comparator.comparingLong(publication -> publication.token);

  private final Map<Long, Publication> byToken = new LinkedHashMap<>();

  /**
   * The queued publishes by topic, in round-robin order. Each queue is sorted by token, so a resend
   * regains its original position.
   */
  private final Map<String, Queue<Publication>> queues = new LinkedHashMap<>();

  /** The publishes in flight by message id. Messages of different topics may share an id. */
  private final Map<Bytes, List<Publication>> inFlight = new HashMap<>();

  private final TreeSet<Publication> deadlines =
      new TreeSet<>(
          Comparator.<Publication>comparingLong(publication -> publication.deadlineMs)
              .thenComparing(PUBLISH_ORDER));
  private final List<GossipsubEvent> results = new ArrayList<>();
  private boolean finishing;

  /** The progress of one publish. */
  static final class Publication {
    final long token;
    final GossipMessage message;

    /** Whether a router has delivered the message to local subscribers. */
    boolean deliveredLocally;

    /** The message id, once the current router has sent the message. */
    @Nullable Bytes id;

    /**
     * The peers for which no send outcome is known yet. The next field holds those of them that the
     * result waits for.
     */
    private final Set<PeerId> outstanding = new LinkedHashSet<>();

    private final Set<PeerId> awaited = new HashSet<>();
    private final List<PeerId> acknowledged = new ArrayList<>(4);
    private final List<PeerId> written = new ArrayList<>(0);
    private final List<String> reachedDataCentres = new ArrayList<>(0);
    private Set<String> awaitedDataCentres = Collections.emptySet();
    private @Nullable SendOutcome lastLoss;
    private long deadlineMs;
    private boolean graceUsed;

    private Publication(long token, GossipMessage message) {
      this.token = token;
      this.message = message;
    }

    private boolean isWritten() {
      return !acknowledged.isEmpty() || !written.isEmpty();
    }

    /** Returns the cause of the last drop if every peer has dropped the message, or else null. */
    private @Nullable SendOutcome totalLoss() {
      return outstanding.isEmpty() && !isWritten() && reachedDataCentres.isEmpty()
          ? lastLoss
          : null;
    }

    private boolean hasAllResponses() {
      return awaited.isEmpty() && reachedDataCentres.containsAll(awaitedDataCentres);
    }
  }

  PublishTracker() {}

  /** Queues a message, unless a publish with the same token (request id) has no result yet. */
  void add(long token, GossipMessage message) {
    var publication = new Publication(token, message);
    if (byToken.putIfAbsent(token, publication) == null) {
      enqueue(publication);
    }
  }

  /** Returns the next publication of the first topic that has room, or null if there is none. */
  @Nullable Publication peek(Predicate<String> hasRoom) {
    for (var queue : queues.entrySet()) {
      if (hasRoom.test(queue.getKey())) {
        return queue.getValue().element();
      }
    }
    return null;
  }

  /** Removes the publication that {@link #peek} returned, and gives the other topics their turn. */
  void dequeue(Publication next) {
    String topic = next.message.topic();
    Queue<Publication> queue = Objects.requireNonNull(queues.remove(topic));
    queue.remove();
    if (!queue.isEmpty()) {
      queues.put(topic, queue);
    }
  }

  boolean hasQueued() {
    return !queues.isEmpty();
  }

  /**
   * Records that a message was queued for some peers, or that its topic has no subscriber.
   *
   * @param peerTimeoutMs the acknowledgement timeout of a peer; 0 if it is not waited for
   * @param dataCentreTimeouts the data centres to wait for, with their timeouts
   */
  void onSent(
      Publication publication,
      Bytes id,
      List<PeerId> peers,
      ToLongFunction<PeerId> peerTimeoutMs,
      Map<String, Long> dataCentreTimeouts,
      long nowMs) {
    publication.id = id;
    publication.lastLoss = null;
    publication.awaitedDataCentres = dataCentreTimeouts.keySet();
    long longestMs =
        dataCentreTimeouts.isEmpty() ? 0 : Collections.max(dataCentreTimeouts.values());
    for (PeerId peer : peers) {
      publication.outstanding.add(peer);
      long timeoutMs = peerTimeoutMs.applyAsLong(peer);
      if (timeoutMs > 0) {
        publication.awaited.add(peer);
        longestMs = Math.max(longestMs, timeoutMs);
      }
    }
    if (publication.awaited.isEmpty()) {
      complete(publication);
    } else {
      inFlight.computeIfAbsent(id, unused -> new ArrayList<>(1)).add(publication);
      publication.deadlineMs = nowMs + longestMs;
      deadlines.add(publication);
    }
  }

  void failIsolated(Publication publication) {
    finish(publication, new GossipsubEvent.PublishIsolated(publication.token));
  }

  void reject(Publication publication, String reason) {
    finish(publication, new GossipsubEvent.PublishRejected(publication.token, reason));
  }

  /**
   * Applies a send outcome to the oldest publication with this message id that has no outcome for
   * that peer yet.
   */
  void onSendCompleted(Bytes id, PeerId peer, SendOutcome outcome) {
    for (Publication publication : inFlight.getOrDefault(id, List.of())) {
      if (publication.outstanding.remove(peer)) {
        apply(publication, peer, outcome);
        return;
      }
    }
  }

  private void apply(Publication publication, PeerId peer, SendOutcome outcome) {
    switch (outcome) {
      case ACKNOWLEDGED -> publication.acknowledged.add(peer);
      case WRITTEN -> publication.written.add(peer);
      case DISCONNECTED -> publication.lastLoss = outcome;
      case OVERFLOW, EXPIRED -> {
        if (publication.message.isBatch()) {
          // The peer can still fetch the batch. A failure would make the caller publish it twice.
          publication.written.add(peer);
        } else {
          publication.lastLoss = outcome;
        }
      }
    }
    publication.awaited.remove(peer);
    SendOutcome loss = publication.totalLoss();
    if (loss == SendOutcome.DISCONNECTED && !finishing) {
      removeFromFlight(publication);
      enqueue(publication);
    } else if (loss != null || publication.hasAllResponses()) {
      complete(publication);
    }
  }

  /** Records that a message has reached a data centre through other peers. */
  void onReached(Bytes id, String dataCentre) {
    for (Publication publication : List.copyOf(inFlight.getOrDefault(id, List.of()))) {
      publication.reachedDataCentres.add(dataCentre);
      if (publication.hasAllResponses()) {
        complete(publication);
      }
    }
  }

  /** Returns the earliest deadline, or {@link Long#MAX_VALUE} if nothing is in flight. */
  long nextDeadlineMs() {
    return deadlines.isEmpty() ? Long.MAX_VALUE : deadlines.first().deadlineMs;
  }

  /** Completes the publications that are overdue. */
  void expire(long nowMs) {
    while (!deadlines.isEmpty() && deadlines.first().deadlineMs - nowMs <= 0) {
      Publication overdue = deadlines.removeFirst();
      if (overdue.isWritten() || overdue.graceUsed) {
        complete(overdue);
      } else {
        overdue.graceUsed = true;
        overdue.deadlineMs = nowMs + GRACE_MS;
        deadlines.add(overdue);
      }
    }
  }

  /**
   * Recovers from a router crash, in which the send queues were lost. Messages that were written to
   * a peer are completed, and all others are queued again.
   */
  void recover() {
    queues.clear();
    inFlight.clear();
    deadlines.clear();
    for (Publication publication : List.copyOf(byToken.values())) {
      if (publication.isWritten()) {
        complete(publication);
      } else {
        publication.id = null;
        publication.outstanding.clear();
        publication.awaited.clear();
        enqueue(publication);
      }
    }
  }

  /** Disables resends, because the peer is stopping. */
  void beginFinishing() {
    finishing = true;
  }

  boolean isFinishing() {
    return finishing;
  }

  /**
   * Ends all publishes after the last router has stopped, and returns the results of the messages
   * that were sent. The other messages have no result. Results of the last step may be repeated.
   */
  public List<GossipsubEvent> abort() {
    for (Publication publication : List.copyOf(byToken.values())) {
      if (publication.id != null && publication.totalLoss() == null) {
        complete(publication);
      }
    }
    byToken.clear();
    queues.clear();
    return List.copyOf(results);
  }

  /**
   * Returns the results in order. The caller clears the list once they have been reported, so the
   * results of a step that crashed are still there for the next router.
   */
  List<GossipsubEvent> results() {
    return results;
  }

  /** Returns the number of publishes that have no result yet. */
  int size() {
    return byToken.size();
  }

  private void enqueue(Publication publication) {
    queues
        .computeIfAbsent(publication.message.topic(), unused -> new PriorityQueue<>(PUBLISH_ORDER))
        .add(publication);
  }

  private void complete(Publication publication) {
    SendOutcome loss = publication.totalLoss();
    if (loss != null) {
      finish(publication, new GossipsubEvent.PublishLost(publication.token, loss));
      return;
    }
    List<PeerId> sent = new ArrayList<>(publication.written);
    sent.addAll(publication.outstanding);
    var result =
        new PublishResult(
            publication.message.topic(),
            Objects.requireNonNull(publication.id),
            publication.acknowledged,
            sent,
            publication.reachedDataCentres);
    finish(publication, new GossipsubEvent.Published(publication.token, result));
  }

  private void finish(Publication publication, GossipsubEvent result) {
    byToken.remove(publication.token);
    removeFromFlight(publication);
    results.add(result);
  }

  private void removeFromFlight(Publication publication) {
    deadlines.remove(publication);
    if (publication.id != null) {
      inFlight.computeIfPresent(
          publication.id,
          (id, publications) -> {
            publications.remove(publication);
            return publications.isEmpty() ? null : publications;
          });
    }
  }
}
