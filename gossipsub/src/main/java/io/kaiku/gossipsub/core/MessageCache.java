package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.ordering.CachedBatch;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The messages of the last few heartbeats, for IHAVE and IWANT (gossipsub v1.0, "Message Cache").
 * Beyond its size limit, the oldest messages are evicted early.
 */
final class MessageCache {
  /** The estimated memory of an entry without its message. */
  private static final int ENTRY_OVERHEAD_BYTES = 200;

  private final int windows;
  private final long maxBytes;
  private final ArrayDeque<Entry> oldestFirst = new ArrayDeque<>(0);
  private final Map<Bytes, Entry> byId = new HashMap<>();
  private int window;
  private long bytes;

  /** A message with its source and time of arrival. */
  static final class Entry {
    final Bytes id;
    final String topic;
    final boolean isBatch;
    final PeerId from;
    final long receivedMs;
    Served served;

    /**
     * The next cached message with the same id, or null. Unsigned topics may carry equal payloads,
     * and so equal ids.
     */
    @Nullable Entry nextWithSameId;

    /** The peers that have sent a batch which is forwarded once it is accepted; otherwise null. */
    @Nullable List<PeerId> unvalidatedFrom;

    private final int size;

    // One of these two is null.
    private @Nullable GossipMessage message;
    private @Nullable CachedBatch shared;

    private int window;
    private @Nullable Map<Object, Integer> counts;

    Entry(Bytes id, GossipMessage message, PeerId from, Served served, long receivedMs) {
      this.id = id;
      this.message = message;
      this.topic = message.topic();
      this.isBatch = message.isBatch();
      this.size = message.encodedSize();
      this.from = from;
      this.served = served;
      this.receivedMs = receivedMs;
    }

    /** Returns a message that has not been {@linkplain #share shared}. */
    GossipMessage message() {
      return Objects.requireNonNull(message);
    }

    /** Returns the message, or null if it was shared and has been evicted. */
    @Nullable GossipMessage load() {
      Batch batch = shared == null ? null : shared.read();
      return batch == null ? message : batch.message();
    }

    /**
     * Refers to a batch in the repair cache from now on, so that garbage collections need not copy
     * it for five seconds.
     */
    void share(CachedBatch batch) {
      shared = batch;
      message = null;
    }

    /** Ends the sharing, because the message is sent again. */
    Entry restore(GossipMessage original) {
      shared = null;
      message = original;
      return this;
    }

    /**
     * Increments a counter of this message, such as its retransmissions to one peer, and returns
     * the new value.
     */
    int increment(Object key) {
      if (counts == null) {
        counts = new HashMap<>(2);
      }
      return counts.merge(key, 1, Integer::sum);
    }

    private long cost() {
      return (long) size + ENTRY_OVERHEAD_BYTES;
    }
  }

  /** Creates a cache that keeps messages for {@code windows} heartbeats. */
  MessageCache(int windows, long maxBytes) {
    this.windows = windows;
    this.maxBytes = maxBytes;
  }

  void put(Entry entry) {
    if (entry.cost() > maxBytes) {
      return;
    }
    Entry last = byId.putIfAbsent(entry.id, entry);
    if (last != null) {
      while (last.nextWithSameId != null) {
        last = last.nextWithSameId;
      }
      last.nextWithSameId = entry;
    }
    entry.window = window;
    oldestFirst.add(entry);
    bytes += entry.cost();
    while (bytes > maxBytes) {
      evictOldest();
    }
  }

  /** Returns the oldest entry with this id, or null. */
  @Nullable Entry get(Bytes id) {
    return byId.get(id);
  }

  @Nullable Entry get(String topic, Bytes id) {
    Entry entry = byId.get(id);
    while (entry != null && !entry.topic.equals(topic)) {
      entry = entry.nextWithSameId;
    }
    return entry;
  }

  /**
   * The recent message ids of one topic, oldest first, together with the number of ids in each
   * heartbeat window, newest window first.
   */
  static final class Recent {
    final List<Bytes> ids = new ArrayList<>();
    private final int[] counts;

    private Recent(int windows) {
      this.counts = new int[windows];
    }

    List<Bytes> newest(int windows) {
      int count = 0;
      for (int age = 0; age < windows; age++) {
        count += counts[age];
      }
      return ids.subList(ids.size() - count, ids.size());
    }
  }

  /**
   * Returns the ids in the newest windows, by topic. Batches are announced by their heads instead.
   */
  Map<String, Recent> recent(int newestWindows) {
    Map<String, Recent> byTopic = new LinkedHashMap<>();
    for (Entry entry : oldestFirst) {
      int age = window - entry.window;
      if (age < newestWindows && !entry.isBatch) {
        Recent recent = byTopic.computeIfAbsent(entry.topic, first -> new Recent(newestWindows));
        recent.ids.add(entry.id);
        recent.counts[age]++;
      }
    }
    return byTopic;
  }

  /** Starts a new window and evicts the oldest one. */
  void shift() {
    window++;
    while (!oldestFirst.isEmpty() && window - oldestFirst.element().window >= windows) {
      evictOldest();
    }
  }

  int size() {
    return oldestFirst.size();
  }

  /** Returns the estimated memory of the cached messages. */
  long bytes() {
    return bytes;
  }

  private void evictOldest() {
    Entry oldest = oldestFirst.remove();
    byId.compute(oldest.id, (id, first) -> oldest.nextWithSameId);
    bytes -= oldest.cost();
  }
}
