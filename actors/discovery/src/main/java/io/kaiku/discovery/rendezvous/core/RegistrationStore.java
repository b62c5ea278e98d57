package io.kaiku.discovery.rendezvous.core;

import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Discovered;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Register;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Registered;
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
 * Who is listed at a rendezvous point. Each registration has a greater number than all before it,
 * and a cookie is the number of the last one that was told, so that nothing is kept of those who
 * ask.
 */
final class RegistrationStore {
  /** What is granted if nothing else is asked for. */
  static final long DEFAULT_TTL_SECONDS = 7_200;

  /** More is refused (the spec's recommendation). */
  static final long MAX_TTL_SECONDS = 72 * 3_600;

  /** What a registration takes beside its record and its namespace, about. */
  private static final int OVERHEAD = 512;

  /** What all registrations of one answer may take. */
  private static final int MAX_ANSWERED = RendezvousRpc.MAX_ANSWER / 2;

  private record Key(PeerId peer, String namespace) {}

  private record Entry(Key key, long number, Bytes record, long untilMs) {
    int size() {
      return OVERHEAD + record.size() + 2 * key.namespace().length();
    }
  }

  private final Rendezvous.Bounds bounds;

  /** The one that was renewed longest ago first. */
  private final Map<Key, Entry> entries = new LinkedHashMap<>();

  private final Map<PeerId, Integer> perPeer = new LinkedHashMap<>();
  private final NavigableMap<Long, Entry> all = new TreeMap<>();
  private final Map<String, NavigableMap<Long, Entry>> byNamespace = new TreeMap<>();
  private long bytes;
  private long last;

  /**
   * Nobody is listed.
   *
   * @param last greater than every number of a former life
   */
  RegistrationStore(Rendezvous.Bounds bounds, long last) {
    this.bounds = bounds;
    this.last = last;
  }

  /** Lists a peer, or lists it anew. */
  Registered register(PeerId from, Register wanted, Predicate<PeerId> isConnected, long nowMs) {
    Optional<PeerId> signer = wanted.opened().map(SignedRecord::peer);
    long ttlSeconds = wanted.ttlSeconds() == 0 ? DEFAULT_TTL_SECONDS : wanted.ttlSeconds();
    Status refusal = null;
    if (wanted.namespace().isEmpty()) {
      refusal = Status.INVALID_NAMESPACE;
    } else if (signer.isEmpty()) {
      refusal = Status.INVALID_SIGNED_PEER_RECORD;
    } else if (!signer.get().equals(from)) {
      refusal = Status.NOT_AUTHORIZED;
    } else if (ttlSeconds < 0 || ttlSeconds > MAX_TTL_SECONDS) {
      refusal = Status.INVALID_TTL;
    }
    long granted = Math.min(ttlSeconds, bounds.ttlSeconds());
    Key key = new Key(from, wanted.namespace());
    Entry entry = new Entry(key, last + 1, wanted.record(), nowMs + 1_000 * granted);
    if (refusal == null && !makeRoomFor(entry, isConnected)) {
      refusal = Status.UNAVAILABLE;
    }
    if (refusal != null) {
      return new Registered(refusal, 0);
    }
    last++;
    entries.put(key, entry);
    perPeer.merge(from, 1, Integer::sum);
    all.put(entry.number(), entry);
    byNamespace
        .computeIfAbsent(key.namespace(), first -> new TreeMap<>())
        .put(entry.number(), entry);
    bytes += entry.size();
    return new Registered(Status.OK, granted);
  }

  /** Ends a registration, if there is one. */
  void unregister(PeerId from, String namespace) {
    remove(entries.get(new Key(from, namespace)));
  }

  /** Ends those whose time is over; to be called about once a minute. */
  void expire(long nowMs) {
    entries.values().stream()
        .filter(entry -> nowMs - entry.untilMs() >= 0)
        .toList()
        .forEach(this::remove);
  }

  /** Those that were listed after the cookie was given, the longest ago first. */
  Discovered discover(RendezvousRpc.Discover question, long nowMs) {
    String namespace = question.namespace();
    Optional<Long> after = numberOf(question.cookie(), namespace);
    if (after.isEmpty()) {
      return new Discovered(Status.INVALID_COOKIE, List.of(), Bytes.EMPTY);
    }
    NavigableMap<Long, Entry> listed =
        namespace.isEmpty() ? all : byNamespace.getOrDefault(namespace, new TreeMap<>());
    SortedMap<Long, Entry> news = listed.tailMap(after.get(), false);
    long limit = question.limit();
    long most =
        limit > 0
            ? Math.min(limit, RendezvousRpc.MAX_REGISTRATIONS)
            : RendezvousRpc.MAX_REGISTRATIONS;
    List<Register> told = new ArrayList<>();
    long reached = after.get();
    int size = 0;
    for (Entry entry : news.values()) {
      size += entry.size();
      if (told.size() >= most || size > MAX_ANSWERED) {
        break;
      }
      reached = entry.number();
      long leftSeconds = (entry.untilMs() - nowMs) / 1_000;
      if (leftSeconds > 0) {
        String where = entry.key().namespace();
        told.add(new Register(where, entry.record(), Optional.empty(), leftSeconds));
      }
    }
    return new Discovered(Status.OK, told, cookie(reached, namespace));
  }

  /** The number of registrations. */
  int size() {
    return entries.size();
  }

  /**
   * A registration of the same peer in the same namespace gives way; if all places are taken, also
   * those of peers that are not connected any more, for many names must not keep others out.
   */
  private boolean makeRoomFor(Entry entry, Predicate<PeerId> isConnected) {
    PeerId peer = entry.key().peer();
    Entry former = entries.get(entry.key());
    if (former == null && perPeer.getOrDefault(peer, 0) >= bounds.perPeer()) {
      return false;
    }
    remove(former);
    while (entries.size() >= bounds.total() || bytes + entry.size() > bounds.totalBytes()) {
      Optional<Entry> victim =
          entries.values().stream().filter(one -> !isConnected.test(one.key().peer())).findFirst();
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
    all.remove(entry.number());
    byNamespace.computeIfPresent(
        key.namespace(),
        (namespace, listed) -> {
          listed.remove(entry.number());
          return listed.isEmpty() ? null : listed;
        });
    bytes -= entry.size();
  }

  /** As rust-libp2p has it, which reads cookies: eight bytes, and the namespace they are for. */
  private static Bytes cookie(long number, String namespace) {
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(number).array())
        .concat(Bytes.utf8(namespace));
  }

  /** What a cookie says was told already; empty if it is not valid here. */
  private Optional<Long> numberOf(Bytes cookie, String namespace) {
    if (cookie.isEmpty()) {
      return Optional.of(0L);
    }
    if (cookie.size() < Long.BYTES || !cookie.slice(Long.BYTES).equals(Bytes.utf8(namespace))) {
      return Optional.empty();
    }
    long number = cookie.beLong(0);
    return Optional.of(number > last ? 0 : number); // of a former life, when the clock was ahead
  }
}
