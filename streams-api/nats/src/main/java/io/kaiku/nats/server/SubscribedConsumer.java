package io.kaiku.nats.server;

import io.kaiku.durable.core.consume.SubscriptionMember.Outlook;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.AcknowledgingHandler;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.GatewayHandler;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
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

  private static final long COMMIT_TIMEOUT_MS = 10_000;

  /**
   * The settled messages whose repeated acknowledgement is still confirmed. A work queue does not
   * deliver them again either, although a change of the filter discards their acknowledgements.
   */
  private static final int MAX_SETTLED = 4_096;

  private static final int MAX_LATE = 4_096;
  private static final int MAX_OPEN = 2 * MAX_LATE;

  /** How long a late acknowledgement is kept. This outlasts the leases of a crashed gateway. */
  private static final long LATE_MS = 15_000;

  private final ConsumerApi api;
  private final DurableConsumer member;

  /** The configuration whose limits the member has, which cannot change. */
  private final ConsumerConfig initial;

  private final Deque<Held> held = new ArrayDeque<>();
  private final Map<MessageId, Sent> unacknowledged = new HashMap<>();

  /**
   * The first delivery of each message that is not settled for good, in their order. Unlike {@link
   * #unacknowledged}, it keeps those whose deadline has passed.
   */
  final SequencedMap<MessageId, Long> open = new LinkedHashMap<>();

  private final SequencedSet<MessageId> settled = new LinkedHashSet<>();
  private final Map<MessageId, Late> late = new HashMap<>();
  Generation generation;

  /** The subjects of the subscription in the report from which the configuration is. */
  private SubjectFilter subjects;

  private boolean isSelective;
  private long startMs = Gateway.nowMs();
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

  /** The commit that is under way, and the one that follows it for later acknowledgements. */
  private @Nullable CompletableFuture<Void> commit;

  private @Nullable CompletableFuture<Void> nextCommit;

  private record Held(AcknowledgeableMessage<Bytes> message, long sinceMs) {}

  /** An acknowledgement that waits for its event to arrive again. */
  private record Late(String body, long sinceMs) {}

  private record Sent(
      AcknowledgeableMessage<Bytes> message,
      Client client,
      long consumerSequence,
      long deadlineMs) {}

  /** Names an event, so that the late acknowledgement of one attempt settles the next. */
  record MessageId(long sequence, long timeNanos) {
    /**
     * Returns the ID of an event that has an offset. Without an offset, the ID matches no delivery.
     */
    static MessageId of(Message<?> event) {
      return new MessageId(event.offset(), timeNanosOf(event));
    }

    static MessageId of(AckSubject subject) {
      return new MessageId(
          subject.streamSequence() > 0 ? subject.streamSequence() : -subject.consumerSequence(),
          subject.timeNanos());
    }
  }

  /** In NATS, a message counts towards {@code max_ack_pending} until it is settled for good. */
  private final class Handler implements AcknowledgingHandler<Bytes>, GatewayHandler {
    @Override
    public void on(AcknowledgeableMessage<Bytes> message) {
      gateway.execute(() -> onMessage(message));
    }
  }

  SubscribedConsumer(
      Gateway gateway,
      ConsumerApi api,
      Consumers.Key key,
      String stream,
      ConsumerApi.Durable found) {
    super(gateway, key, stream, found.config());
    this.api = api;
    this.initial = config;
    this.isBeforeStart =
        found.definition().generation().changes() == 1 && config.startsAfter(found.floor() + 1);
    this.revision = found.definition().options().revision();
    this.generation = found.definition().generation();
    this.subjects = new SubjectFilter(found.definition().subjects());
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
            .onMissed(count -> gateway.execute(() -> onMissed(count)))
            .startAcknowledging(new Handler());
    gateway.after(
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
    unacknowledged.remove(MessageId.of(message)); // Its earlier attempt has timed out.
    Late acknowledgement = late.isEmpty() ? null : late.remove(MessageId.of(message));
    if (acknowledgement != null) {
      var unused = apply(MessageId.of(message), message, acknowledgement.body);
    } else if (hasEnded() || hasLeft || isPaused) {
      message.release();
    } else if (!subjects.test(message.subject())) {
      // Either the member or the configuration has yet to follow a change of the filter.
      gateway.schedule(RECENT_MS, message::release);
      if (Gateway.nowMs() - reportedMs >= RECENT_MS) {
        var unused = refresh(false);
      }
    } else if (!config.accepts(ConvertedEvent.subjectOf(message))
        || isBeforeStart
        || (settled.contains(MessageId.of(message))
            && message.attempt() == 1
            && trimming().isWorkQueue())) {
      message.acknowledge();
    } else {
      held.add(new Held(message, Gateway.nowMs()));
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
                && (unacknowledged.isEmpty()
                    || unacknowledged.size() + outlook().failed()
                        >= Math.min(config.maxAckPending(), initial.maxAckPending())));
    if (held.isEmpty() || isDraining) {
      return null;
    }
    Outlook known = outlook();
    // The member applies the whole limit, of which each gateway has only its share.
    isLimited =
        !known.ownsAll()
            && held.getFirst().message.attempt() == 1
            && unacknowledged.size() + known.failed()
                >= Math.max(
                    1, (long) config.maxAckPending() * known.buckets() / BucketOffsets.BUCKETS);
    if (isLimited) {
      return null;
    } else if (undelivered <= 1
        && known.ownsAll()
        && !known.hasReadAll()
        && Gateway.nowMs() - held.getFirst().sinceMs < END_MS) {
      gateway.schedule(END_MS / 20, this::wake);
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
      outlook = api.outlookOf(key);
      undelivered =
          Math.max(held.size(), outlook.waiting() + outlook.running() - unacknowledged.size());
    }
    return outlook;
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
        ? startDeadline(
            MessageId.of(subject),
            subject.consumerSequence(),
            message,
            receiver.subscriber().client,
            nowMs)
        : message.acknowledge();
  }

  private boolean startDeadline(
      MessageId id,
      long delivery,
      AcknowledgeableMessage<Bytes> message,
      Client client,
      long nowMs) {
    long waitMs = config.ackWaitMs(message.attempt());
    boolean isOpen = message.extendDeadline(Duration.ofMillis(waitMs));
    if (isOpen) {
      settled.remove(id);
      open.putIfAbsent(id, delivery);
      if (open.size() > MAX_OPEN) {
        open.pollFirstEntry();
      }
      unacknowledged.put(id, new Sent(message, client, delivery, nowMs + waitMs));
    }
    return isOpen;
  }

  @Override
  boolean settle(AckSubject subject, String body) {
    var id = MessageId.of(subject);
    long nowMs = Gateway.nowMs();
    Long first = open.get(id);
    if (config.acknowledgesEarlier() && isPositive(body) && first != null) {
      // The subject may have the number that another gateway has given to the message.
      Sent latest = unacknowledged.get(id);
      long here = latest == null ? first : latest.consumerSequence;
      settleEarlier(id, Math.min(subject.consumerSequence(), here), body, nowMs);
    }
    return settle(id, body, nowMs);
  }

  /** Messages of different keys can overtake each other, so "earlier" refers to the deliveries. */
  private void settleEarlier(MessageId id, long delivery, String body, long nowMs) {
    List<MessageId> earlier =
        open.entrySet().stream()
            .takeWhile(first -> first.getValue() < delivery)
            .map(Map.Entry::getKey)
            .filter(other -> !other.equals(id))
            .toList();
    earlier.forEach(other -> settle(other, body, nowMs));
  }

  private boolean settle(MessageId id, String body, long nowMs) {
    Sent sent = unacknowledged.get(id);
    if (sent == null || nowMs > sent.deadlineMs) {
      unacknowledged.remove(id);
      return !config.isAcknowledged() || settled.contains(id) || settleLate(id, body, nowMs);
    } else if (body.equals("+WPI")) {
      return startDeadline(id, sent.consumerSequence, sent.message, sent.client, nowMs);
    }
    return apply(id, sent.message, body);
  }

  /**
   * Applies the acknowledgement of an attempt that has timed out, or was made elsewhere, to the
   * next one. Otherwise a handler that always takes too long would never finish its event.
   */
  private boolean settleLate(MessageId id, String body, long nowMs) {
    if (!isPositive(body) && !body.startsWith("+TERM")) {
      return false;
    }
    for (Iterator<Held> all = held.iterator(); all.hasNext(); ) {
      AcknowledgeableMessage<Bytes> message = all.next().message;
      if (MessageId.of(message).equals(id)) {
        all.remove();
        return apply(id, message, body);
      }
    }
    if (late.size() < MAX_LATE) {
      late.put(id, new Late(body, nowMs));
    }
    usedMs = nowMs;
    wake();
    return false;
  }

  private static boolean isPositive(String body) {
    return body.isEmpty() || body.equals("+ACK") || body.equals("+OK");
  }

  private boolean apply(MessageId id, AcknowledgeableMessage<Bytes> message, String body) {
    boolean isInTime;
    if (isPositive(body)) {
      isInTime = message.acknowledge();
    } else if (body.startsWith("-NAK")) {
      isInTime =
          message.retryAfter(
              delayOf(body.substring("-NAK".length())), "a NATS client has rejected it");
    } else if (body.startsWith("+TERM")) {
      String reason = body.substring("+TERM".length()).strip();
      isInTime = message.giveUp(reason.isEmpty() ? "a NATS client has terminated it" : reason);
    } else {
      return false;
    }
    unacknowledged.remove(id);
    if (isInTime && !body.startsWith("-NAK")) {
      open.remove(id);
      if (settled.add(id) && settled.size() > MAX_SETTLED) {
        settled.removeFirst();
      }
    } else if (!isInTime && isPositive(body) && late.size() < MAX_LATE) {
      late.put(id, new Late(body, Gateway.nowMs())); // Its deadline has only just passed.
    }
    if (isDraining || isLimited) {
      wake();
    }
    if (trimming().removesFinished() && trimming().maxEvents() > 0) {
      var unused = commit(); // A publisher may be waiting for the room.
    }
    return isInTime;
  }

  /**
   * Returns the delay of a negative acknowledgement. Like nats-server, it ignores a malformed one.
   */
  private static Duration delayOf(String options) {
    try {
      return Duration.ofMillis(
          Math.min(
              Json.millis(Json.parse(Bytes.utf8(options)), "delay"),
              Duration.ofDays(1).toMillis()));
    } catch (ApiError e) {
      return Duration.ZERO;
    }
  }

  @Override
  CompletionStage<?> commit() {
    if (commit == null) {
      return startCommit();
    }
    if (nextCommit == null) {
      nextCommit = new CompletableFuture<>();
    }
    return nextCommit;
  }

  private CompletableFuture<Void> startCommit() {
    CompletableFuture<Void> started =
        hasEnded()
            ? CompletableFuture.failedFuture(new CancellationException())
            : api.commit(key).orTimeout(COMMIT_TIMEOUT_MS, TimeUnit.MILLISECONDS);
    commit = started;
    gateway.after(
        started,
        (done, failure) -> {
          CompletableFuture<Void> waiting = nextCommit;
          commit = null;
          nextCommit = null;
          if (waiting != null) {
            var unused =
                startCommit()
                    .handle(
                        (none, cause) ->
                            cause == null
                                ? waiting.complete(null)
                                : waiting.completeExceptionally(cause));
          }
        });
    return started;
  }

  @Override
  PullQueue.Supply supply(long nowMs) {
    outlook = null;
    if (!held.isEmpty() || isPaused) {
      return PullQueue.Supply.EXPECTED;
    } else if (config.isPush() || pulls.size() == 0) {
      return PullQueue.Supply.DRAINED;
    }
    Outlook known = api.outlookOf(key);
    if (known.running() > unacknowledged.size()
        || (!known.ownsAll() && nowMs - startMs < START_MS)) {
      return PullQueue.Supply.EXPECTED;
    } else if (known.waiting() > 0) {
      return known.running() + known.failed() > 0
          ? PullQueue.Supply.BLOCKED
          : PullQueue.Supply.EXPECTED;
    } else if (unacknowledged.values().stream().anyMatch(sent -> !sent.message.key().isEmpty())
        && !pulls.asksForEnd()) {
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
      gateway.schedule(PURGE_MS, this::dropPurgedFailures);
    }
    if (!held.isEmpty() && nowMs - held.getFirst().sinceMs >= MAX_HOLD_MS) {
      releaseHeld();
    }
    unacknowledged
        .values()
        .removeIf(
            sent ->
                nowMs > sent.deadlineMs || (isPurged(sent.message) && sent.message.acknowledge()));
    long idleMs = config.expiresMs() > 0 ? Math.min(IDLE_MS, config.expiresMs()) : IDLE_MS;
    if ((nowMs - usedMs >= idleMs || isDraining || isOutdated())
        && commit == null
        && unacknowledged.values().stream().allMatch(sent -> sent.client.session.isClosed())) {
      // The attempts count, because a message may have crashed its client.
      unacknowledged
          .values()
          .forEach(
              sent ->
                  sent.message.retryAfter(
                      Duration.ofMillis(sent.deadlineMs - nowMs), "its NATS client has gone"));
      end(PULL_AGAIN);
      return;
    }
    late.values().removeIf(acknowledgement -> nowMs - acknowledgement.sinceMs >= LATE_MS);
    if (isPaused != (nowMs - usedMs >= IDLE_MS)) {
      isPaused = !isPaused;
      startMs = nowMs;
      api.pause(key, isPaused);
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
    if (!hasEnded() && api.outlookOf(key).failed() > 0) {
      end(PULL_AGAIN);
    }
  }

  /** Asks the keepers for the subscription, and ends if that is gone or the member has failed. */
  CompletionStage<?> refresh(boolean hasFailed) {
    reportedMs = Gateway.nowMs();
    if (hasEnded()) {
      return stopped;
    }
    return Gateway.inBackground(() -> api.load(key))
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
            gateway::execute);
  }

  /**
   * Applies a status report of the keepers. A change of the configuration leaves the open
   * deliveries and their deadlines, because programs declare their consumers at each start.
   */
  void onReport(ConsumerApi.Durable found) {
    lastOffset = Math.max(lastOffset, found.sequences().last());
    duplicates = found.sequences().duplicates();
    isBeforeStart &= config.startsAfter(found.floor() + 1);
    lag = found.lag();
    lagMs = Gateway.nowMs();
    wake();
    open.keySet().removeIf(id -> id.sequence > 0 && id.sequence <= found.floor());
    Definition definition = found.definition();
    boolean hasNewFilter = !found.config().hasFiltersOf(config);
    if (generation.replaces(definition.generation())
        && definition.options().revision() < revision) {
      return; // A later report has overtaken it.
    } else if (!definition.generation().equals(generation)
        && !(hasNewFilter && trimming().isWorkQueue())) {
      end(PULL_AGAIN);
      return;
    } else if (definition.options().revision() < revision) {
      return;
    }
    generation = definition.generation();
    subjects = new SubjectFilter(definition.subjects());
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
      gateway.jetStream.consumers.pushes.put(key, stream, config);
    }
  }

  @Override
  Progress progress() {
    // A message that waits for its next attempt is still unacknowledged.
    int waiting = (int) held.stream().filter(one -> one.message.attempt() > 1).count();
    return progress(
        open.isEmpty() ? Long.MAX_VALUE : open.firstEntry().getValue(),
        unacknowledged.size() + waiting + api.outlookOf(key).failed(),
        (int) unacknowledged.values().stream().filter(sent -> sent.message.attempt() > 1).count(),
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
    unacknowledged.values().forEach(sent -> sent.message.release());
    unacknowledged.clear();
    return left;
  }
}
