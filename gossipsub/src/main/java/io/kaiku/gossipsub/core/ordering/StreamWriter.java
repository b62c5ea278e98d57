package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;

/**
 * The publisher's end of one stream: collects events, and seals them into numbered batches. Events
 * are numbered when they are sealed. Only {@link #onFinished} and {@link #isIdle} are thread-safe,
 * so that a result need not wait while a batch is signed.
 */
public final class StreamWriter {
  private static final long LINGER_NANOS = 1_000_000;

  private final String topic;
  private final MessageAuthor author;
  private final Bytes epoch;
  private final List<Batch.Entry> entries = new ArrayList<>();

  private int bytes;
  private long next = 1;
  private long startTimeMs;
  private long previousTimeMs;
  private Bytes previousLink = Bytes.EMPTY;
  private final AtomicInteger unfinished = new AtomicInteger();
  private long sentNanos;

  /** Starts a stream with a new epoch. */
  public StreamWriter(String topic, MessageAuthor author, RandomGenerator random) {
    this(
        topic,
        author,
        Bytes.wrap(
            ByteBuffer.allocate(StreamId.EPOCH_BYTES)
                .putLong(author.lastSeqno())
                .putLong(random.nextLong())
                .array()));
  }

  /** Starts a stream that is never gossiped, with an epoch that the caller has made unique. */
  public StreamWriter(String topic, MessageAuthor author, Bytes epoch) {
    this.topic = topic;
    this.author = author;
    this.epoch = epoch;
  }

  /**
   * Returns whether an event may be added to the open batch. The first event always may.
   *
   * @param maxBytes the most bytes that the topic's peers accept in a message
   */
  public boolean fits(Batch.Entry entry, int maxBytes) {
    return entries.isEmpty()
        || (entries.size() < Batch.MAX_EVENTS
            && bytes + entry.encodedSize() <= Math.min(Batch.MAX_BYTES, maxBytes));
  }

  /** Adds an event that {@link #fits}. */
  public void add(Batch.Entry entry) {
    entries.add(entry);
    bytes += entry.encodedSize();
  }

  /**
   * Returns how long the open batch should wait for further events; 0 if it is due.
   *
   * <p>It waits only while an earlier batch has no result, and for at most a millisecond after the
   * last one was sent. An idle topic therefore adds no delay, and a busy one needs few signatures
   * however long the round trips are.
   */
  public long lingerNanos(long nowNanos) {
    return isIdle() ? 0 : Math.max(0, sentNanos + LINGER_NANOS - nowNanos);
  }

  /** Records that a sealed batch has been passed to the router. */
  public void onSent(long nowNanos) {
    unfinished.incrementAndGet();
    sentNanos = nowNanos;
  }

  /** Records the result of a batch. */
  public void onFinished() {
    unfinished.decrementAndGet();
  }

  /** Returns whether every sent batch has its result. */
  public boolean isIdle() {
    return unfinished.get() == 0;
  }

  /** Numbers and signs the open batch, which must not be empty, and opens the next. */
  public GossipMessage seal(SignaturePolicy policy, boolean traced, long nowMs) {
    long timeMs = Math.max(nowMs, previousTimeMs);
    if (next == 1) {
      startTimeMs = timeMs;
      previousTimeMs = timeMs;
    }
    var header = new Batch.Header(epoch, next, timeMs, previousTimeMs, startTimeMs, previousLink);
    GossipMessage message = author.createBatch(topic, header, entries, policy, traced);
    next += entries.size();
    previousTimeMs = timeMs;
    previousLink = policy == SignaturePolicy.STRICT_SIGN ? message.link() : Bytes.EMPTY;
    entries.clear();
    bytes = 0;
    return message;
  }
}
