package io.kaiku.lab.sim;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * Samples the routing tables that peers have after a long time in a network. Each bucket has random
 * peers of its distance, including some that have left and whose absence is not yet detected.
 */
final class SteadyStateTables {
  /**
   * The interval at which a peer probes each entry of its table: an entry is stale after 30
   * minutes, which is checked every minute. A departed peer stays in the table until then.
   */
  static final long PROBE_CYCLE_MS = 31 * 60_000;

  private final int bucketSize;
  private final RandomGenerator random;

  /** The peers by key. Those with a common prefix are adjacent, so a bucket covers one range. */
  private final List<Contact> sorted;

  private final Map<PeerId, Long> departedForMs;

  /**
   * Creates the tables of a network.
   *
   * @param contacts the present and the departed peers
   * @param departedForMs how long ago each of the departed peers has left
   */
  SteadyStateTables(
      List<Contact> contacts,
      Map<PeerId, Long> departedForMs,
      int bucketSize,
      RandomGenerator random) {
    this.sorted = contacts.stream().sorted(Comparator.comparing(Contact::key)).toList();
    this.departedForMs = departedForMs;
    this.bucketSize = bucketSize;
    this.random = random;
  }

  List<Contact> tableOf(Contact self) {
    var table = new ArrayList<Contact>();
    int from = 0;
    int to = sorted.size();
    for (int shared = 0; to - from > 1; shared++) {
      int middle = from;
      int end = to;
      while (middle < end) { // binary search for the first key with this bit set
        int half = (middle + end) >>> 1;
        if (bit(sorted.get(half), shared)) {
          end = half;
        } else {
          middle = half + 1;
        }
      }
      if (bit(self, shared)) {
        fillBucket(from, middle, table);
        from = middle;
      } else {
        fillBucket(middle, to, table);
        to = middle;
      }
    }
    return table;
  }

  private static boolean bit(Contact contact, int index) {
    return (contact.key().bytes().at(index / 8) >> (7 - index % 8) & 1) == 1;
  }

  private void fillBucket(int from, int to, List<Contact> table) {
    var drawn = new HashSet<Integer>();
    int full = table.size() + bucketSize;
    while (table.size() < full && drawn.size() < to - from) {
      int index = random.nextInt(from, to);
      if (drawn.add(index) && !isEvicted(sorted.get(index))) {
        table.add(sorted.get(index));
      }
    }
  }

  /** Draws whether the owner of a table has probed a peer since that peer has left. */
  private boolean isEvicted(Contact contact) {
    Long goneMs = departedForMs.get(contact.peer());
    return goneMs != null && random.nextLong(PROBE_CYCLE_MS) < goneMs;
  }
}
