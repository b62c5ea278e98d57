package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The streams that this peer follows or writes, and the cache of their batches, within fixed
 * bounds.
 *
 * <p>Memory is shared by <em>sources</em>, the pairs of a topic and an author. A full cache evicts
 * from the source that uses the most, so one author cannot displace the batches of a quieter one.
 * Likewise, an author with many epochs displaces only its own streams.
 */
final class StreamTable {

  /** The most streams of one source. */
  static final int MAX_EPOCHS = 64;

  private final OrderingConfig config;
  private final PeerId self;
  private final ForgetListener onForgotten;
  private final PagePool pages = new PagePool();

  private final Map<StreamId, NumberedStream> streams = new HashMap<>();
  private final Map<String, Map<Bytes, Source>> topics = new LinkedHashMap<>();

  /** The streams of remote peers, and the local ones, with the longest silent first. */
  private final SequencedSet<NumberedStream> remote = new LinkedHashSet<>();

  private final SequencedSet<NumberedStream> local = new LinkedHashSet<>();

  private final TreeSet<Source> bySize =
      new TreeSet<>(
          Comparator.<Source>comparingLong(source -> source.rankedBytes)
              .thenComparingLong(source -> source.number));

  private long bytes;
  private long sourcesCreated;

  /** The streams of one author in one topic. */
  static final class Source {

    /** The streams, with the longest silent first. There is usually one. */
    final List<NumberedStream> streams = new ArrayList<>(1);

    /** The local time before which a forgotten stream of this source may have been delivered. */
    long forgottenMs = Long.MIN_VALUE;

    /** Whether plain copies have arrived without their batches, so that they are not held back. */
    boolean copiesOnly;

    private final long number;
    private long bytes;

    /** The size by which it is sorted. It follows {@link #bytes} within a sixteenth. */
    private long rankedBytes;

    private Source(long number) {
      this.number = number;
    }
  }

  /** Receives a stream whose position was dropped to stay within the limits. */
  @FunctionalInterface
  interface ForgetListener {

    /**
     * Called before the stream is removed.
     *
     * @param withSource whether its source is removed too
     */
    void onForget(NumberedStream stream, boolean withSource);
  }

  StreamTable(OrderingConfig config, PeerId self, ForgetListener onForgotten) {
    this.config = config;
    this.self = self;
    this.onForgotten = onForgotten;
  }

  @Nullable NumberedStream get(StreamId id) {
    return streams.get(id);
  }

  @Nullable Source source(String topic, Bytes author) {
    return topics.getOrDefault(topic, Collections.emptyMap()).get(author);
  }

  /** Returns the topics that have streams. */
  Set<String> topics() {
    return topics.keySet();
  }

  /** Returns a copy of the streams of a topic. */
  List<NumberedStream> streamsOf(String topic) {
    List<NumberedStream> found = new ArrayList<>();
    topics
        .getOrDefault(topic, Collections.emptyMap())
        .values()
        .forEach(source -> found.addAll(source.streams));
    return found;
  }

  /** Returns the streams that this peer writes. */
  Collection<NumberedStream> local() {
    return local;
  }

  /** Returns a stream, creating it if necessary, and marks it as the most recently active. */
  NumberedStream touch(StreamId id) {
    SequencedSet<NumberedStream> all = id.author().equals(self) ? local : remote;
    NumberedStream stream = streams.get(id);
    if (stream == null) {
      Source source =
          topics
              .computeIfAbsent(id.topic(), unused -> new LinkedHashMap<>(2))
              .computeIfAbsent(id.author().bytes(), unused -> new Source(++sourcesCreated));
      stream = new NumberedStream(id, source);
      streams.put(id, stream);
    }
    all.addLast(stream);
    stream.source.streams.remove(stream);
    stream.source.streams.addLast(stream);
    if (stream.source.streams.size() > MAX_EPOCHS) {
      forget(stream.source.streams.getFirst());
    } else if (all.size() > config.maxStreams()) {
      forget(all.getFirst());
    }
    return stream;
  }

