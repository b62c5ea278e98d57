package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Stores the values and provider records of a DHT server. All records expire, and the least
 * recently used keys are evicted when the store is full.
 */
final class RecordStore {
  /** How long a provider record is served after it was last announced. */
  static final long PROVIDER_TTL_MS = 48L * 3_600_000;

  /** How long a value is served at most. */
  static final long VALUE_TTL_MS = 48L * 3_600_000;

  /** How long a provider record is served with its addresses. */
  static final long ADDRESS_TTL_MS = 30L * 60_000;

  /** The maximum number of providers per key. */
  static final int MAX_PROVIDERS = 128;

  /** The maximum number of addresses per provider. */
  static final int MAX_ADDRESSES = 8;

  /** The maximum total size of the values, and separately of the provider records. */
  static final long MAX_BYTES = 64L << 20;

  /** The divisor that gives one peer's share of the capacity, which is a quarter. */
  private static final int PEER_QUOTA_DIVISOR = 4;

  /** The approximate memory overhead of one entry, in bytes. */
  private static final int OVERHEAD = 256;

  private final ValidatorRegistry validators;
  private final int maxKeys;
  private final LinkedHashMap<Bytes, Value> values = new LinkedHashMap<>(16, 0.75f, true);
  private final LinkedHashMap<Bytes, LinkedHashMap<PeerId, Provider>> providers =
      new LinkedHashMap<>(16, 0.75f, true);

  /**
   * The bytes charged to each peer. An entry costs at least {@code MAX_BYTES / maxKeys}, so the
   * quota also limits the number of keys.
   */
  private final Map<PeerId, Long> bytesByPeer = new HashMap<>();

  private long valueBytes;
  private long providerBytes;
  private final List<Kademlia.Event> changes = new ArrayList<>();

  private record Value(Bytes bytes, long expiresMs, PeerId from) {}

  private record Provider(Contact contact, long atMs) {}

  /** Creates an empty store for at most {@code maxKeys} keys of each kind. */
  RecordStore(ValidatorRegistry validators, int maxKeys) {
    this.validators = validators;
    this.maxKeys = maxKeys;
  }

  /** Returns whether a peer is within its quota, which stops it from evicting all other records. */
  boolean hasRoomFor(PeerId from) {
    return bytesByPeer.getOrDefault(from, 0L) < MAX_BYTES / PEER_QUOTA_DIVISOR;
  }

  private void charge(PeerId from, long bytes, int sign) {
    long charged = sign * Math.max(bytes, MAX_BYTES / maxKeys + 1);
    if (bytesByPeer.merge(from, charged, Long::sum) == 0) {
      bytesByPeer.remove(from);
    }
  }

  /**
   * Stores a value.
   *
   * @throws MalformedException if the value is invalid, or not better than the stored one
   */
  void put(Bytes key, Bytes value, PeerId from, long nowMs) throws MalformedException {
    Instant expiry = validators.check(key, value, nowMs);
    long latestMs = nowMs + VALUE_TTL_MS;
    long expiresMs =
        expiry.isBefore(Instant.ofEpochMilli(latestMs)) ? expiry.toEpochMilli() : latestMs;
    var current = value(key, nowMs);
    if (current != null && !current.equals(value) && !validators.isBetter(key, value, current)) {
      throw new MalformedException("a better value is already stored");
    }
    var previous = values.remove(key);
    if (previous != null) {
      release(key, previous);
    }
    values.put(key, new Value(value, expiresMs, from));
    valueBytes += size(key, value);
    charge(from, size(key, value), 1);
    changes.add(new Kademlia.Event.RecordStored(KademliaMessage.put(key, value), nowMs));
    while (values.size() > maxKeys || valueBytes > MAX_BYTES) {
      var eldest = values.pollFirstEntry();
      evict(eldest.getKey(), eldest.getValue());
    }
  }

  private void release(Bytes key, Value value) {
    valueBytes -= size(key, value.bytes);
    charge(value.from, size(key, value.bytes), -1);
  }

  private boolean evict(Bytes key, Value value) {
    release(key, value);
    return changes.add(new Kademlia.Event.RecordRemoved(KademliaMessage.put(key, value.bytes)));
  }

