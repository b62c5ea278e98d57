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
 * What others have given us to keep: values, and who provides what. All of it expires, and who is
 * least asked for gives way when there is no room.
 */
final class RecordStore {
  /** How long providers are named after they said so, in milliseconds. */
  static final long PROVIDER_MS = 48L * 3_600_000;

  /** How long values are kept, in milliseconds. */
  static final long VALUE_MS = 48L * 3_600_000;

  /** How long a provider's addresses are taken for right, in milliseconds. */
  static final long ADDRESSES_MS = 30L * 60_000;

  /** Providers of one key. */
  static final int MAX_PROVIDERS = 128;

  /** Addresses of one provider. */
  static final int MAX_ADDRESSES = 8;

  /** What all values may take, and all providers, in bytes. */
  static final long MAX_BYTES = 64L << 20;

  /** What one peer may leave here, as a part of all that fits. */
  private static final int MOST_OF_ONE = 4;

  /** What an entry takes beside its bytes, about. */
  private static final int OVERHEAD = 256;

  private final Validators validators;
  private final int maxKeys;
  private final LinkedHashMap<Bytes, Value> values = new LinkedHashMap<>(16, 0.75f, true);
  private final LinkedHashMap<Bytes, LinkedHashMap<PeerId, Provider>> providers =
      new LinkedHashMap<>(16, 0.75f, true);

  /** What each peer has left here, in bytes; an entry counts for no less than its share of them. */
  private final Map<PeerId, Long> left = new HashMap<>();

  private long valueBytes;
  private long providerBytes;
  private final List<Kademlia.Event> changes = new ArrayList<>();

  private record Value(Bytes bytes, long expiresMs, PeerId from) {}

  private record Provider(Contact contact, long atMs) {}

  /** Keeps nothing yet, and values and providers of so many keys at most. */
  RecordStore(Validators validators, int maxKeys) {
    this.validators = validators;
    this.maxKeys = maxKeys;
  }

  /** Whether a peer may leave more here; else it could push out what all others have left. */
  boolean hasRoomFor(PeerId from) {
    return left.getOrDefault(from, 0L) < MAX_BYTES / MOST_OF_ONE;
  }

  private void count(PeerId from, long bytes, int sign) {
    long counted = sign * Math.max(bytes, MAX_BYTES / maxKeys + 1);
    if (left.merge(from, counted, Long::sum) == 0) {
      left.remove(from);
    }
  }

  /** Keeps a value unless a better one is there; throws if it is not valid. */
  void put(Bytes key, Bytes value, PeerId from, long nowMs) throws MalformedException {
    Instant expiry = validators.check(key, value, nowMs);
    long latestMs = nowMs + VALUE_MS;
    long expiresMs =
        expiry.isBefore(Instant.ofEpochMilli(latestMs)) ? expiry.toEpochMilli() : latestMs;
    var known = value(key, nowMs);
    if (known != null && !known.equals(value) && !validators.isBetter(key, value, known)) {
      throw new MalformedException("there is a better value");
    }
    var before = values.remove(key);
    if (before != null) {
      forget(key, before);
    }
    values.put(key, new Value(value, expiresMs, from));
    valueBytes += size(key, value);
    count(from, size(key, value), 1);
    changes.add(new Kademlia.Event.Kept(Message.put(key, value), nowMs));
    while (values.size() > maxKeys || valueBytes > MAX_BYTES) {
      var eldest = values.pollFirstEntry();
      dropped(eldest.getKey(), eldest.getValue());
    }
  }

  private void forget(Bytes key, Value value) {
    valueBytes -= size(key, value.bytes);
    count(value.from, size(key, value.bytes), -1);
  }

  private boolean dropped(Bytes key, Value value) {
    forget(key, value);
    return changes.add(new Kademlia.Event.Dropped(Message.put(key, value.bytes)));
  }

  private static int size(Bytes key, Bytes value) {
    return OVERHEAD + key.size() + value.size();
  }

  /** The value of a key, or null. */
  @Nullable Bytes value(Bytes key, long nowMs) {
    var value = values.get(key);
    return value == null || nowMs >= value.expiresMs ? null : value.bytes;
  }

  /** Notes who provides what a key names; the one that said so first gives way to the newest. */
  void provide(Bytes key, Contact provider, long nowMs) {
    var of = providers.computeIfAbsent(key, first -> new LinkedHashMap<>(2));
    providerBytes -= size(key, of);
    var addresses = provider.addresses().stream().limit(MAX_ADDRESSES).toList();
    var kept = new Contact(provider.peer(), provider.key(), addresses);
    var before = of.remove(provider.peer());
    if (before != null) {
      count(provider.peer(), size(before), -1);
    }
    var now = new Provider(kept, nowMs);
    of.put(provider.peer(), now);
    count(provider.peer(), size(now), 1);
    changes.add(new Kademlia.Event.Kept(Message.provide(key, kept), nowMs));
    if (of.size() > MAX_PROVIDERS) {
      dropped(key, of.pollFirstEntry().getValue());
    }
    providerBytes += size(key, of);
    while (providers.size() > maxKeys || providerBytes > MAX_BYTES) {
      var eldest = providers.pollFirstEntry();
      providerBytes -= size(eldest.getKey(), eldest.getValue());
      eldest.getValue().values().forEach(gone -> dropped(eldest.getKey(), gone));
    }
  }

  private boolean dropped(Bytes key, Provider provider) {
    count(provider.contact.peer(), size(provider), -1);
    return changes.add(new Kademlia.Event.Dropped(Message.provide(key, provider.contact)));
  }

  private static long size(Bytes key, Map<PeerId, Provider> of) {
    long size = of.isEmpty() ? 0 : OVERHEAD + key.size();
    for (var provider : of.values()) {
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

  /** Who provides what a key names, with addresses while they are fresh. */
  List<Contact> providers(Bytes key, long nowMs) {
    var of = providers.get(key);
    return of == null
        ? List.of()
        : of.values().stream()
            .filter(provider -> nowMs - provider.atMs < PROVIDER_MS)
            .map(
                provider ->
                    nowMs - provider.atMs < ADDRESSES_MS
                        ? provider.contact
                        : new Contact(provider.contact.peer(), provider.contact.key(), List.of()))
            .toList()
            .reversed();
  }

  /** Forgets what has expired. */
  void expire(long nowMs) {
    values
        .entrySet()
        .removeIf(
            entry ->
                nowMs >= entry.getValue().expiresMs && dropped(entry.getKey(), entry.getValue()));
    providers.forEach(
        (key, of) -> {
          providerBytes -= size(key, of);
          of.values().removeIf(one -> nowMs - one.atMs >= PROVIDER_MS && dropped(key, one));
          providerBytes += size(key, of);
        });
    providers.values().removeIf(Map::isEmpty);
  }

  /** What was kept and dropped since the last call. */
  List<Kademlia.Event> changes() {
    var all = List.copyOf(changes);
    changes.clear();
    return all;
  }
}
