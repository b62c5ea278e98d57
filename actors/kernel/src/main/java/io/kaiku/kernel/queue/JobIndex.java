package io.kaiku.kernel.queue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The jobs of a {@link KeyedQueue}, linked in the order of their arrival within each key and each
 * bucket.
 */
final class JobIndex<J extends Job<J>> {
  private final Map<String, J> lastOfKey = new HashMap<>();
  private final List<Bucket<J>> buckets =
      Stream.generate(Bucket<J>::new).limit(KeyedQueue.BUCKETS).toList();
  private long arrivals;
  private int size;
  private long bytes;

  static final class Bucket<J> {
    @Nullable J first;
    @Nullable J last;
    int size;
    long bytes;
    int running;
    int failing;
  }

  Bucket<J> bucket(int index) {
    return buckets.get(index);
  }

  int size() {
    return size;
  }

  long bytes() {
    return bytes;
  }

  boolean contains(String key) {
    return lastOfKey.containsKey(key);
  }

  /** Returns a copy of the jobs of a bucket. */
  List<J> jobs(int bucket) {
    List<J> jobs = new ArrayList<>(bucket(bucket).size);
    for (J job = bucket(bucket).first; job != null; job = job.nextInBucket) {
      jobs.add(job);
    }
    return jobs;
  }

  void add(J job) {
    job.arrival = ++arrivals;
    job.previousOfKey = job.key.isEmpty() ? null : lastOfKey.put(job.key, job);
    if (job.previousOfKey != null) {
      job.previousOfKey.nextOfKey = job;
    }
    Bucket<J> bucket = bucket(job.bucket);
    job.previousInBucket = bucket.last;
    if (bucket.last == null) {
      bucket.first = job;
    } else {
      bucket.last.nextInBucket = job;
    }
    bucket.last = job;
    account(job, 1);
  }

  void remove(J job) {
    unlinkFromKey(job);
    unlinkFromBucket(job);
    account(job, -1);
  }

  private void unlinkFromKey(J job) {
    J previous = job.previousOfKey;
    if (previous != null) {
      previous.nextOfKey = job.nextOfKey;
    }
    if (job.nextOfKey != null) {
      job.nextOfKey.previousOfKey = previous;
    } else if (previous != null) {
      lastOfKey.put(job.key, previous);
    } else {
      lastOfKey.remove(job.key);
    }
    job.previousOfKey = null;
    job.nextOfKey = null;
  }

  private void unlinkFromBucket(J job) {
    if (job.previousInBucket == null) {
      bucket(job.bucket).first = job.nextInBucket;
    } else {
      job.previousInBucket.nextInBucket = job.nextInBucket;
    }
    if (job.nextInBucket == null) {
      bucket(job.bucket).last = job.previousInBucket;
    } else {
      job.nextInBucket.previousInBucket = job.previousInBucket;
    }
    job.previousInBucket = null;
    job.nextInBucket = null;
  }

  private void account(J job, int sign) {
    size += sign;
    bytes += (long) sign * job.bytes;
    bucket(job.bucket).size += sign;
    bucket(job.bucket).bytes += (long) sign * job.bytes;
  }
}
