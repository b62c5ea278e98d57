package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Comparator;
import java.util.List;

/**
 * A part of what a subscription stores about its failing events and dead letters. Parts can be
 * merged in any order. A lost part causes further attempts, but never skips an event.
 *
 * @param skips the failing events that an operator has given up
 * @param retries the dead letters that wait for their retry; in a heartbeat, those whose batches
 *     the member requests
 */
public record FailureState(
    List<BucketState> buckets, List<EventRef> skips, List<Retry> retries, List<Resolved> resolved) {
  public static final FailureState EMPTY = ofBuckets(List.of());

  /** Its version in messages and stores. */
  static final int VERSION = 1;

  /** The most retries that wait in a subscription. Replication can double this. */
  public static final int MAX_RETRIES = 1_024;

  /** The most entries of resolved dead letters. */
  public static final int MAX_RESOLVED = 1_024;

  /**
   * The most intervals in the resolved dead letters of a subscription, and in its finished events
   * of one stream.
   */
  public static final int MAX_INTERVALS = 32_768;

  /**
   * The request to handle the event of a dead letter again. The member reads the signed original,
   * because any reader can write a dead letter.
   *
   * @param letter the place of the dead letter in its own topic
   * @param timeMs the timestamp of the event
   */
  public record Retry(EventRef letter, EventRef event, int bucket, long timeMs) {
    /** The order in which the events were published. */
    public static final Comparator<Retry> ORDER =
        Comparator.comparingLong(Retry::timeMs)
            .thenComparing(Retry::event)
            .thenComparing(Retry::letter);

    /** Returns the entry that marks this retry as resolved. */
    public Resolved resolved() {
      return new Resolved(letter.stream(), Ranges.of(letter.number(), letter.number()), timeMs);
    }
  }

  /**
   * Dead letters of one stream whose retry has ended.
   *
   * @param timeMs the latest timestamp of their events
   */
  public record Resolved(StreamId stream, Ranges letters, long timeMs) {}

  public static FailureState ofBuckets(List<BucketState> buckets) {
    return new FailureState(buckets, List.of(), List.of(), List.of());
  }

  /** Returns an upper bound for the size of its encoding. */
  public int maxEncodedSize() {
    return buckets.stream()
            .mapToInt(state -> 32 + FailedEvent.MAX_BYTES * state.failures().size())
            .sum()
        + 128 * skips.size()
        + 256 * retries.size()
        + resolved.stream().mapToInt(some -> 128 + 16 * some.letters.size()).sum();
  }
}
