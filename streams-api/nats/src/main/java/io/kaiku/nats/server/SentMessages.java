package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.Message;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The messages that a {@link SubscribedConsumer} has sent, and their acknowledgements. */
final class SentMessages {
  /**
   * The settled messages whose repeated acknowledgement is still confirmed. A work queue does not
   * deliver them again either, although a change of the filter discards their acknowledgements.
   */
  private static final int MAX_SETTLED = 4_096;

  private static final int MAX_LATE = 4_096;
  private static final int MAX_OPEN = 2 * MAX_LATE;

  /** How long a late acknowledgement is kept. This outlasts the leases of a crashed gateway. */
  private static final long LATE_MS = 15_000;

  /** Removes and returns an event that has arrived again, but has not been sent. */
  private final Function<MessageId, @Nullable AcknowledgeableMessage<Bytes>> unsent;

  private final Map<MessageId, Sent> unacknowledged = new HashMap<>();

  /**
   * The first delivery of each message that is not settled for good, in their order. Unlike {@link
   * #unacknowledged}, it keeps those whose deadline has passed.
   */
  final SequencedMap<MessageId, Long> open = new LinkedHashMap<>();

  /** Whether each has been acknowledged, and not terminated. */
  private final SequencedMap<MessageId, Boolean> settled = new LinkedHashMap<>();

  private final Map<MessageId, Late> late = new HashMap<>();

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
      return new MessageId(event.offset(), JetStreamConsumer.timeNanosOf(event));
    }

    static MessageId of(AckSubject subject) {
      return new MessageId(
          subject.streamSequence() > 0 ? subject.streamSequence() : -subject.consumerSequence(),
          subject.timeNanos());
    }
  }

  SentMessages(Function<MessageId, @Nullable AcknowledgeableMessage<Bytes>> unsent) {
    this.unsent = unsent;
  }

  /** Returns the number of messages whose deadline is running. */
  int size() {
    return unacknowledged.size();
  }

  int redelivered() {
    return (int)
        unacknowledged.values().stream().filter(sent -> sent.message.attempt() > 1).count();
  }

  boolean hasKeys() {
    return unacknowledged.values().stream().anyMatch(sent -> !sent.message.key().isEmpty());
  }

  boolean hasLate() {
    return !late.isEmpty();
  }

  boolean isAcknowledged(Message<Bytes> event) {
    return settled.getOrDefault(MessageId.of(event), false);
  }

  /**
   * Takes note of an event from the member, and returns whether a late acknowledgement has settled
   * it.
   */
  boolean onArrived(AcknowledgeableMessage<Bytes> message) {
    var id = MessageId.of(message);
    unacknowledged.remove(id); // Its earlier attempt has timed out.
    Late acknowledgement = late.isEmpty() ? null : late.remove(id);
    if (acknowledgement != null) {
      var unused = apply(id, message, acknowledgement.body);
    }
    return acknowledgement != null;
  }

  /** Forgets what has timed out, and acknowledges the messages that have been purged. */
  void sweep(long nowMs, Predicate<Message<Bytes>> isPurged) {
    unacknowledged
        .values()
        .removeIf(
            sent ->
                nowMs > sent.deadlineMs
                    || (isPurged.test(sent.message) && sent.message.acknowledge()));
    late.values().removeIf(acknowledgement -> nowMs - acknowledgement.sinceMs >= LATE_MS);
  }

  /** Fails all messages if all their clients have gone, and returns whether that is so. */
  boolean abandon(long nowMs) {
    if (!unacknowledged.values().stream().allMatch(sent -> sent.client.session.isClosed())) {
      return false;
    }
    // The attempts count, because a message may have crashed its client.
    unacknowledged
        .values()
        .forEach(
            sent ->
                sent.message.retryAfter(
                    Duration.ofMillis(sent.deadlineMs - nowMs), "its NATS client has gone"));
    return true;
  }

  void releaseAll() {
    unacknowledged.values().forEach(sent -> sent.message.release());
    unacknowledged.clear();
  }

  /** Starts or extends the deadline of a message, and returns false if that is too late. */
  boolean startDeadline(
      MessageId id,
      long delivery,
      AcknowledgeableMessage<Bytes> message,
      Client client,
      ConsumerConfig config) {
    long nowMs = Context.nowMs();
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

  /** Applies an acknowledgement of any kind, and returns false if that is too late. */
  boolean settle(AckSubject subject, String body, ConsumerConfig config) {
    var id = MessageId.of(subject);
    Long first = open.get(id);
    if (config.acknowledgesEarlier() && isPositive(body) && first != null) {
      // The subject may have the number that another gateway has given to the message.
      Sent latest = unacknowledged.get(id);
      long here = latest == null ? first : latest.consumerSequence;
      settleEarlier(id, Math.min(subject.consumerSequence(), here), body, config);
    }
    return settle(id, body, config);
  }

  /** Messages of different keys can overtake each other, so "earlier" refers to the deliveries. */
  private void settleEarlier(MessageId id, long delivery, String body, ConsumerConfig config) {
    List<MessageId> earlier =
        open.entrySet().stream()
            .takeWhile(first -> first.getValue() < delivery)
            .map(Map.Entry::getKey)
            .filter(other -> !other.equals(id))
            .toList();
    earlier.forEach(other -> settle(other, body, config));
  }

  private boolean settle(MessageId id, String body, ConsumerConfig config) {
    long nowMs = Context.nowMs();
    Sent sent = unacknowledged.get(id);
    if (sent == null || nowMs > sent.deadlineMs) {
      unacknowledged.remove(id);
      return !config.isAcknowledged() || settled.containsKey(id) || settleLate(id, body, nowMs);
    } else if (body.equals("+WPI")) {
      return startDeadline(id, sent.consumerSequence, sent.message, sent.client, config);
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
    AcknowledgeableMessage<Bytes> message = unsent.apply(id);
    if (message != null) {
      return apply(id, message, body);
    }
    if (late.size() < MAX_LATE) {
      late.put(id, new Late(body, nowMs));
    }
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
      if (settled.put(id, isPositive(body)) == null && settled.size() > MAX_SETTLED) {
        settled.pollFirstEntry();
      }
    } else if (!isInTime && isPositive(body) && late.size() < MAX_LATE) {
      late.put(id, new Late(body, Context.nowMs())); // Its deadline has only just passed.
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
}
