package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubCommand.SendCompleted;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.MessageCache.Entry;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.PublishTracker.Publication;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Publishes local messages: takes them from the {@link PublishTracker} while the send queues have
 * room, checks them, delivers them locally and sends them to remote subscribers. A message whose
 * topic has no remote subscriber is held for the first one. Its publish fails if the peer is
 * isolated until that hold ends.
 */
final class Publisher {
  /**
   * The size of a batch, which is sent after one check of the send queues. A send queue that
   * reports room can take a whole batch.
   */
  private static final int MAX_BATCH_MESSAGES = 64;

  private static final int MAX_BATCH_BYTES = 512 << 10;

  /** The size after the queues were full. Small steps give each topic its turn soon. */
  private static final int MAX_REFILL_BYTES = 128 << 10;

  /** How often full queues are polled, because no event reports that a peer has stalled. */
  private static final long RETRY_MS = 100;

  /** How long a message is held for the first subscriber of its topic. */
  private static final long HOLD_MS = 10_000;

  /**
   * The bytes that topics share for holding batches that keepers have stored. Most durable topics
   * have no live subscriber, so with more, their publishers would spend much of their time on
   * garbage collection.
   */
  private static final long MAX_HELD_STORED_BYTES = 1 << 20;

  private static final long MIN_STORED_SHARE_BYTES = 64 << 10;

  /**
   * How long the result of a publish to a newly used topic is delayed, to wait for a remote
   * subscription that may already be in transit.
   */
  private static final long FIRST_SUBSCRIBER_MS = 1_000;

  private final RouterContext context;
  private final MessageForwarder forwarder;
  private final PublishTracker tracker;
  private final StreamDelivery ordering;

  /** The due times of the {@link GossipsubTimer#ACK_TIMEOUT} timers that have not fired. */
  private final Queue<Long> ackTimersMs = new PriorityQueue<>(1);

  private final Set<LocalTopic> topicsWithHeld = new LinkedHashSet<>();
  private long heldBytes;
  private boolean expectingPeers;
  private boolean hasConnections;
  private boolean isolated;
  private boolean paused;
  private boolean blocked;

  /** Whether messages have been queued ever since the send queues were last full. */
  private boolean backlogged;

  private boolean flushScheduled;
  private boolean retryScheduled;
  private boolean flushAwaited;
  private boolean resultsEmitted;

  /** A message that waits for the first remote subscriber of its topic. */
  static final class HeldMessage {
    private final Entry entry;
    private final long heldSinceMs;

    /** The publish of the message; null once it has been completed without a subscriber. */
    private @Nullable Publication publication;

    private HeldMessage(Publication publication, Entry entry, long heldSinceMs) {
      this.publication = publication;
      this.entry = entry;
      this.heldSinceMs = heldSinceMs;
    }

    private boolean isStoredAndCompleted() {
      return publication == null && entry.message().isStored();
    }
  }

  /**
   * Creates the publisher of one router.
   *
   * @param paused whether nothing is sent before {@link #resume}
   */
  Publisher(
      RouterContext context, MessageForwarder forwarder, StreamDelivery ordering, boolean paused) {
    this.ordering = ordering;
    this.context = context;
    this.forwarder = forwarder;
    this.tracker = context.retained.publishes();
    this.paused = paused;
  }

  void publish(Publish command) {
    long token = command.firstToken();
    for (GossipMessage message : command.messages()) {
      if (isForeign(message) && exceedsTopicLimit(message.topic())) {
        context.out.emit(
            new GossipsubEvent.PublishRejected(
                token++, "too many topics are in use at the uplink server"));
      } else {
        tracker.add(token++, message);
      }
    }
    flush();
  }

  /** Returns whether this peer rebroadcasts a message for its author. */
  private boolean isForeign(GossipMessage message) {
    return !message.isBatch()
        && message.from() != null
        && !context.self.bytes().equals(message.from());
  }

  /**
   * Bounds the topics that other authors can make this peer use. Joined topics take at most half of
   * the limit.
   */
  private boolean exceedsTopicLimit(String topic) {
    return context.topics.get(topic) == null
        && context.topics.all().size() >= 2L * context.config.limits().peer().maxTopics();
  }

  void onSendCompleted(SendCompleted send) {
    tracker.onSendCompleted(send.id(), send.peer(), send.outcome());
    switch (send.outcome()) {
      case ACKNOWLEDGED, WRITTEN -> {
        if (blocked) {
          flush();
        }
      }
      // Lost messages are reported one by one. Flushing after each would send newer messages
      // ahead of the resends that are still to be reported.
      case DISCONNECTED -> scheduleFlush();
      case OVERFLOW, EXPIRED -> {}
    }
  }

