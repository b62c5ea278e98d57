package io.kaiku.kademlia.core;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The k-buckets: DHT servers grouped by the length of the prefix that their key shares with the
 * local key (libp2p specs, kad-dht/README.md, "Kademlia routing table"). A peer stays as long as it
 * responds. Long-lived peers are likely to stay online, and an attacker cannot displace them.
 */
final class RoutingTable {
  /** The maximum number of peers per public IP prefix, in one bucket and in the whole table. */
  static final int MAX_PER_PREFIX_IN_BUCKET = 2;

  static final int MAX_PER_PREFIX = 3;

  /** The size of a block that probably has a single owner: /16 for IPv4, /32 for IPv6. */
  private static final int IPV4_PREFIX_BITS = 16;

  private final Key self;
  private final int bucketSize;

  /**
   * The buckets, indexed by common prefix length. To save memory there is no second index, because
   * a simulation may hold 100,000 tables.
   */
  private final List<List<Entry>> buckets = new ArrayList<>();

  /** A server and the time of its last response. */
  private static final class Entry {
    Contact contact;
    long lastSeenMs;

    Entry(Contact contact, long nowMs) {
      this.contact = contact;
      this.lastSeenMs = nowMs;
    }
  }

  RoutingTable(Key self, int bucketSize) {
    this.self = self;
    this.bucketSize = bucketSize;
  }

  int size() {
    return buckets.stream().mapToInt(List::size).sum();
  }

  boolean contains(Contact contact) {
    return find(contact) != null;
  }

  /** Returns whether the peer's bucket is not full. */
  boolean hasRoomFor(Contact contact) {
    int commonBits = self.commonPrefixLength(contact.key());
    return commonBits < self.bits()
        && (commonBits >= buckets.size() || buckets.get(commonBits).size() < bucketSize);
  }

  /**
   * Records a response from a peer and adds it if there is room. Returns whether it is in the
   * table.
   */
  boolean addOrRefresh(Contact contact, long nowMs) {
    var known = find(contact);
    if (known != null) {
      known.lastSeenMs = nowMs;
      return true;
    }
    if (!hasRoomFor(contact)) {
      return false;
    }
    int commonBits = self.commonPrefixLength(contact.key());
    while (buckets.size() <= commonBits) {
      buckets.add(new ArrayList<>(0));
    }
    buckets.get(commonBits).add(new Entry(contact, nowMs));
    return true;
  }

  /**
   * Updates the addresses of a peer, or removes it if they would exceed the limits per IP prefix.
   * Returns whether it is in the table afterwards.
   */
  boolean updateAddresses(Contact contact) {
    var entry = find(contact);
    if (entry == null) {
      return false;
    }
    var before = DiversityFilter.prefixes(entry.contact.addresses(), IPV4_PREFIX_BITS);
    for (var prefix : DiversityFilter.prefixes(contact.addresses(), IPV4_PREFIX_BITS)) {
      if (!before.contains(prefix)
          && (countInPrefix(prefix, List.of(bucketOf(contact))) >= MAX_PER_PREFIX_IN_BUCKET
              || countInPrefix(prefix, buckets) >= MAX_PER_PREFIX)) {
        remove(contact);
        return false;
      }
    }
    entry.contact = contact;
    return true;
  }

  void remove(Contact contact) {
    bucketOf(contact).remove(find(contact));
  }

  /** Returns up to {@code count} peers closest to a key, closest first. */
  List<Contact> closest(Key target, int count, @Nullable PeerId except) {
    // All deeper buckets are at about the same distance from the target, so all are needed.
    int commonBits = self.commonPrefixLength(target);
    var candidates = new ArrayList<Contact>();
    collect(commonBits, except, candidates);
    if (candidates.size() < count) {
      for (int deeper = commonBits + 1; deeper < buckets.size(); deeper++) {
        collect(deeper, except, candidates);
      }
    }
    for (int shallower = commonBits - 1; shallower >= 0 && candidates.size() < count; shallower--) {
      collect(shallower, except, candidates);
    }
    candidates.sort((one, other) -> target.compareDistances(one.key(), other.key()));
    return candidates.size() <= count ? candidates : candidates.subList(0, count);
  }

  private void collect(int commonBits, @Nullable PeerId except, List<Contact> to) {
    if (commonBits < buckets.size()) {
      for (var entry : buckets.get(commonBits)) {
        if (!entry.contact.peer().equals(except)) {
          to.add(entry.contact);
        }
      }
    }
  }

  /** Returns the peers that have not responded for at least this long. */
  List<Contact> notSeenFor(long durationMs, long nowMs) {
    return buckets.stream()
        .flatMap(List::stream)
        .filter(entry -> nowMs - entry.lastSeenMs >= durationMs)
        .map(entry -> entry.contact)
        .toList();
  }

  /** Returns a copy of the buckets, indexed by common prefix length. */
  List<List<Contact>> buckets() {
    return buckets.stream()
        .map(bucket -> bucket.stream().map(entry -> entry.contact).toList())
        .toList();
  }

  private List<Entry> bucketOf(Contact contact) {
    int commonBits = self.commonPrefixLength(contact.key());
    return commonBits < buckets.size() ? buckets.get(commonBits) : new ArrayList<>(0);
  }

  private @Nullable Entry find(Contact contact) {
    for (var entry : bucketOf(contact)) {
      if (entry.contact.peer().equals(contact.peer())) {
        return entry;
      }
    }
    return null;
  }

  private static long countInPrefix(IpPrefix prefix, List<List<Entry>> among) {
    return among.stream()
        .flatMap(List::stream)
        .filter(
            entry ->
                DiversityFilter.prefixes(entry.contact.addresses(), IPV4_PREFIX_BITS)
                    .contains(prefix))
        .count();
  }
}
