package io.kaiku.queue.core;

import io.kaiku.kernel.queue.KeyedQueue;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Maps the events of a queue group to buckets, and the buckets to members. All releases must agree
 * on both.
 */
final class Buckets {
  /** The number of buckets. A set of them is a {@code long}. */
  static final int COUNT = KeyedQueue.BUCKETS;

  private Buckets() {}

  /** Returns the bucket of an event. Events without a key are spread by their number. */
  static int of(String key, long sequence) {
    return key.isEmpty() ? (int) (sequence % COUNT) : (int) (mix(key.hashCode()) >>> 58);
  }

  static boolean contains(long set, int bucket) {
    return (set >>> bucket & 1) != 0;
  }

  /** Returns the intended owner of each bucket, by rendezvous hashing with equal loads. */
  static long[] assign(List<Long> ids) {
    long[] owners = new long[COUNT];
    Map<Long, Integer> loads = new HashMap<>();
    int share = COUNT / ids.size();
    int larger = COUNT % ids.size();
    for (int i = 0; i < COUNT; i++) {
      long salt = mix(i + 1L);
      int limit = larger > 0 ? share + 1 : share;
      owners[i] =
          ids.stream()
              .filter(member -> loads.getOrDefault(member, 0) < limit)
              .max(Comparator.comparingLong(member -> mix(member ^ salt)))
              .orElseThrow();
      larger -= loads.merge(owners[i], 1, Integer::sum) > share ? 1 : 0;
    }
    return owners;
  }

  /** The finalizer of SplitMix64. */
  private static long mix(long value) {
    long mixed = (value ^ (value >>> 30)) * 0xbf58476d1ce4e5b9L;
    mixed = (mixed ^ (mixed >>> 27)) * 0x94d049bb133111ebL;
    return mixed ^ (mixed >>> 31);
  }
}
