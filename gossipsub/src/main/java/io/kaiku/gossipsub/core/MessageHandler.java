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
 * Takes messages in (gossipsub v1.0 "Message Processing", v1.1 "Extended Validators"): first what
 * costs nothing, duplicates included, then the wait for a verdict from outside, then delivery.
 *
 * <p>An id counts as seen only when its message is known to be its author's: a forgery does not
 * keep the true message out.
 */
final class MessageHandler {
  /** How long a verdict may take. */
  private static final long VERDICT_DEADLINE_MS = 30_000;

  /** Validators of honest peers may disagree; about a signature nobody does. */
  private static final int INVALID_A_FORGERY = 20;

  private final SeenMessages seen;
  private final RouterContext context;
  private final IWantScheduler repair;
  private final MessageForwarder routes;
  private final ChokeManager feeds;
  private final PeerGater gater;
  private final ValidationReorderBuffer order;
  private boolean retired;

  MessageHandler(
      RouterContext context, IWantScheduler repair, MessageForwarder routes, ChokeManager feeds) {
    this.context = context;
    this.seen = context.retained.seen();
    this.repair = repair;
    this.routes = routes;
    this.feeds = feeds;
    this.gater = new PeerGater(context);
    this.order = new ValidationReorderBuffer(this::apply, context.out::emit);
  }

  void handleMessage(Neighbour from, GossipMessage message, Served served) {
    LocalTopic topic = context.topics.joined(message.topic());
    if (topic == null) {
      context.reportDrop(from.id, DropReason.NOT_JOINED, 1, "");
      if (retired) {
        dropAfterRetiring(from, message);
      }
      return;
    }
    DropReason why = flawOf(topic.config, message);
    if (why == null) {
      why = take(from, topic, message, served);
    }
    if (why != DropReason.DUPLICATE) {
      from.newMessages++;
    }
    if (why != null) {
      context.reportDrop(from.id, why, 1, topic.name);
    }
  }

  private void dropAfterRetiring(Neighbour from, GossipMessage message) {
    LocalTopic topic = context.topics.get(message.topic());
    Bytes id =
        topic == null || flawOf(topic.config, message) != null ? null : topic.config.idOf(message);
    if (topic != null && id != null && !topic.seen.contains(id)) {
      order.drop(id, message, from.id, context.nowMs);
    }
  }

  private @Nullable DropReason flawOf(TopicConfig rules, GossipMessage message) {
    if (!rules.policy().allows(message)) {
      return DropReason.POLICY;
    }
    if (context.self.bytes().equals(message.from())) {
      return DropReason.OUR_OWN;
    }
    if (!rules.access().mayPublish(message.from())) {
      return DropReason.NO_PUBLISHER;
    }
    return message.data().size() > rules.maxDataBytes() ? DropReason.TOO_LARGE : null;
  }

