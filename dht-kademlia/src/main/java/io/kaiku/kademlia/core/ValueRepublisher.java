package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.TreeMap;

/**
 * Remembers the values that the local peer has put, and queues values for storing again when their
 * servers have been replaced.
 */
final class ValueRepublisher {
  /** The maximum size of the remembered values. Beyond it, the oldest are forgotten. */
  static final long MAX_BYTES = 2L << 20;

  /** The approximate memory overhead of one value, in bytes. */
  private static final int OVERHEAD = 256;

  private record Own(Bytes key, Bytes value, long expiresMs) {
    long size() {
      return (long) OVERHEAD + key.size() + value.size();
    }
  }

  private final ValidatorRegistry validators;
  private final LinkedHashMap<Bytes, Own> own = new LinkedHashMap<>();
  private final TreeMap<Key, KademliaMessage> queue = new TreeMap<>();
  private long ownBytes;

  ValueRepublisher(ValidatorRegistry validators) {
    this.validators = validators;
  }

  /** Remembers the value of a PUT_VALUE request, unless servers would reject it. */
  void remember(KademliaMessage request, long nowMs) {
    Bytes key = request.key();
    Bytes value = request.value();
    Own previous = own.get(key);
    if (value == null
        || (previous != null
            && nowMs < previous.expiresMs
            && !previous.value.equals(value)
            && !validators.prefers(key, value, previous.value))) {
      return;
    }
    Instant latest = Instant.ofEpochMilli(nowMs + RecordStore.VALUE_TTL_MS);
    Instant expiry;
    try {
      expiry = validators.check(key, value, nowMs);
    } catch (MalformedException e) {
      return;
    }
    var added = new Own(key, value, (expiry.isBefore(latest) ? expiry : latest).toEpochMilli());
    own.putLast(key, added);
    ownBytes += added.size() - (previous == null ? 0 : previous.size());
    while (ownBytes > MAX_BYTES) {
      ownBytes -= own.pollFirstEntry().getValue().size();
    }
  }

  /** Returns the unexpired values of the local peer, each as its PUT_VALUE request. */
  List<KademliaMessage> own(long nowMs) {
    return own.values().stream()
        .filter(value -> nowMs < value.expiresMs)
        .map(value -> KademliaMessage.put(value.key, value.value))
        .toList();
  }

  /**
   * Replaces the queue with the local peer's own values and those that it stores as a server. Of
   * two values for a key, the better one is queued.
   */
  void enqueue(List<KademliaMessage> stored, long nowMs) {
    queue.clear();
    stored.forEach(request -> queue.put(Key.of(request.key()), request));
    own(nowMs).forEach(request -> queue.merge(Key.of(request.key()), request, this::better));
  }

  private KademliaMessage better(KademliaMessage one, KademliaMessage other) {
    Bytes known = one.value();
    Bytes candidate = other.value();
    return known == null || (candidate != null && validators.prefers(one.key(), candidate, known))
        ? other
        : one;
  }

  boolean hasQueued() {
    return !queue.isEmpty();
  }

  /** Removes and returns the next queued values whose keys share a prefix of this length. */
  List<KademliaMessage> nextBatch(int prefixBits, int maxSize) {
    return Key.pollRegion(queue, prefixBits, maxSize);
  }
}