  void resume() {
    if (paused) {
      paused = false;
      tracker.recover();
      flush();
    }
  }

  boolean isPaused() {
    return paused;
  }

  void finish() {
    tracker.beginFinishing();
    readConnections();
    flush();
    topicsWithHeld.forEach(this::completeHeld);
  }

  void awaitFlush() {
    flushAwaited = true;
  }

  void expectPeers(boolean expected) {
    expectingPeers = expected;
    readConnections();
    topicsWithHeld.forEach(this::completeHeld);
  }

  void onFlushTimer() {
    flushScheduled = false;
    flush();
  }

  void onRetryTimer() {
    retryScheduled = false;
    flush();
  }

  void onAckTimer() {
    ackTimersMs.poll();
    tracker.expire(context.nowMs);
  }

  /** Discards the results of the previous step, which the actor has reported by now. */
  void beginStep() {
    if (resultsEmitted) {
      resultsEmitted = false;
      tracker.results().clear();
    }
  }

  /** Emits the results of this step, and sets a timer for the next deadline. */
  void endStep() {
    if (!tracker.results().isEmpty()) {
      resultsEmitted = true;
      tracker.results().forEach(context.out::emit);
    }
    if (paused) {
      return;
    }
    long deadlineMs = tracker.nextDeadlineMs();
    if (deadlineMs < (ackTimersMs.isEmpty() ? Long.MAX_VALUE : ackTimersMs.element())) {
      ackTimersMs.add(deadlineMs);
      context.out.after(Math.max(1, deadlineMs - context.nowMs), GossipsubTimer.ACK_TIMEOUT);
    }
    if (flushAwaited && !tracker.hasQueued() && ordering.isReadyToClose()) {
      flushAwaited = false;
      context.out.emit(new GossipsubEvent.Flushed());
    }
  }

  /**
   * Sends one batch of queued messages, from the topics whose recipients have room in their send
   * queues.
   */
  private void flush() {
    int maxBytes = backlogged ? MAX_REFILL_BYTES : MAX_BATCH_BYTES;
    blocked = false;
    if (paused || !tracker.hasQueued()) {
      return;
    }
    boolean unlimited = tracker.isFinishing();
    Map<String, Boolean> room = new HashMap<>();
    Predicate<String> hasRoom = topic -> unlimited || room.computeIfAbsent(topic, this::hasRoom);
    int count = 0;
    long bytes = 0;
    for (Publication next = tracker.peek(hasRoom); next != null; next = tracker.peek(hasRoom)) {
      bytes += next.message.data().size();
      if (!unlimited && count > 0 && (count == MAX_BATCH_MESSAGES || bytes > maxBytes)) {
        scheduleFlush();
        return;
      }
      count++;
      tracker.dequeue(next);
      send(next);
    }
    blocked = tracker.hasQueued();
    backlogged = blocked;
    if (blocked && !retryScheduled) {
      retryScheduled = true;
      context.out.after(RETRY_MS, GossipsubTimer.FLUSH_RETRY);
    }
  }

  private void scheduleFlush() {
    if (!flushScheduled && tracker.hasQueued()) {
      flushScheduled = true;
      context.out.after(0, GossipsubTimer.FLUSH);
    }
  }

  private boolean hasRoom(String topic) {
    List<Neighbour> firstHop = forwarder.firstHop(use(topic));
    if (firstHop.isEmpty()) {
      readConnections();
    }
    return context.network.hasRoom(NeighbourTable.ids(firstHop));
  }

  private void readConnections() {
    hasConnections = context.network.hasConnections();
    isolated = context.network.isIsolated();
  }

  private LocalTopic use(String name) {
    LocalTopic topic = context.topics.use(name, context.nowMs);
    if (topic.createdMs == context.nowMs) {
      context.topics.markChanged(topic);
    }
    return topic;
  }

  private void send(Publication publication) {
    LocalTopic topic = use(publication.message.topic());
    Bytes sentId = publication.id;
    Entry entry =
        sentId == null
            ? accept(topic, publication)
            : entryForResend(topic, sentId, publication.message);
    if (entry == null) {
      return;
    }
    List<Neighbour> targets = topic.held.isEmpty() ? forwarder.firstHop(topic) : List.of();
    if (entry.message().isBatch()) {
      context.out.emit(
          new GossipsubEvent.Dispatched(entry.message().validBatch(), targets.isEmpty()));
    }
    if (targets.isEmpty()) {
      hold(topic, new HeldMessage(publication, entry, context.nowMs));
    } else {
      track(publication, entry, forwarder.publish(topic, entry, targets));
    }
  }