  /** Returns why not, if not. */
  private @Nullable DropReason take(
      Neighbour from, LocalTopic topic, GossipMessage message, Served served) {
    Bytes id = topic.config.idOf(message);
    if (id == null) {
      return DropReason.NO_ID;
    }
    if (topic.seen.contains(id)) {
      credit(from, topic, id);
      return DropReason.DUPLICATE;
    }
    if (context.validationQueue.addSourceIfPending(from.id, id, message)) {
      return DropReason.DUPLICATE;
    }
    if (seen.isReplay(message, context.nowMs)) {
      return DropReason.REPLAYED;
    }
    boolean waits = topic.config.needsValidation();
    if (waits && !gater.accepts(from)) {
      return shed(from, id, message, DropReason.THROTTLED);
    }
    var entry = new Entry(id, message.detached(), from.id, served, context.nowMs);
    boolean pulled = repair.onMessage(id, from);
    if (!waits) {
      topic.seen.add(id, context.nowMs);
      routes.sendIDontWant(topic, entry, from);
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
    order.onAdmitted(topic.name, id);
    if (topic.config.validated()) { // signature checks alone already finish in order
      order.add(pending);
    }
    boolean signed = topic.config.policy() == SignaturePolicy.STRICT_SIGN;
    context.out.emit(
        new GossipsubEvent.Validate(
            pending.ticket(), id, entry.message, from.id, signed, topic.config.validated()));
    routes.sendIDontWant(topic, entry, from);
    return null;
  }

  /**
   * Makes room in a queue that is full because accepted messages wait behind a slow validation.
   * Abandoning that one message is better than dropping all that arrive until its deadline.
   */
  private boolean abandonStalled(LocalTopic topic, GossipMessage message, PeerId forwarder) {
    ValidationReorderBuffer.Stall stall = order.stallOf(message, forwarder);
    if (stall == null
        || !context.validationQueue.fillsHalfOfQuota(
            stall.accepted(), stall.acceptedBytes(), topic.config.maxPending())) {
      return false;
    }
    timeOut(Objects.requireNonNull(context.validationQueue.get(stall.ticket())));
    return true;
  }

  /** Reports a message that is dropped under load, unless a variant of it is pending. */
  private DropReason shed(Neighbour from, Bytes id, GossipMessage message, DropReason why) {
    if (!context.validationQueue.contains(id)) {
      order.drop(id, message, from.id, context.nowMs);
    }
    return why;
  }

  /** A verdict; one for a message that does not wait any more says nothing. */
  void completeValidation(long ticket, ValidationResult verdict) {
    Pending pending = context.validationQueue.get(ticket);
    if (pending != null) {
      order.complete(pending, verdict);
    }
  }

  private void apply(ValidationResult verdict, long ticket) {
    Pending pending = context.validationQueue.remove(ticket);
    LocalTopic topic = pending == null ? null : context.topics.joined(pending.message().topic());
    if (pending == null || topic == null) {
      return;
    }
    PeerId first = pending.firstSource();
    Neighbour peer = context.peers.get(first);
    if (peer != null) {
      gater.onValidated(peer, verdict);
    }
    // A variant with the same id may have been accepted, and evicted, while this one waited.
    boolean isNew =
        verdict != ValidationResult.FORGED
            && !seen.isReplay(pending.message(), context.nowMs)
            && topic.seen.add(pending.id(), context.nowMs);
    switch (verdict) {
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
      case REJECT -> blame(topic, pending, DropReason.REJECTED, 1);
      case FORGED -> blame(topic, pending, DropReason.FORGED, INVALID_A_FORGERY);
    }
  }

  /** Gives up messages whose verdict does not come. */
  void heartbeat() {
    gater.heartbeat();
    order.expire(context.nowMs);
    context.validationQueue.overdue(context.nowMs - VERDICT_DEADLINE_MS).forEach(this::timeOut);
  }

  private void timeOut(Pending late) {
    if (abandon(late)) {
      context.reportDrop(late.firstSource(), DropReason.VERDICT_LATE, 1, late.message().topic());
    }
  }

  /** Reports the pending messages, and all that still arrive, as missed. */
  void shutDown() {
    retired = true;
    context.validationQueue.overdue(context.nowMs).forEach(this::abandon);
  }

  /** Returns false if the message had its result, and was only waiting behind an abandoned one. */
  private boolean abandon(Pending pending) {
    boolean waiting = context.validationQueue.remove(pending.ticket()) != null;
    if (waiting) {
      order.abandon(pending, context.nowMs);
    }
    return waiting;
  }

  private void blame(LocalTopic topic, Pending pending, DropReason why, int weight) {
    for (PeerId source : pending.sources()) {
      context.reportDrop(source, why, 1, topic.name);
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
    routes.forward(topic, entry, first, sources);
    if (first != null) {
      context.scorer.markFirstDelivery(first, topic);
      feeds.onFirstDelivery(topic, first, entry.message.data().size(), pulled);
    }
    for (PeerId source : sources) {
      Neighbour peer = context.peers.get(source);
      if (peer != null) {
        credit(peer, topic, entry.id);
      }
    }
  }

  /** A copy counts for P3 if it comes in time, once. */
  private void credit(Neighbour peer, LocalTopic topic, Bytes id) {
    ScoreParams.TopicScoreParams weights = context.scorer.paramsOf(topic);
    Entry entry = weights.expectsDeliveries() ? context.cache.get(topic.name, id) : null;
    if (entry != null
        && context.nowMs - entry.receivedMs <= weights.windowMs()
        && entry.increment(peer) == 1) {
      context.scorer.markMeshDelivery(peer, topic);
    }
  }
}