  private void forget(NumberedStream stream) {
    onForgotten.onForget(stream, stream.source.streams.size() == 1);
    evictOldest(stream, stream.delivered.size());
    release(stream);
  }

  /**
   * Removes a stream whose topic has been left. Its batches stay readable, because the subscribers
   * of a closing peer may still have to read them.
   */
  void release(NumberedStream stream) {
    account(stream, -stream.bytes);
    stream.pending.clear();
    streams.remove(stream.id);
    local.remove(stream);
    remote.remove(stream);
    stream.source.streams.remove(stream);
    if (stream.source.streams.isEmpty()) {
      Map<Bytes, Source> sources = Objects.requireNonNull(topics.get(stream.id.topic()));
      sources.remove(stream.id.author().bytes());
      if (sources.isEmpty()) {
        topics.remove(stream.id.topic());
      }
    }
  }

  /** Caches a batch that waits behind a gap. Call {@link #trim} afterwards. */
  void addPending(NumberedStream stream, Batch added, PeerId from) {
    var batch = new CachedBatch.Pending(added, from);
    stream.pending.put(batch.first, batch);
    stream.pendingBytes += batch.cost();
    account(stream, batch.cost());
  }

  /** Removes a batch that has waited. Unless it is delivered now, it can be fetched again. */
  void removePending(NumberedStream stream, CachedBatch.Pending batch) {
    stream.pending.remove(batch.first);
    stream.pendingBytes -= batch.cost();
    account(stream, -batch.cost());
  }

  /** Caches the batch at the position. Call {@link #trim} after delivering it. */
  CachedBatch addDelivered(NumberedStream stream, Batch batch, long nowMs) {
    long before = stream.delivered.cost();
    CachedBatch cached = stream.delivered.append(batch, nowMs, pages);
    account(stream, stream.delivered.cost() - before);
    return cached;
  }

  private void evictOldest(NumberedStream stream, int count) {
    if (count > 0) {
      long before = stream.delivered.cost();
      stream.delivered.evictOldest(count, pages);
      account(stream, stream.delivered.cost() - before);
    }
  }

  /** Evicts batches until the cache is within its size. */
  void trim() {
    while (bytes > config.cacheBytes()) {
      NumberedStream stream =
          bySize.last().streams.stream().filter(each -> each.bytes > 0).findFirst().orElseThrow();
      if (2 * stream.pendingBytes > stream.bytes) {
        removePending(stream, stream.pending.lastEntry().getValue());
      } else {
        evictOldest(stream, 1);
      }
    }
  }

  /**
   * Evicts the delivered batches whose retention has ended.
   *
   * @param validated whether a topic has a validator. The retention of its remote batches starts
   *     only when they are announced, because the neighbours need them with the next accepted one.
   */
  void expire(long nowMs, Predicate<String> validated) {
    for (SequencedSet<NumberedStream> all : List.of(local, remote)) {
      for (NumberedStream stream : all) {
        long announced =
            !stream.id.author().equals(self) && validated.test(stream.id.topic())
                ? stream.accepted
                : stream.head();
        evictOldest(stream, countExpired(stream.delivered, announced, nowMs));
      }
    }
  }

  private int countExpired(CachedBatches log, long announced, long nowMs) {
    for (int i = 0; i < log.size(); i++) {
      long retentionMs =
          log.last(i) == announced ? config.lastBatchRetentionMs() : config.retentionMs();
      if (log.first(i) > announced || nowMs - log.storedMs(i) <= retentionMs) {
        return i;
      }
    }
    return log.size();
  }

  int size() {
    return streams.size();
  }

  /** Returns the estimated memory of the cached batches. */
  long bytes() {
    return bytes;
  }

  private void account(NumberedStream stream, long change) {
    Source source = stream.source;
    stream.bytes += change;
    source.bytes += change;
    bytes += change;
    if (Math.abs(source.bytes - source.rankedBytes) > source.rankedBytes / 16) {
      bySize.remove(source);
      source.rankedBytes = source.bytes;
      if (source.bytes > 0) {
        bySize.add(source);
      }
    }
  }
}
