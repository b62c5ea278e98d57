package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.MessageCache.Entry;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.ValidationQueue.Pending;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The router's pipeline for received messages (gossipsub v1.0 "Message Processing", v1.1 "Extended
 * Validators"): cheap checks, duplicate suppression, asynchronous validation, and then delivery and
 * forwarding in {@link #accept}.
 *
 * <p>An id is marked as seen only after its message has been authenticated, so that a forgery
 * cannot suppress the genuine message.
 */
final class MessageIntake {

  /**
   * The number of invalid messages that one forgery counts as. The validators of honest peers may
   * disagree, but an honest peer never forwards an invalid signature.
   */
  private static final int FORGERY_WEIGHT = 20;

  private final SeenMessages seen;
  private final RouterContext context;
  private final IWantScheduler iwants;
  private final MessageForwarder forwarder;
  private final ChokeManager choker;
  private final StreamDelivery ordering;
  private final PeerGater gater;
  private final ValidationReorderBuffer reorderBuffer;
  private final UnknownAuthorQueue unknownAuthors = new UnknownAuthorQueue();
  private boolean stopping;

  /** What happens to a cached batch when its validation has a result. */
  private interface Resolution {
    void apply(LocalTopic topic, Entry entry, List<PeerId> sources);
  }

  MessageIntake(
      RouterContext context,
      IWantScheduler iwants,
      MessageForwarder forwarder,
      ChokeManager choker,
      StreamDelivery ordering) {
    this.ordering = ordering;
    this.context = context;
    this.seen = context.retained.seen();
    this.iwants = iwants;
    this.forwarder = forwarder;
    this.choker = choker;
    this.gater = new PeerGater(context);
    this.reorderBuffer = new ValidationReorderBuffer(this::apply, context.out::emit);
  }

  void handleMessage(Neighbour from, GossipMessage message, Served served) {
    LocalTopic topic = context.topics.joined(message.topic());
    if (topic == null) {
      context.reportDrop(from.id, DropReason.NOT_JOINED, 1, "");
      if (stopping) {
        dropAfterShutdown(from, message);
      }
      return;
    }
    DropReason reason = context.checkMessage(topic.config, message);
    if (reason == DropReason.UNKNOWN_AUTHOR
        && unknownAuthors.add(from.id, message, served, context.nowMs)) {
      return;
    }
    if (reason == null) {
      reason = admit(from, topic, message, served);
    }
    if (reason != DropReason.DUPLICATE) {
      from.newMessages++;
    }
    if (reason != null) {
      context.reportDrop(from.id, reason, 1, topic.name);
    }
  }

  /** Handles the held messages on which the policy can now decide. */
  void onAuthorizerChanged() {
    for (UnknownAuthorQueue.Held held :
        unknownAuthors.take(entry -> !context.isUndecided(entry.message()))) {
      Neighbour from = context.peers.get(held.from());
      if (from != null) {
        handleMessage(from, held.message(), held.served());
      } else {
        dropHeld(held);
      }
    }
  }

  private void dropHeld(UnknownAuthorQueue.Held held) {
    context.reportDrop(held.from(), DropReason.UNKNOWN_AUTHOR, 1, held.message().topic());
  }

  private void dropAfterShutdown(Neighbour from, GossipMessage message) {
    LocalTopic topic = context.topics.get(message.topic());
    Bytes id =
        topic == null || context.checkMessage(topic.config, message) != null
            ? null
            : topic.config.idOf(message);
    if (topic == null || id == null || topic.seen.contains(id)) {
      return;
    }
    if (!message.isBatch()) {
      reorderBuffer.drop(id, message, from.id, context.nowMs);
    } else if (isWellFormed(message)) {
      topic.seen.add(id, context.nowMs);
      context.out.emit(new GossipsubEvent.Missed(topic.name, message.validBatch().count()));
    }
  }

  private static boolean isWellFormed(GossipMessage batch) {
    try {
      var unused = batch.batch();
      return true;
    } catch (MalformedException e) {
      return false;
    }
  }

  /**
   * Deduplicates a message and starts its validation. Returns the reason for dropping it, or null.
   */
  private @Nullable DropReason admit(
      Neighbour from, LocalTopic topic, GossipMessage message, Served served) {
    Bytes id = topic.config.idOf(message);
    if (id == null) {
      return DropReason.NO_ID;
    }
    if (topic.seen.contains(id)) {
      countMeshDelivery(from, topic, id);
      return DropReason.DUPLICATE;
    }
    if (context.validationQueue.addSourceIfPending(from.id, id, message)) {
      return DropReason.DUPLICATE;
    }
    if (seen.isReplay(message, context.nowMs)) {
      return DropReason.REPLAYED;
    }
    boolean signed = topic.config.policy() == SignaturePolicy.STRICT_SIGN;
    // The validator runs on the events of a batch after they have been put in order.
    boolean validated = topic.config.validated() && !message.isBatch();
    boolean batchOfSender = message.isBatch() && from.id.bytes().equals(message.from());
    // The connection authenticates a batch that comes from its author. The signature matters only
    // to the peers that the batch is forwarded to, and to those that fetch it, which check it.
    boolean lastHop =
        batchOfSender
            && !context.scorer.paramsOf(topic).expectsDeliveries()
            && forwarder.isLastHop(topic, served, from);
    boolean needsValidation = validated || (signed && !lastHop);
    if (needsValidation && !gater.accepts(from)) {
      return shed(from, id, message, DropReason.THROTTLED);
    }
    var entry = new Entry(id, message.detached(), from.id, served, context.nowMs);
    if (message.isBatch() && !isWellFormed(entry.message())) {
      context.scorer.markInvalidDelivery(from, topic, FORGERY_WEIGHT);
      return DropReason.MALFORMED_BATCH;
    }
    if (batchOfSender) {
      ordering.onPublisher(topic.name, from.id);
    }
    boolean pulled = iwants.onMessage(id, from);
    if (lastHop) {
      topic.seen.add(id, context.nowMs);
      deliver(topic, entry, List.of(from.id), pulled);
      return null;
    }
    if (!needsValidation) {
      topic.seen.add(id, context.nowMs);
      forwarder.sendIDontWant(topic, entry, from);
      accept(topic, entry, List.of(from.id), pulled);
      return null;
    }
    Pending pending = context.validationQueue.add(entry, pulled, topic.config.maxPending());
    if (pending == null && abandonStalled(topic, message, from.id)) {
      pending = context.validationQueue.add(entry, pulled, topic.config.maxPending());
    }
    if (pending == null) {
      gater.onQueueFull();
      return shed(from, id, message, DropReason.QUEUE_FULL);
    }
    reorderBuffer.onAdmitted(topic.name, id);
    if (validated) { // signature checks alone already finish in order
      reorderBuffer.add(pending);
    }
    context.out.emit(
        new GossipsubEvent.Validate(
            pending.ticket(), id, entry.message(), from.id, signed, validated));
    forwarder.sendIDontWant(topic, entry, from);
    return null;
  }

  /**
   * Makes room in a queue that is full because accepted messages wait behind a slow validation.
   * Abandoning that one message is better than dropping all that arrive until its deadline.
   */
  private boolean abandonStalled(LocalTopic topic, GossipMessage message, PeerId forwarder) {
    ValidationReorderBuffer.Stall stall = reorderBuffer.stallOf(message, forwarder);
    if (stall == null
        || !context.validationQueue.fillsHalfOfQuota(
            stall.accepted(), stall.acceptedBytes(), topic.config.maxPending())) {
      return false;
    }
    timeOut(Objects.requireNonNull(context.validationQueue.get(stall.ticket())));
    return true;
  }

  /**
   * Reports a message that is dropped under load as missed, unless another message with the same id
   * awaits validation, or an event stream will repair or report its events.
   */
  private DropReason shed(Neighbour from, Bytes id, GossipMessage message, DropReason reason) {
    if (!context.validationQueue.contains(id) && !message.isBatch() && !ordering.isCopy(message)) {
      reorderBuffer.drop(id, message, from.id, context.nowMs);
    }
    return reason;
  }

  /** Handles a validation result. It is ignored if the message is no longer pending. */
  void completeValidation(long ticket, ValidationResult result) {
    Pending pending = context.validationQueue.get(ticket);
    if (pending != null) {
      reorderBuffer.complete(pending, result);
    }
  }

  private void apply(ValidationResult result, long ticket) {
    Pending pending = context.validationQueue.remove(ticket);
    LocalTopic topic = pending == null ? null : context.topics.joined(pending.message().topic());
    if (pending == null || topic == null) {
      return;
    }
    PeerId first = pending.firstSource();
    Neighbour peer = context.peers.get(first);
    if (peer != null) {
      gater.onValidated(peer, result);
    }
    // Another message with the same id may have been accepted, and evicted, while this one waited.
    boolean isNew =
        result != ValidationResult.FORGED
            && !seen.isReplay(pending.message(), context.nowMs)
            && topic.seen.add(pending.id(), context.nowMs);
    switch (result) {
      case ACCEPT -> {
        if (isNew) {
          accept(
              topic,
              new Entry(pending.id(), pending.message(), first, pending.served(), context.nowMs),
              pending.sources(),
              pending.pulled());
        } else {
          context.reportDrop(first, DropReason.DUPLICATE, 1, topic.name);
        }
      }
      case IGNORE -> context.reportDrop(first, DropReason.IGNORED, 1, topic.name);
      case REJECT -> penalise(topic, pending, DropReason.REJECTED, 1);
      case FORGED -> penalise(topic, pending, DropReason.FORGED, FORGERY_WEIGHT);
    }
  }

  /** Times out overdue validations. */
  void heartbeat() {
    gater.heartbeat();
    unknownAuthors.takeOverdue(context.nowMs).forEach(this::dropHeld);
    reorderBuffer.expire(context.nowMs);
    context
        .validationQueue
        .overdue(context.nowMs - ValidationScheduler.TIMEOUT_MS)
        .forEach(this::timeOut);
  }

  private void timeOut(Pending late) {
    if (abandon(late)) {
      context.reportDrop(late.firstSource(), DropReason.VERDICT_LATE, 1, late.message().topic());
    }
  }

  /** Reports the pending messages, and all that still arrive, as missed. */
  void shutDown() {
    stopping = true;
    context.validationQueue.overdue(context.nowMs).forEach(this::abandon);
  }

  /**
   * Gives up on the validation of a message. Returns false if the message already had its
   * validation result, and was only waiting behind another abandoned message.
   */
  private boolean abandon(Pending pending) {
    boolean waiting = context.validationQueue.remove(pending.ticket()) != null;
    GossipMessage message = pending.message();
    if (waiting && !message.isBatch()) {
      reorderBuffer.abandon(pending, context.nowMs);
    } else if (waiting && stopping) {
      context.out.emit(new GossipsubEvent.Missed(message.topic(), message.validBatch().count()));
    }
    return waiting;
  }

  /** Penalises the author of an event that the validator has rejected, if it is a neighbour. */
  void onEventRejected(String name, PeerId author) {
    LocalTopic topic = context.topics.joined(name);
    Neighbour peer = context.peers.get(author);
    context.reportDrop(author, DropReason.REJECTED, 1, topic == null ? "" : name);
    if (topic != null && peer != null) {
      context.scorer.markInvalidDelivery(peer, topic, 1);
    }
  }

  /**
   * Forwards a batch that has waited for the validator. Repairs carry it if it has left the cache.
   */
  void onBatchAccepted(Batch batch) {
    ordering.onAccepted(batch);
    resolve(
        batch,
        (topic, entry, sources) ->
            forwarder.forward(topic, entry, context.peers.get(entry.from), sources));
  }

  /** Penalises the neighbours that have pushed another author's batch without a valid event. */
  void onBatchRejected(Batch batch) {
    resolve(
        batch,
        (topic, entry, sources) -> {
          for (PeerId source : sources) {
            Neighbour peer = context.peers.get(source);
            if (peer != null && !source.equals(batch.stream().author())) {
              context.scorer.markInvalidDelivery(peer, topic, 1);
            }
          }
        });
  }

  private void resolve(Batch batch, Resolution resolution) {
    LocalTopic topic = context.topics.joined(batch.stream().topic());
    Entry entry =
        context.cache.get(batch.stream().topic(), batch.message().id(MessageIdFunction.ORIGIN));
    List<PeerId> sources = entry == null ? null : entry.unvalidatedFrom;
    if (topic != null && entry != null && sources != null) {
      entry.unvalidatedFrom = null;
      resolution.apply(topic, entry, sources);
    }
  }

  private void penalise(LocalTopic topic, Pending pending, DropReason reason, int weight) {
    for (PeerId source : pending.sources()) {
      context.reportDrop(source, reason, 1, topic.name);
      Neighbour peer = context.peers.get(source);
      if (peer != null) {
        context.scorer.markInvalidDelivery(peer, topic, weight);
      }
    }
  }

  private void accept(LocalTopic topic, Entry entry, List<PeerId> sources, boolean pulled) {
    context.cache.put(entry);
    deliver(topic, entry, sources, pulled);
    if (entry.message().isBatch() && topic.config.validated()) {
      entry.unvalidatedFrom = sources;
    } else {
      forwarder.forward(topic, entry, context.peers.get(entry.from), sources);
    }
  }

  /** Passes a message on towards the local subscribers, and credits the peers that sent it. */
  private void deliver(LocalTopic topic, Entry entry, List<PeerId> sources, boolean pulled) {
    if (entry.message().isBatch()) {
      ordering.onBatch(entry.message().validBatch(), entry.from);
    } else if (topic.config.allowsBatches()) {
      ordering.onPlainMessage(entry.id, entry.message(), entry.from);
    } else {
      context.out.emit(new GossipsubEvent.Delivered(entry.id, entry.message(), entry.from));
    }
    seen.recordSeqno(topic.name, entry.message(), topic.seen.newest());
    Neighbour first = context.peers.get(entry.from);
    if (first != null) {
      context.scorer.markFirstDelivery(first, topic);
      choker.onFirstDelivery(topic, first, entry.message().data().size(), pulled);
    }
    for (PeerId source : sources) {
      Neighbour peer = context.peers.get(source);
      if (peer != null) {
        countMeshDelivery(peer, topic, entry.id);
      }
    }
  }

  /**
   * Counts a duplicate towards the mesh delivery score (P3), once per peer, if it arrives within
   * the delivery window.
   */
  private void countMeshDelivery(Neighbour peer, LocalTopic topic, Bytes id) {
    ScoreParams.TopicScoreParams params = context.scorer.paramsOf(topic);
    Entry entry = params.expectsDeliveries() ? context.cache.get(topic.name, id) : null;
    if (entry != null
        && context.nowMs - entry.receivedMs <= params.windowMs()
        && entry.increment(peer) == 1) {
      context.scorer.markMeshDelivery(peer, topic);
    }
  }
}
