package io.kaiku.kademlia.core;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Servers of the DHT by how many bits their keys share with ours, so many at most for each number
 * (specs kad-dht/README.md, "Kademlia routing table"). Who is in it stays as long as it answers:
 * peers that have been there for long will most likely stay, and nobody can push them out.
 */
final class RoutingTable {
  /** Peers of one network of public addresses: in a bucket, and in all. */
  static final int MAX_ALIKE_IN_BUCKET = 2;

  static final int MAX_ALIKE = 3;

  /** The blocks that one owner has most likely: /16 of IPv4, and /32 of IPv6. */
  private static final int NETWORK_BITS = 16;

  private final Key self;
  private final int bucketSize;

  /** There may be 100,000 tables in a simulation, so they hold nothing twice. */
  private final List<List<Entry>> buckets = new ArrayList<>();

  /** A server, and when it last answered. */
  private static final class Entry {
    Contact contact;
    long heardMs;

    Entry(Contact contact, long nowMs) {
      this.contact = contact;
      this.heardMs = nowMs;
    }
  }

  /** An empty table. */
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

  /** Whether a peer would be taken if it answers. */
  boolean hasRoomFor(Contact contact) {
    int shared = self.commonPrefixLength(contact.key());
    return shared < self.bits()
        && (shared >= buckets.size() || buckets.get(shared).size() < bucketSize);
  }

  /** Takes a peer that has answered, or notes that it did once more; whether it is in the table. */
  boolean heard(Contact contact, long nowMs) {
    var known = find(contact);
    if (known != null) {
      known.heardMs = nowMs;
      return true;
    }
    if (!hasRoomFor(contact)) {
      return false;
    }
    int shared = self.commonPrefixLength(contact.key());
    while (buckets.size() <= shared) {
      buckets.add(new ArrayList<>(0));
    }
    buckets.get(shared).add(new Entry(contact, nowMs));
    return true;
  }

  /**
   * Says where a peer of the table can be dialed. It has to go if there are too many of its network
   * already; whether it stays.
   */
  boolean located(Contact contact) {
    var entry = find(contact);
    if (entry == null) {
      return false;
    }
    var before = DiversityFilter.networks(entry.contact.addresses(), NETWORK_BITS);
    for (var network : DiversityFilter.networks(contact.addresses(), NETWORK_BITS)) {
      if (!before.contains(network)
          && (alike(network, List.of(bucketOf(contact))) >= MAX_ALIKE_IN_BUCKET
              || alike(network, buckets) >= MAX_ALIKE)) {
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

  /** The peers nearest to a key, the nearest first. */
  List<Contact> nearest(Key target, int count, @Nullable PeerId except) {
    // Those that share more bits with us than the target does are all about as far from it.
    int shared = self.commonPrefixLength(target);
    var near = new ArrayList<Contact>();
    collect(shared, except, near);
    if (near.size() < count) {
      for (int nearer = shared + 1; nearer < buckets.size(); nearer++) {
        collect(nearer, except, near);
      }
    }
    for (int farther = shared - 1; farther >= 0 && near.size() < count; farther--) {
      collect(farther, except, near);
    }
    near.sort((one, other) -> target.compareDistances(one.key(), other.key()));
    return near.size() <= count ? near : near.subList(0, count);
  }

  private void collect(int shared, @Nullable PeerId except, List<Contact> to) {
    if (shared < buckets.size()) {
      for (var entry : buckets.get(shared)) {
        if (!entry.contact.peer().equals(except)) {
          to.add(entry.contact);
        }
      }
    }
  }

  /** Those of which nothing was heard for so long. */
  List<Contact> silentFor(long durationMs, long nowMs) {
    return buckets.stream()
        .flatMap(List::stream)
        .filter(entry -> nowMs - entry.heardMs >= durationMs)
        .map(entry -> entry.contact)
        .toList();
  }

  /** All peers by how many bits they share with us, none first. */
  List<List<Contact>> view() {
    return buckets.stream()
        .map(bucket -> bucket.stream().map(entry -> entry.contact).toList())
        .toList();
  }

  private List<Entry> bucketOf(Contact contact) {
    int shared = self.commonPrefixLength(contact.key());
    return shared < buckets.size() ? buckets.get(shared) : new ArrayList<>(0);
  }

  private @Nullable Entry find(Contact contact) {
    for (var entry : bucketOf(contact)) {
      if (entry.contact.peer().equals(contact.peer())) {
        return entry;
      }
    }
    return null;
  }

  private static long alike(IpPrefix network, List<List<Entry>> among) {
    return among.stream()
        .flatMap(List::stream)
        .filter(
            entry ->
                DiversityFilter.networks(entry.contact.addresses(), NETWORK_BITS).contains(network))
        .count();
  }
}
