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
import java.util.random.RandomGenerator;

/**
 * The publisher's end of one stream: collects events, and seals them into numbered batches. Events
 * are numbered when they are sealed. Not thread-safe.
 */
public final class StreamWriter {
  private final String topic;
  private final MessageAuthor author;
  private final Bytes epoch;
  private final List<Batch.Entry> entries = new ArrayList<>();

  private int bytes;
  private long next = 1;
  private long startTimeMs;
  private long previousTimeMs;
  private Bytes previousLink = Bytes.EMPTY;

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
    return fits(1, entry.encodedSize(), maxBytes);
  }

  /** Returns whether several events may be added. They always may if they are the first. */
  public boolean fits(int events, int encodedBytes, int maxBytes) {
    return entries.isEmpty()
        || (entries.size() + events <= Batch.MAX_EVENTS
            && bytes + encodedBytes <= Math.min(Batch.MAX_BYTES, maxBytes));
  }

  /** Adds an event that {@link #fits}. */
  public void add(Batch.Entry entry) {
    entries.add(entry);
    bytes += entry.encodedSize();
  }

  /** Gives the numbers of the last batch to the next, because no peer has kept that batch. */
  public void takeBack(Batch last) {
    next = last.first();
    previousTimeMs = last.header().previousTimeMs();
    previousLink = last.header().previousLink();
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