  private static int size(Bytes key, Bytes value) {
    return OVERHEAD + key.size() + value.size();
  }

  /** Returns the unexpired value of a key, or null. */
  @Nullable Bytes value(Bytes key, long nowMs) {
    var value = values.get(key);
    return value == null || nowMs >= value.expiresMs ? null : value.bytes;
  }

  /** Returns the unexpired values, each as its PUT_VALUE request. */
  List<KademliaMessage> values(long nowMs) {
    return values.entrySet().stream()
        .filter(entry -> nowMs < entry.getValue().expiresMs)
        .map(entry -> KademliaMessage.put(entry.getKey(), entry.getValue().bytes))
        .toList();
  }

  /** Stores a provider record. If the key has too many providers, the oldest one is evicted. */
  void provide(Bytes key, Contact provider, long nowMs) {
    var ofKey = providers.computeIfAbsent(key, absent -> new LinkedHashMap<>(2));
    providerBytes -= size(key, ofKey);
    var addresses = provider.addresses().stream().limit(MAX_ADDRESSES).toList();
    var stored = new Contact(provider.peer(), provider.key(), addresses);
    var previous = ofKey.remove(provider.peer());
    if (previous != null) {
      charge(provider.peer(), size(previous), -1);
    }
    var added = new Provider(stored, nowMs);
    ofKey.put(provider.peer(), added);
    charge(provider.peer(), size(added), 1);
    changes.add(new Kademlia.Event.RecordStored(KademliaMessage.provide(key, stored), nowMs));
    if (ofKey.size() > MAX_PROVIDERS) {
      evict(key, ofKey.pollFirstEntry().getValue());
    }
    providerBytes += size(key, ofKey);
    while (providers.size() > maxKeys || providerBytes > MAX_BYTES) {
      var eldest = providers.pollFirstEntry();
      providerBytes -= size(eldest.getKey(), eldest.getValue());
      eldest.getValue().values().forEach(evicted -> evict(eldest.getKey(), evicted));
    }
  }

  private boolean evict(Bytes key, Provider provider) {
    charge(provider.contact.peer(), size(provider), -1);
    return changes.add(
        new Kademlia.Event.RecordRemoved(KademliaMessage.provide(key, provider.contact)));
  }

  private static long size(Bytes key, Map<PeerId, Provider> ofKey) {
    long size = ofKey.isEmpty() ? 0 : OVERHEAD + key.size();
    for (var provider : ofKey.values()) {
      size += size(provider);
    }
    return size;
  }

  private static long size(Provider provider) {
    long size = OVERHEAD;
    for (var address : provider.contact.addresses()) {
      size += OVERHEAD + address.bytes().size();
    }
    return size;
  }

  /** Returns the providers of a key, newest first. Stale addresses are omitted. */
  List<Contact> providers(Bytes key, long nowMs) {
    var ofKey = providers.get(key);
    return ofKey == null
        ? List.of()
        : ofKey.values().stream()
            .filter(provider -> nowMs - provider.atMs < PROVIDER_TTL_MS)
            .map(
                provider ->
                    nowMs - provider.atMs < ADDRESS_TTL_MS
                        ? provider.contact
                        : new Contact(provider.contact.peer(), provider.contact.key(), List.of()))
            .toList()
            .reversed();
  }

  /** Removes the expired records. */
  void expire(long nowMs) {
    values
        .entrySet()
        .removeIf(
            entry ->
                nowMs >= entry.getValue().expiresMs && evict(entry.getKey(), entry.getValue()));
    providers.forEach(
        (key, ofKey) -> {
          providerBytes -= size(key, ofKey);
          ofKey
              .values()
              .removeIf(
                  provider -> nowMs - provider.atMs >= PROVIDER_TTL_MS && evict(key, provider));
          providerBytes += size(key, ofKey);
        });
    providers.values().removeIf(Map::isEmpty);
  }

  /** Returns the events for the records stored and removed since the last call. */
  List<Kademlia.Event> drainChanges() {
    var all = List.copyOf(changes);
    changes.clear();
    return all;
  }
}
