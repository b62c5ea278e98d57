package io.kaiku.discovery.rendezvous.core;

import io.kaiku.discovery.rendezvous.core.RendezvousRpc.DiscoverResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Register;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.RegisterResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Status;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The registrations of a rendezvous point. Each has an increasing sequence number, and a cookie is
 * the last number that was returned, so the point keeps no state for clients that only discover.
 */
final class RegistrationStore {
  /** The TTL for a request that specifies none. */
  static final long DEFAULT_TTL_SECONDS = 7_200;

  /**
   * The longest TTL that a client may request. A request for a longer one is rejected, as the spec
   * recommends.
   */
  static final long MAX_TTL_SECONDS = 72 * 3_600;

  /** The approximate memory overhead of one registration, in bytes. */
  private static final int OVERHEAD = 512;

  /** The maximum total size of the registrations in one response. */
  private static final int MAX_PAGE_BYTES = RendezvousRpc.MAX_RESPONSE_BYTES / 2;

  private record Key(PeerId peer, String namespace) {}

  private record Entry(Key key, long seq, Bytes record, long expiresMs) {
    int size() {
      return OVERHEAD + record.size() + 2 * key.namespace().length();
    }
  }

  private final Rendezvous.Bounds bounds;

  /** The registrations, ordered from the least to the most recently renewed. */
  private final Map<Key, Entry> entries = new LinkedHashMap<>();

  private final Map<PeerId, Integer> perPeer = new LinkedHashMap<>();
  private final NavigableMap<Long, Entry> all = new TreeMap<>();
  private final Map<String, NavigableMap<Long, Entry>> byNamespace = new TreeMap<>();
  private long bytes;
  private long lastSeq;

  /**
   * Creates an empty store.
   *
   * @param lastSeq a number above all sequence numbers of earlier runs
   */
  RegistrationStore(Rendezvous.Bounds bounds, long lastSeq) {
    this.bounds = bounds;
    this.lastSeq = lastSeq;
  }

  /** Adds or renews a registration. */
  RegisterResponse register(
      PeerId from, Register request, Predicate<PeerId> isConnected, long nowMs) {
    Optional<PeerId> signer = request.verified().map(SignedRecord::peer);
    long ttlSeconds = request.ttlSeconds() == 0 ? DEFAULT_TTL_SECONDS : request.ttlSeconds();
    Status error = null;
    if (request.namespace().isEmpty()) {
      error = Status.INVALID_NAMESPACE;
    } else if (signer.isEmpty()) {
      error = Status.INVALID_SIGNED_PEER_RECORD;
    } else if (!signer.get().equals(from)) {
      error = Status.NOT_AUTHORIZED;
    } else if (ttlSeconds < 0 || ttlSeconds > MAX_TTL_SECONDS) {
      error = Status.INVALID_TTL;
    }
    long granted = Math.min(ttlSeconds, bounds.ttlSeconds());
    Key key = new Key(from, request.namespace());
    Entry entry = new Entry(key, lastSeq + 1, request.record(), nowMs + 1_000 * granted);
    if (error == null && !makeRoomFor(entry, isConnected)) {
      error = Status.UNAVAILABLE;
    }
    if (error != null) {
      return new RegisterResponse(error, 0);
    }
    lastSeq++;
    entries.put(key, entry);
    perPeer.merge(from, 1, Integer::sum);
    all.put(entry.seq(), entry);
    byNamespace.computeIfAbsent(key.namespace(), absent -> new TreeMap<>()).put(entry.seq(), entry);
    bytes += entry.size();
    return new RegisterResponse(Status.OK, granted);
  }

  /** Removes a registration, if it exists. */
  void unregister(PeerId from, String namespace) {
    remove(entries.get(new Key(from, namespace)));
  }

  /** Removes the expired registrations. Should be called about once a minute. */
  void expire(long nowMs) {
    entries.values().stream()
        .filter(entry -> nowMs - entry.expiresMs() >= 0)
        .toList()
        .forEach(this::remove);
  }

