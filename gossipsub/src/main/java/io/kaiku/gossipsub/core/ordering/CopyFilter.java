package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Prevents an event from being delivered twice, once in its batch and once as a plain copy.
 *
 * <p>A Kaiku publisher gives even gossipsub sequence numbers to copies and odd ones to all other
 * messages. A copy is dropped if a batch with the same or a later event has arrived. Otherwise, if
 * its stream is known, it waits for its batch, which has the attributes and keeps the order. Any
 * other message is delivered at once, and a batch that arrives later skips it.
 */
final class CopyFilter {

  /** How long a copy waits for its batch. */
  static final long HOLD_MS = 5_000;

  private static final long MAX_HELD_BYTES = 8 << 20;
  private static final int HELD_OVERHEAD_BYTES = 400;
  private static final int MAX_AUTHORS = 1_024;

  /**
   * How far beyond the last known event a copy of the same stream can be. Sequence numbers start at
   * the time in nanoseconds, so those of a later process are further away.
   */
  private static final long MAX_SEQNO_DISTANCE = 1L << 28;

  private final OrderingContext context;
  private final State state;

  /** The part of the filter that outlives the router. */
  static final class State {

    /**
     * The delivered plain messages that may duplicate an event of a later batch. The least recently
     * used entry comes first.
     */
    private final LinkedHashMap<Author, DeliveredCopies> delivered =
        new LinkedHashMap<>(16, 0.75f, true);

    /** The copies that wait for their batch, in the order of their arrival. */
    private final Map<Author, Deque<Held>> held = new LinkedHashMap<>();

    private long heldBytes;
  }

  private record Author(String topic, Bytes id) implements Comparable<Author> {

    static Author of(StreamId stream) {
      return new Author(stream.topic(), stream.author().bytes());
    }

    @Override
    public int compareTo(Author other) {
      int order = id.compareTo(other.id);
      return order != 0 ? order : topic.compareTo(other.topic);
    }
  }

  private record Held(long seqno, Bytes id, GossipMessage message, PeerId from, long sinceMs) {

    long cost() {
      return (long) message.encodedSize() + HELD_OVERHEAD_BYTES;
    }
  }

  CopyFilter(OrderingContext context, State state) {
    this.context = context;
    this.state = state;
  }

  /** Returns whether a plain message is a copy of an event in a known stream. */
  boolean isCopy(GossipMessage message) {
    Bytes author = message.from();
    StreamTable.Source source =
        author == null || !message.mayBeCopy()
            ? null
            : context.streams.source(message.topic(), author);
    return source != null && reaches(source, seqnoOf(message), MAX_SEQNO_DISTANCE);
  }

  /** Delivers, holds or drops a valid plain message. */
  void onMessage(Bytes id, GossipMessage message, PeerId from) {
    Bytes authorId = message.from();
    if (authorId == null || !message.mayBeCopy()) {
      context.router.deliverPlain(id, message, from);
      return;
    }
    var author = new Author(message.topic(), authorId);
    var copy = new Held(seqnoOf(message), id, message, from, context.nowMs());
    StreamTable.Source source = context.streams.source(author.topic, authorId);
    if (source == null || !reaches(source, copy.seqno, MAX_SEQNO_DISTANCE)) {
      deliver(author, copy);
    } else if (!reaches(source, copy.seqno, 0)) {
      state.held.computeIfAbsent(author, unused -> new ArrayDeque<>()).add(copy);
      state.heldBytes += copy.cost();
      if (source.copiesOnly || state.heldBytes > MAX_HELD_BYTES) {
        release(author);
      }
    }
  }

  /** Drops the waiting copies that a new batch of a stream has made unnecessary. */
  void onBatch(NumberedStream stream) {
    stream.source.copiesOnly = false;
    Deque<Held> waiting = state.held.isEmpty() ? null : state.held.get(Author.of(stream.id));
    if (waiting != null) {
      while (!waiting.isEmpty() && reaches(stream.source, waiting.element().seqno, 0)) {
        state.heldBytes -= waiting.remove().cost();
      }
      if (waiting.isEmpty()) {
        state.held.remove(Author.of(stream.id));
      }
    }
  }

  /** Delivers the copies of the authors whose batches are overdue. */
  void heartbeat() {
    state.held.entrySet().stream()
        .filter(entry -> context.nowMs() - entry.getValue().element().sinceMs >= HOLD_MS)
        .map(Map.Entry::getKey)
        .toList()
        .forEach(this::release);
  }

  /** Delivers the waiting copies of a topic that is about to be left. */
  void leave(String topic) {
    state.held.keySet().stream()
        .filter(author -> author.topic.equals(topic))
        .toList()
        .forEach(this::release);
  }

  /** Returns the events of a batch that were not delivered as copies, or null for all. */
  @Nullable BitSet undelivered(Batch batch) {
    DeliveredCopies delivered = deliveredOf(batch.stream());
    if (delivered == null || !delivered.hasAbove(batch.seqnoOf(0) - 1)) {
      return null;
    }
    BitSet included = new BitSet();
    for (int i = 0; i < batch.count(); i++) {
      included.set(i, !delivered.contains(batch.seqnoOf(i)));
    }
    return included;
  }

  /** Returns whether an event of a stream was delivered as a copy. */
  boolean hasDelivered(StreamId stream) {
    return countDelivered(stream, stream.seqnoFloor(), Long.MAX_VALUE) > 0;
  }

  /** Returns how many copies above one sequence number and up to another were delivered. */
  long countDelivered(StreamId stream, long afterSeqno, long lastSeqno) {
    DeliveredCopies delivered = deliveredOf(stream);
    return delivered == null ? 0 : delivered.count(afterSeqno, lastSeqno);
  }

  /**
   * Returns how far back a new stream is to be fetched. One that has been arriving as copies is not
   * traced back beyond the caches, because most of those events were delivered.
   */
  long limitWindow(StreamId stream, long windowMs) {
    return hasDelivered(stream)
        ? Math.min(windowMs, context.config.retentionMs() * 9 / 10)
        : windowMs;
  }

  private @Nullable DeliveredCopies deliveredOf(StreamId stream) {
    return state.delivered.isEmpty() ? null : state.delivered.get(Author.of(stream));
  }

  private void release(Author author) {
    StreamTable.Source source = context.streams.source(author.topic, author.id);
    if (source != null) {
      source.copiesOnly = true;
    }
    for (Held copy : Objects.requireNonNull(state.held.remove(author))) {
      state.heldBytes -= copy.cost();
      if (source == null || !reaches(source, copy.seqno, 0)) {
        deliver(author, copy);
      }
    }
  }

  private void deliver(Author author, Held copy) {
    DeliveredCopies delivered = state.delivered.get(author);
    if (delivered == null) {
      delivered = new DeliveredCopies();
      state.delivered.put(new Author(author.topic, author.id.compact()), delivered);
      if (state.delivered.size() > MAX_AUTHORS) {
        state.delivered.pollFirstEntry();
      }
    }
    delivered.add(copy.seqno);
    context.router.deliverPlain(copy.id, copy.message, copy.from);
  }

  /** Returns whether a number lies within a stream's known events, or at most a distance beyond. */
  private static boolean reaches(StreamTable.Source source, long seqno, long distance) {
    for (NumberedStream stream : source.streams.reversed()) {
      if (seqno > stream.id.seqnoFloor() && seqno - stream.highestSeqno <= distance) {
        return true;
      }
    }
    return false;
  }

  private static long seqnoOf(GossipMessage message) {
    return Objects.requireNonNull(message.seqno()).beLong(0);
  }
}