  /** Checks, caches and locally delivers a message. Returns null if it was rejected. */
  private @Nullable Entry accept(LocalTopic topic, Publication publication) {
    GossipMessage message = publication.message;
    String violation = isForeign(message) ? null : violationOf(topic.config, message);
    Bytes id = violation == null ? topic.config.idOf(message) : null;
    if (id == null) {
      tracker.reject(
          publication,
          Objects.requireNonNullElse(
              violation,
              "the topic's id function failed or returned an invalid id: return 1 to 256 bytes"));
      return null;
    }
    if (isForeign(message)) {
      Entry cached = context.cache.get(topic.name, id);
      if (cached != null
          && (cached.isBatch
              || !Objects.equals(cached.message().signature(), message.signature()))) {
        // Sending the cached message again would bill it at the size of the new one.
        tracker.reject(publication, "another message has the same sequence number");
        return null;
      }
      deliverForeign(topic, id, message);
      return cached != null ? cached : cache(topic, id, message);
    }
    if (!topic.seen.add(id, context.nowMs) && !publication.deliveredLocally) {
      tracker.reject(
          publication,
          "a message with the same id was published or received before: make payloads differ, or"
              + " sign them");
      return null;
    }
    if (!publication.deliveredLocally) {
      publication.deliveredLocally = true;
      if (message.isBatch()) {
        ordering.onLocalBatch(message.validBatch());
      } else if (!message.mayBeCopy()) {
        context.out.emit(new GossipsubEvent.Delivered(id, message, context.self));
      }
    }
    return cache(topic, id, message);
  }

  /**
   * Delivers another author's message, which the caller has validated, locally if it is new. A
   * known message is sent again, because its author repeats it only if no neighbour is known to
   * have it.
   */
  private void deliverForeign(LocalTopic topic, Bytes id, GossipMessage message) {
    SeenMessages seen = context.retained.seen();
    if (topic.joined
        && !seen.isReplay(message, context.nowMs)
        && topic.seen.add(id, context.nowMs)) {
      seen.recordSeqno(topic.name, message, topic.seen.newest());
      context.out.emit(new GossipsubEvent.Delivered(id, message, authorOf(message)));
    }
  }

  private static PeerId authorOf(GossipMessage message) {
    try {
      return PeerId.fromBytes(Objects.requireNonNull(message.from()));
    } catch (MalformedException e) {
      throw new IllegalStateException("a message was rebroadcast before it was validated", e);
    }
  }

  /** Returns why a topic does not allow a local message, with the remedy, or null if it does. */
  private @Nullable String violationOf(TopicConfig config, GossipMessage message) {
    int bytes =
        message.isBatch() ? message.validBatch().largestEventBytes() : message.data().size();
    String refusal = config.refusalOf(context.authorizer, message.topic(), context.self, bytes);
    if (refusal != null) {
      return refusal;
    }
    return config.policy().allows(message)
        ? null
        : "the signature policy of the topic changed while the message was queued: publish it"
            + " again";
  }

  /** Returns the cache entry of a message. A send queue may hold it longer than the cache does. */
  private Entry entryForResend(LocalTopic topic, Bytes id, GossipMessage message) {
    context.topics.markChanged(topic);
    Entry cached = context.cache.get(topic.name, id);
    return cached != null ? cached.restore(message) : cache(topic, id, message);
  }

  /**
   * Returns a new entry. A batch is cached only for the IWANTs and acknowledgements of other data
   * centres: repairs have their own cache, and each retained object lengthens garbage collections.
   */
  private Entry cache(LocalTopic topic, Bytes id, GossipMessage message) {
    var entry = new Entry(id, message, context.self, Served.EMPTY, context.nowMs);
    if (message.isStored() && forwarder.firstHop(topic).isEmpty()) {
      return entry;
    }
    if (!message.isBatch()
        || !topic.bridges.isEmpty()
        || context.retained.dataCentreAcks.hasDataCentres(context.network, context.nowMs)) {
      context.cache.put(entry);
    }
    return entry;
  }

  private void track(Publication publication, Entry entry, List<Neighbour> targets) {
    Map<String, Long> dataCentreTimeouts =
        context.retained.dataCentreAcks.onSent(
            entry.topic, entry.id, targets, context.network, context.nowMs);
    tracker.onSent(
        publication,
        entry.id,
        NeighbourTable.ids(targets),
        context.network::ackTimeoutMs,
        dataCentreTimeouts,
        context.nowMs);
  }