  /** Returns the registrations added or renewed since the cookie was issued, oldest first. */
  DiscoverResponse discover(RendezvousRpc.Discover request, long nowMs) {
    String namespace = request.namespace();
    Optional<Long> after = decodeCookie(request.cookie(), namespace);
    if (after.isEmpty()) {
      return new DiscoverResponse(Status.INVALID_COOKIE, List.of(), Bytes.EMPTY);
    }
    NavigableMap<Long, Entry> registrations =
        namespace.isEmpty() ? all : byNamespace.getOrDefault(namespace, new TreeMap<>());
    SortedMap<Long, Entry> newer = registrations.tailMap(after.get(), false);
    long limit = request.limit();
    long pageSize =
        limit > 0
            ? Math.min(limit, RendezvousRpc.MAX_REGISTRATIONS)
            : RendezvousRpc.MAX_REGISTRATIONS;
    List<Register> page = new ArrayList<>();
    long cookieSeq = after.get();
    int size = 0;
    for (Entry entry : newer.values()) {
      size += entry.size();
      if (page.size() >= pageSize || size > MAX_PAGE_BYTES) {
        break;
      }
      cookieSeq = entry.seq();
      long remainingSeconds = (entry.expiresMs() - nowMs) / 1_000;
      if (remainingSeconds > 0) {
        String entryNamespace = entry.key().namespace();
        page.add(new Register(entryNamespace, entry.record(), Optional.empty(), remainingSeconds));
      }
    }
    return new DiscoverResponse(Status.OK, page, cookie(cookieSeq, namespace));
  }

  /** Returns the number of registrations. */
  int size() {
    return entries.size();
  }

  /**
   * Removes the registration that the new one replaces. If the store is full, also evicts
   * registrations of disconnected peers, so that throwaway identities cannot fill it. Returns
   * whether the new one fits.
   */
  private boolean makeRoomFor(Entry entry, Predicate<PeerId> isConnected) {
    PeerId peer = entry.key().peer();
    Entry previous = entries.get(entry.key());
    if (previous == null && perPeer.getOrDefault(peer, 0) >= bounds.perPeer()) {
      return false;
    }
    remove(previous);
    while (entries.size() >= bounds.total() || bytes + entry.size() > bounds.totalBytes()) {
      Optional<Entry> victim =
          entries.values().stream()
              .filter(other -> !isConnected.test(other.key().peer()))
              .findFirst();
      if (victim.isEmpty()) {
        return false;
      }
      remove(victim.get());
    }
    return true;
  }

  private void remove(@Nullable Entry entry) {
    if (entry == null) {
      return;
    }
    Key key = entry.key();
    entries.remove(key);
    perPeer.computeIfPresent(key.peer(), (peer, count) -> count == 1 ? null : count - 1);
    all.remove(entry.seq());
    byNamespace.computeIfPresent(
        key.namespace(),
        (namespace, registrations) -> {
          registrations.remove(entry.seq());
          return registrations.isEmpty() ? null : registrations;
        });
    bytes -= entry.size();
  }

  /** Encodes a cookie as eight bytes and the namespace, because rust-libp2p parses cookies. */
  private static Bytes cookie(long seq, String namespace) {
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(seq).array())
        .concat(Bytes.utf8(namespace));
  }

  /** Returns the sequence number in a cookie, or empty if it is invalid for the namespace. */
  private Optional<Long> decodeCookie(Bytes cookie, String namespace) {
    if (cookie.isEmpty()) {
      return Optional.of(0L);
    }
    if (cookie.size() < Long.BYTES || !cookie.slice(Long.BYTES).equals(Bytes.utf8(namespace))) {
      return Optional.empty();
    }
    long seq = cookie.beLong(0);
    return Optional.of(
        seq > lastSeq
            ? 0
            : seq); // A higher number is from an earlier run whose clock was ahead: start from the
    // beginning.
  }
}
