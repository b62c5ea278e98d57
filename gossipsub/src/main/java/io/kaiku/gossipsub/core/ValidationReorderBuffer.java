package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.ValidationQueue.Pending;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A reorder buffer for validation results. Validators run concurrently; accepted messages are
 * released in arrival order, separately for each topic and author (for anonymous messages, each
 * forwarding peer). Other results need no order and normally take effect at once. A message that is
 * dropped without a result is reported as {@link GossipsubEvent.Missed} at its position in that
 * order.
 *
 * <p>Every position in the buffer belongs to a message in {@link ValidationQueue}, which bounds
 * their number.
 */
final class ValidationReorderBuffer {
  /** How many ids of dropped messages are kept, so that their copies are not counted again. */
  private static final int MAX_DROPPED = 16_384;

  /** The time without drops after which the ids of dropped messages are forgotten. */
  private static final long DROPPED_TTL_MS = 60_000;

  private final ObjLongConsumer<ValidationResult> results;
  private final Consumer<GossipsubEvent.Missed> gaps;
  private final Map<Key, Backlog> queues = new HashMap<>();
  private final Map<Long, Slot> byTicket = new HashMap<>();

  /**
   * The dropped messages by id. The value is the position after which the message will be reported
   * as missed, or null if it was reported at once.
   */
  private final LinkedHashMap<Key, @Nullable Slot> dropped = new LinkedHashMap<>();

  private long lastDropMs;

  /** An author or a message id within a topic; comparable, because remote peers choose it. */
  private record Key(String topic, Bytes bytes) implements Comparable<Key> {
    static Key ofSource(GossipMessage message, PeerId forwarder) {
      Bytes author = message.from();
      return new Key(message.topic(), author != null ? author : forwarder.bytes());
    }

    @Override
    public int compareTo(Key other) {
      int order = bytes.compareTo(other.bytes);
      return order != 0 ? order : topic.compareTo(other.topic);
    }
  }

  private static final class Slot {
    final long ticket;
    final int bytes;
    boolean done;
    @Nullable ValidationResult result;
    int missedAfter;

    Slot(Pending pending) {
      this.ticket = pending.ticket();
      this.bytes = pending.message().encodedSize();
    }
  }

  /**
   * The buffered messages of one author (or forwarding peer) in arrival order. Between calls, the
   * first message always lacks its result.
   */
  private static final class Backlog {
    final SequencedSet<Slot> slots = new LinkedHashSet<>();
    int accepted;
    long acceptedBytes;

    void account(Slot slot, int sign) {
      if (slot.result == ValidationResult.ACCEPT) {
        accepted += sign;
        acceptedBytes += (long) sign * slot.bytes;
      }
    }
  }

  /** A message without a result, and the accepted messages that wait behind it. */
  record Stall(long ticket, int accepted, long acceptedBytes) {}

  /**
   * Creates an empty buffer.
   *
   * @param results receives each result with its ticket, in order
   * @param gaps receives the reports of dropped messages, in the same order
   */
  ValidationReorderBuffer(
      ObjLongConsumer<ValidationResult> results, Consumer<GossipsubEvent.Missed> gaps) {
    this.results = results;
    this.gaps = gaps;
  }

  /**
   * Reserves a position in the delivery order for a message. The result of a message without a
   * position is passed on immediately.
   */
  void add(Pending pending) {
    Slot slot = new Slot(pending);
    byTicket.put(slot.ticket, slot);
    queues.computeIfAbsent(sourceOf(pending), source -> new Backlog()).slots.add(slot);
  }

  /**
   * Passes on a validation result. An acceptance is delayed until the earlier messages of the same
   * author have their results.
   */
  void complete(Pending pending, ValidationResult result) {
    Slot slot = byTicket.isEmpty() ? null : byTicket.get(pending.ticket());
    if (slot == null) {
      results.accept(result, pending.ticket());
    } else if (!slot.done) {
      Key source = sourceOf(pending);
      Backlog queue = Objects.requireNonNull(queues.get(source));
      if (result == ValidationResult.ACCEPT
          || slot.missedAfter > 0) { // the report of a missed message also keeps its position
        slot.done = true;
        slot.result = result;
        queue.account(slot, 1);
      } else {
        queue.slots.remove(slot);
        byTicket.remove(slot.ticket);
        results.accept(result, slot.ticket);
      }
      drain(source);
    }
  }

  /**
   * Returns the unvalidated message that delays the accepted messages of an author, or null if no
   * accepted message is waiting.
   */
  @Nullable Stall stallOf(GossipMessage message, PeerId forwarder) {
    Backlog queue = queues.get(Key.ofSource(message, forwarder));
    return queue == null || queue.accepted == 0
        ? null
        : new Stall(queue.slots.getFirst().ticket, queue.accepted, queue.acceptedBytes);
  }

  /** Reports a pending message as missed, and unblocks the messages behind it. */
  void abandon(Pending pending, long nowMs) {
    Slot slot = byTicket.get(pending.ticket());
    count(new Key(pending.message().topic(), pending.id()), slot, nowMs);
    if (slot != null) {
      slot.done = true;
      drain(sourceOf(pending));
    }
  }

  /** Reports a message that was not admitted as missed, after the pending ones of its source. */
  void drop(Bytes id, GossipMessage message, PeerId forwarder, long nowMs) {
    Backlog queue = queues.get(Key.ofSource(message, forwarder));
    count(new Key(message.topic(), id), queue == null ? null : queue.slots.getLast(), nowMs);
  }

  /**
   * Handles the admission of a copy of a message that was dropped earlier. If the drop has not been
   * reported as missed yet, that report is cancelled.
   */
  void onAdmitted(String topic, Bytes id) {
    Slot slot = dropped.isEmpty() ? null : dropped.remove(new Key(topic, id));
    if (slot != null) {
      slot.missedAfter--;
    }
  }

  void expire(long nowMs) {
    if (nowMs - lastDropMs > DROPPED_TTL_MS) {
      dropped.clear();
    }
  }

  private void count(Key id, @Nullable Slot after, long nowMs) {
    lastDropMs = nowMs;
    if (dropped.containsKey(id)) {
      return;
    }
    dropped.put(id, after);
    if (dropped.size() > MAX_DROPPED) {
      dropped.pollFirstEntry();
    }
    if (after == null) {
      gaps.accept(new GossipsubEvent.Missed(id.topic, 1));
    } else {
      after.missedAfter++;
    }
  }

  private void drain(Key source) {
    Backlog queue = Objects.requireNonNull(queues.get(source));
    while (!queue.slots.isEmpty() && queue.slots.getFirst().done) {
      Slot slot = queue.slots.removeFirst();
      queue.account(slot, -1);
      byTicket.remove(slot.ticket);
      if (slot.result != null) {
        results.accept(slot.result, slot.ticket);
      }
      if (slot.missedAfter > 0) {
        gaps.accept(new GossipsubEvent.Missed(source.topic, slot.missedAfter));
      }
    }
    if (queue.slots.isEmpty()) {
      queues.remove(source);
    }
  }

  private static Key sourceOf(Pending pending) {
    return Key.ofSource(pending.message(), pending.firstSource());
  }
}
