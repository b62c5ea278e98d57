package io.kaiku.nats.server;

import io.kaiku.durable.core.consume.SubscriptionMember.Outlook;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.nats.server.SentMessages.MessageId;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.AcknowledgingHandler;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.GatewayHandler;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The gateway's member of a named subscription. When clients stop pulling, it keeps only the key
 * buckets that have unacknowledged messages, and ends once those are settled, so that other
 * consumers take over the keys.
 *
 * <p>It prefetches events. Their acknowledgement deadline starts only when they are sent to a
 * client, and unsent ones are released after {@link #MAX_HOLD_MS}. Waiting for a pull therefore
 * neither counts as an attempt nor delays a hand-over for long.
 */
final class SubscribedConsumer extends JetStreamConsumer {
  private static final long MAX_HOLD_MS = 2_000;
  private static final long IDLE_MS = 3_000;

  /** The time after its start in which it may not have its leases and first events yet. */
  private static final long START_MS = 700;

  /** How long the only event waits until it is known whether another follows. */
  private static final long END_MS = 200;

  /** How long a report shows whether other gateways have messages. */
  private static final long RECENT_MS = 300;

  /** How long keepers may take to apply a purge. */
  private static final long PURGE_MS = 3_000;

  /** How soon it follows a configuration that was changed at another gateway. */
  private static final long REPORT_MS = 10_000;

  private final StoredSubscriptions subscriptions;
  private final DurableConsumer member;

  /** The configuration whose limits the member has, which cannot change. */
  private final ConsumerConfig initial;

  private final Deque<Held> held = new ArrayDeque<>();
  final SentMessages deliveries = new SentMessages(this::takeHeld);
  private final Commits commits;
  Generation generation;

  /** The subjects of the subscription in the report from which the configuration is. */
  private Predicate<String> subjects;

  private boolean isSelective;
  private long startMs = Context.nowMs();
  private boolean isPaused;
  private boolean hasLeft;

  /** Whether its share of {@code max_ack_pending} is used up. */
  private boolean isLimited;

  /** Whether it delivers nothing more, so that a member with new limits can follow. */
  private boolean isDraining;

  /**
   * Whether the stream has yet to reach a start that was beyond its end. The member follows a reset
   * before a report shows it, so this never becomes true again.
   */
  private boolean isBeforeStart;

  private long revision;
  private long lastOffset;
  private Duplicates duplicates;
  private long reportedMs = startMs;
  private long sweptMs = startMs;
  private long knownPurged = purged();

  /** The lag in the latest report, and when that has arrived. */
  private long lag;

  private long lagMs = startMs;

  /** The member's outlook in this turn, and the events in it that no client has got yet. */
  private @Nullable Outlook outlook;

  private long undelivered;

  private record Held(AcknowledgeableMessage<Bytes> message, long sinceMs) {}

  /** In NATS, a message counts towards {@code max_ack_pending} until it is settled for good. */
  private final class Handler implements AcknowledgingHandler<Bytes>, GatewayHandler {
    @Override
    public void on(AcknowledgeableMessage<Bytes> message) {
      context.execute(() -> onMessage(message));
    }
  }

  SubscribedConsumer(
      Context context,
      StoredSubscriptions subscriptions,
      Host host,
      String stream,
      StoredConsumer found) {
    super(context, subscriptions.topics(), host, found.key(), stream, found.config());
    if (trimming().isWorkQueue()
        && !found.definition().options().text().isEmpty()
        && !found
            .definition()
            .subjects()
            .equals(config.subjectsIn(found.stream(), context.names))) {
      throw ApiError.invalid(
          "a gateway of release 1.2 has created this consumer of a work queue; update the"
              + " consumer");
    }
    this.subscriptions = subscriptions;
    this.commits =
        new Commits(
            context,
            () ->
                hasEnded()
                    ? CompletableFuture.failedFuture(new CancellationException())
                    : context.durable.commit(key.topic(), key.name()));
    this.initial = config;
    this.isBeforeStart =
        found.definition().generation().changes() == 1 && config.startsAfter(found.floor() + 1);
    this.revision = found.definition().options().revision();
    this.generation = found.definition().generation();
    this.subjects = found.definition().filter();
    this.isSelective = config.isSelectiveIn(found.stream());
    this.lastOffset = found.sequences().last();
    this.duplicates = found.sequences().duplicates();
    this.lag = found.lag();
    this.member =
        found
            .topic()
            .consumer(key.name())
            .retry(config.maxAttempts(), Duration.ZERO)
            .maxUnacknowledged(config.maxAckPending())
            .onMissed(count -> context.execute(() -> onMissed(count)))
            .startAcknowledging(new Handler());
    context.after(
        member.ended(),
        (done, failure) -> {
          if (!hasLeft) {
            var unused = refresh(true);
          }
        });
  }

  /** Leaves the subscription, but keeps the pulls until {@link #end} tells them why. */
  CompletionStage<?> leave() {
    hasLeft = true;
    return onEnd();
  }

  private void onMessage(AcknowledgeableMessage<Bytes> message) {
    lastOffset = Math.max(lastOffset, message.offset());
    isBeforeStart &= config.startsAfter(message.offset());
    outlook = null;
    if (deliveries.onArrived(message)) {
      return;
    }
    if (hasEnded() || hasLeft || isPaused) {
      message.release();
    } else if (!subjects.test(message.subject())) {
      // Either the member or the configuration has yet to follow a change of the filter.
      context.schedule(RECENT_MS, message::release);
      if (Context.nowMs() - reportedMs >= RECENT_MS) {
        var unused = refresh(false);
      }
    } else if (!config.accepts(ConvertedEvent.subjectOf(message))
        || isBeforeStart
        || (deliveries.isAcknowledged(message) && trimming().isWorkQueue())) {
      message.acknowledge();
    } else {
      held.add(new Held(message, Context.nowMs()));
      wake();
    }
  }

  @Override
  @Nullable Message<Bytes> peek() {
    while (!held.isEmpty() && isPurged(held.getFirst().message)) {
      held.remove().message.acknowledge();
      outlook = null;
    }
    // A busy consumer goes on until nothing is open, or a limit of either configuration matters.
    isDraining |=
        config.maxAttempts() != initial.maxAttempts()
            || (isOutdated()
                && (deliveries.size() == 0
                    || deliveries.size() + outlook().failed()
                        >= Math.min(config.maxAckPending(), initial.maxAckPending())));
    if (held.isEmpty() || isDraining) {
      return null;
    }
    Outlook known = outlook();
    // The member applies the whole limit, of which each gateway has only its share.
    isLimited =
        !known.ownsAll()
            && held.getFirst().message.attempt() == 1
            && deliveries.size() + known.failed()
                >= Math.max(
                    1, (long) config.maxAckPending() * known.buckets() / BucketOffsets.BUCKETS);
    if (isLimited) {
      return null;
    } else if (undelivered <= 1
        && known.ownsAll()
        && !known.hasReadAll()
        && Context.nowMs() - held.getFirst().sinceMs < END_MS) {
      context.schedule(END_MS / 20, this::wake);
      return null;
    }
    return held.getFirst().message;
  }

  private boolean isOutdated() {
    return config.maxAttempts() != initial.maxAttempts()
        || config.maxAckPending() != initial.maxAckPending();
  }

  private Outlook outlook() {
    if (outlook == null) {
      outlook = currentOutlook();
      undelivered =
          Math.max(held.size(), outlook.waiting() + outlook.running() - deliveries.size());
    }
    return outlook;
  }

  private Outlook currentOutlook() {
    return context.durable.outlookOf(key.topic(), key.name());
  }

  /** Programs stop at 0, so it says that only if it is certain. */
  @Override
  long pendingAfter(Message<Bytes> event) {
    Outlook known = outlook();
    long unread =
        isSelective
            ? 0
            : duplicates.eventsIn(Math.max(streamSequence(), event.offset()) + 1, lastOffset);
    return Math.max(
        undelivered - 1, known.ownsAll() && known.hasReadAll() ? 0 : Math.max(1, unread));
  }

  @Override
  boolean take(Receiver receiver, AckSubject subject, long nowMs) {
    AcknowledgeableMessage<Bytes> message = held.remove().message;
    undelivered--;
    return config.isAcknowledged()
        ? deliveries.startDeadline(
            MessageId.of(subject),
            subject.consumerSequence(),
            message,
            receiver.subscriber().client,
            config)
        : message.acknowledge();
  }

  @Override
  boolean settle(AckSubject subject, String body) {
    boolean isApplied = deliveries.settle(subject, body, config);
    if (deliveries.hasLate() && !isApplied) {
      usedMs = Context.nowMs(); // The acknowledgement waits for its event.
    }
    if (!isApplied || isDraining || isLimited) {
      wake();
    }
    if (trimming().removesFinished() && trimming().maxEvents() > 0) {
      var unused = commit(); // A publisher may be waiting for the room.
    }
    return isApplied;
  }

  private @Nullable AcknowledgeableMessage<Bytes> takeHeld(MessageId id) {
    for (Iterator<Held> all = held.iterator(); all.hasNext(); ) {
      AcknowledgeableMessage<Bytes> message = all.next().message;
      if (MessageId.of(message).equals(id)) {
        all.remove();
        return message;
      }
    }
    return null;
  }

  @Override
  CompletionStage<?> commit() {
    return commits.request();
  }

  @Override
  PullQueue.Supply supply(long nowMs) {
    outlook = null;
    if (!held.isEmpty() || isPaused) {
      return PullQueue.Supply.EXPECTED;
    } else if (config.isPush() || pulls.size() == 0) {
      return PullQueue.Supply.DRAINED;
    }
    Outlook known = currentOutlook();
    if (known.running() > deliveries.size() || (!known.ownsAll() && nowMs - startMs < START_MS)) {
      return PullQueue.Supply.EXPECTED;
    } else if (known.waiting() > 0) {
      return known.running() + known.failed() > 0
          ? PullQueue.Supply.BLOCKED
          : PullQueue.Supply.EXPECTED;
    } else if (deliveries.hasKeys() && !pulls.asksForEnd()) {
      return PullQueue.Supply.BLOCKED; // The next event of such a key could not join the batch.
    } else if (known.ownsAll() || !pulls.asksForEnd()) {
      return known.hasReadAll() ? PullQueue.Supply.DRAINED : PullQueue.Supply.EXPECTED;
    } else if (nowMs - lagMs >= RECENT_MS) {
      if (nowMs - reportedMs >= RECENT_MS) {
        var unused = refresh(false);
      }
      return PullQueue.Supply.EXPECTED;
    }
    return lag > known.running() + known.failed()
        ? PullQueue.Supply.ELSEWHERE
        : PullQueue.Supply.DRAINED;
  }

  @Override
  void maintain(long nowMs) {
    if (nowMs - sweptMs < PullQueue.QUIET_MS && !isPaused) {
      return;
    }
    sweptMs = nowMs;
    if (knownPurged < purged()) {
      knownPurged = purged();
      context.schedule(PURGE_MS, this::dropPurgedFailures);
    }
    if (!held.isEmpty() && nowMs - held.getFirst().sinceMs >= MAX_HOLD_MS) {
      releaseHeld();
    }
    deliveries.sweep(nowMs, this::isPurged);
    long idleMs = config.expiresMs() > 0 ? Math.min(IDLE_MS, config.expiresMs()) : IDLE_MS;
    if ((nowMs - usedMs >= idleMs || isDraining || isOutdated())
        && !commits.isRunning()
        && deliveries.abandon(nowMs)) {
      end(PULL_AGAIN);
      return;
    }
    if (isPaused != (nowMs - usedMs >= IDLE_MS)) {
      isPaused = !isPaused;
      startMs = nowMs;
      context.durable.pause(key.topic(), key.name(), isPaused);
      releaseHeld();
    }
    if (nowMs - reportedMs >= REPORT_MS) {
      var unused = refresh(false);
    }
  }

  /**
   * A purged message would keep its place until its next attempt. A new member does not read it.
   */
  private void dropPurgedFailures() {
    if (!hasEnded() && currentOutlook().failed() > 0) {
      end(PULL_AGAIN);
    }
  }

  /** Asks the keepers for the subscription, and ends if that is gone or the member has failed. */
  CompletionStage<?> refresh(boolean hasFailed) {
    reportedMs = Context.nowMs();
    if (hasEnded()) {
      return stopped;
    }
    return Context.inBackground(() -> subscriptions.load(key))
        .handleAsync(
            (found, failure) -> {
              if (failure != null && ApiError.of(ApiStages.cause(failure)).isNotFound()) {
                end(DELETED);
              } else if (hasFailed) {
                end(PULL_AGAIN);
              } else if (failure == null) {
                onReport(found);
              }
              return true;
            },
            context::execute);
  }

  /**
   * Applies a status report of the keepers. A change of the configuration leaves the open
   * deliveries and their deadlines, because programs declare their consumers at each start.
   */
  void onReport(StoredConsumer found) {
    lastOffset = Math.max(lastOffset, found.sequences().last());
    duplicates = found.sequences().duplicates();
    isBeforeStart &= config.startsAfter(found.floor() + 1);
    lag = found.lag();
    lagMs = Context.nowMs();
    wake();
    deliveries.open.keySet().removeIf(id -> id.sequence() > 0 && id.sequence() <= found.floor());
    Definition definition = found.definition();
    boolean hasNewFilter = !found.config().hasFiltersOf(config);
    if (generation.replaces(definition.generation())
        && definition.options().revision() < revision) {
      return; // A later report has overtaken it.
    } else if (!definition.generation().equals(generation)
        && !(hasNewFilter
            && trimming().isWorkQueue()
            && definition.options().revision() > revision)) {
      end(PULL_AGAIN);
      return;
    } else if (definition.options().revision() < revision) {
      return;
    }
    generation = definition.generation();
    subjects = definition.filter();
    if (hasNewFilter) {
      releaseHeld();
    }
    if (!found.config().equals(config)) {
      revision = definition.options().revision();
      config = found.config();
      isSelective = config.isSelectiveIn(found.stream());
      if (config.isPush()) {
        pulls.endAll(
            PULL_AGAIN); // Its subscribers are bound again, with the new subject and heartbeat.
      }
      host.onReconfigured(this);
    }
  }

  @Override
  Progress progress() {
    // A message that waits for its next attempt is still unacknowledged.
    int waiting = (int) held.stream().filter(one -> one.message.attempt() > 1).count();
    return progress(
        deliveries.open.isEmpty() ? Long.MAX_VALUE : deliveries.open.firstEntry().getValue(),
        deliveries.size() + waiting + currentOutlook().failed(),
        deliveries.redelivered(),
        held.size());
  }

  private void releaseHeld() {
    held.forEach(one -> one.message.release());
    held.clear();
  }

  @Override
  CompletionStage<?> onEnd() {
    CompletionStage<?> left = member.stop();
    releaseHeld();
    deliveries.releaseAll();
    return left;
  }
}