  /** Returns how long the oldest held message of a topic has waited; 0 if there is none. */
  long heldMs(LocalTopic topic) {
    return topic.held.isEmpty() ? 0 : context.nowMs - topic.held.element().heldSinceMs;
  }

  /** Sends the held messages of a topic if it has a remote subscriber now. */
  void sendHeld(LocalTopic topic) {
    List<Neighbour> targets = topic.held.isEmpty() ? List.of() : forwarder.firstHop(topic);
    while (!targets.isEmpty() && !topic.held.isEmpty()) {
      HeldMessage held = removeOldest(topic);
      GossipMessage message = held.entry.message();
      // A stored batch is not cached while its topic has no subscriber.
      Entry entry = message.isStored() ? entryForResend(topic, held.entry.id, message) : held.entry;
      trackHeld(held, forwarder.publish(topic, entry, targets));
    }
  }

  /** Discards the held messages that have expired. */
  void heartbeat() {
    if (!topicsWithHeld.isEmpty()) {
      readConnections();
    }
    for (LocalTopic topic : List.copyOf(topicsWithHeld)) {
      sendHeld(topic);
      while (!topic.held.isEmpty() && context.nowMs - topic.held.element().heldSinceMs > HOLD_MS) {
        HeldMessage expired = removeOldest(topic);
        endUnsent(expired);
        reportUnclaimed(expired);
      }
      completeHeld(topic);
    }
  }

  private void hold(LocalTopic topic, HeldMessage held) {
    topic.held.add(held);
    topicsWithHeld.add(topic);
    int size = held.entry.message().encodedSize();
    heldBytes += size;
    topic.heldBytes += size;
    if (isolated && held.entry.message().isStored()) {
      trackHeld(held, List.of()); // The publish has had its effect.
    }
    completeHeld(topic);
    long share = Math.max(MIN_STORED_SHARE_BYTES, MAX_HELD_STORED_BYTES / topicsWithHeld.size());
    while (topic.heldBytes > share
        && topic.held.size() > 1
        && topic.held.element().isStoredAndCompleted()) {
      evictOldest(topic);
    }
    while (heldBytes > context.config.limits().maxPendingBytes()) {
      evictOldest(topicsWithHeld.iterator().next());
    }
  }

  /**
   * Completes the publishes of the messages that wait for a first subscriber, unless a subscriber
   * is expected soon or the peer is isolated. The messages themselves keep waiting.
   */
  private void completeHeld(LocalTopic topic) {
    boolean waits =
        isolated
            ? !tracker.isFinishing()
            : (expectingPeers
                || context.network.expectsSubscriber(topic.name)
                || (hasConnections && context.nowMs - topic.createdMs < FIRST_SUBSCRIBER_MS));
    if (waits) {
      return;
    }
    // The scan stops at the first complete publish. One that a stored batch hides completes when
    // its hold ends.
    topic.held.reversed().stream()
        .takeWhile(held -> held.publication != null)
        .toList()
        .reversed()
        .forEach(this::endUnsent);
  }

  /** Completes the publish of a message that no remote peer has been sent. */
  private void endUnsent(HeldMessage held) {
    if (isolated && held.publication != null) {
      tracker.failIsolated(held.publication);
      held.publication = null;
    }
    trackHeld(held, List.of());
  }

  private void trackHeld(HeldMessage held, List<Neighbour> targets) {
    if (held.publication != null) {
      track(held.publication, held.entry, targets);
      held.publication = null;
    }
  }

  /**
   * Discards a held message early. The publish of a plain message fails if it has not been
   * completed.
   */
  private void evictOldest(LocalTopic topic) {
    HeldMessage evicted = removeOldest(topic);
    Publication incomplete = evicted.publication;
    if (incomplete == null || incomplete.message.isBatch()) {
      // A batch can still be fetched. A failure would make the caller publish it twice.
      endUnsent(evicted);
      reportUnclaimed(evicted);
    } else {
      tracker.reject(
          incomplete,
          "the buffer for messages that wait for a first subscriber is full: wait until the"
              + " topic is ready, or raise kaiku.gossipsub.limits.max-pending-bytes");
    }
  }

  private void reportUnclaimed(HeldMessage held) {
    GossipMessage message = held.entry.message();
    if (!message.isStored()) {
      context.out.emit(new GossipsubEvent.Unclaimed(message.topic(), message.publishedEvents()));
    }
  }

  private HeldMessage removeOldest(LocalTopic topic) {
    HeldMessage oldest = topic.held.remove();
    int size = oldest.entry.message().encodedSize();
    heldBytes -= size;
    topic.heldBytes -= size;
    if (topic.held.isEmpty()) {
      topicsWithHeld.remove(topic);
    }
    return oldest;
  }
}
