package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.MessageCache.Entry;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.ValidationQueue.Pending;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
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
final class MessageHandler {

  private static final long VALIDATION_TIMEOUT_MS = 30_000;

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
  private final PeerGater gater;
  private final ValidationReorderBuffer reorderBuffer;
  private boolean stopping;

  MessageHandler(
      RouterContext context,
      IWantScheduler iwants,
      MessageForwarder forwarder,
      ChokeManager choker) {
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
    DropReason reason = checkMessage(topic.config, message);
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

  private void dropAfterShutdown(Neighbour from, GossipMessage message) {
    LocalTopic topic = context.topics.get(message.topic());
    Bytes id =
        topic == null || checkMessage(topic.config, message) != null
            ? null
            : topic.config.idOf(message);
    if (topic != null && id != null && !topic.seen.contains(id)) {
      reorderBuffer.drop(id, message, from.id, context.nowMs);
    }
  }

  private @Nullable DropReason checkMessage(TopicConfig config, GossipMessage message) {
    if (!config.policy().allows(message)) {
      return DropReason.POLICY;
    }
    if (context.self.bytes().equals(message.from())) {
      return DropReason.OUR_OWN;
    }
    if (!config.access().mayPublish(message.from())) {
      return DropReason.NO_PUBLISHER;
    }
    return message.data().size() > config.maxDataBytes() ? DropReason.TOO_LARGE : null;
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
    boolean needsValidation = topic.config.needsValidation();
    if (needsValidation && !gater.accepts(from)) {
      return shed(from, id, message, DropReason.THROTTLED);
    }
    var entry = new Entry(id, message.detached(), from.id, served, context.nowMs);
    boolean pulled = iwants.onMessage(id, from);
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
    if (topic.config.validated()) { // signature checks alone already finish in order
      reorderBuffer.add(pending);
    }
    boolean signed = topic.config.policy() == SignaturePolicy.STRICT_SIGN;
    context.out.emit(
        new GossipsubEvent.Validate(
            pending.ticket(), id, entry.message, from.id, signed, topic.config.validated()));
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
   * awaits validation.
   */
  private DropReason shed(Neighbour from, Bytes id, GossipMessage message, DropReason reason) {
    if (!context.validationQueue.contains(id)) {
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
    reorderBuffer.expire(context.nowMs);
    context.validationQueue.overdue(context.nowMs - VALIDATION_TIMEOUT_MS).forEach(this::timeOut);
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
    if (waiting) {
      reorderBuffer.abandon(pending, context.nowMs);
    }
    return waiting;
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
    Neighbour first = context.peers.get(entry.from);
    context.out.emit(new GossipsubEvent.Delivered(entry.id, entry.message, entry.from));
    context.cache.put(entry);
    seen.recordSeqno(topic.name, entry.message, topic.seen.newest());
    forwarder.forward(topic, entry, first, sources);
    if (first != null) {
      context.scorer.markFirstDelivery(first, topic);
      choker.onFirstDelivery(topic, first, entry.message.data().size(), pulled);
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
