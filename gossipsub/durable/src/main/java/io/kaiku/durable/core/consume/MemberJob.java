package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.queue.Job;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link SubscriptionMember} queues: an event, the retry of a dead letter, or a notice of
 * events that will never arrive.
 */
public final class MemberJob extends Job<MemberJob> {
  public final StreamId stream;
  public final long first;
  public final long last;

  /** The cursor that has produced this job; null for a retry. */
  MemberPosition.@Nullable Cursor cursor;

  /** The last event number of the previously queued job of the same stream and bucket. */
  long previous;

  long queuedMs;
  private long token;

  /** For the notice of events that were never imported, their number, and otherwise 0. */
  private long unimported;

  /** For the notice of a gap, how many of its numbers were taken up by duplicates. */
  private long duplicates;

  private long expiredMs;

  private final @Nullable StoredEvent event;
  private final @Nullable EventRef letter;

  public MemberJob(StoredEvent event, String key, int bucket, @Nullable EventRef letter) {
    super(key, bucket, event.entry().size() + key.length());
    this.stream = event.ref().stream();
    this.first = event.ref().number();
    this.last = first;
    this.event = event;
    this.letter = letter;
  }

  public MemberJob(StreamId stream, long first, long last, int bucket) {
    super("", bucket, 0);
    this.stream = stream;
    this.first = first;
    this.last = last;
    this.event = null;
    this.letter = null;
  }

  /** Returns the notice of a range of numbers that had this many events. */
  static MemberJob gap(StreamId stream, long first, long last, long missed, int bucket) {
    var notice = new MemberJob(stream, first, last, bucket);
    notice.duplicates = last - first + 1 - missed;
    return notice;
  }

  /** Returns the notice of events of other sites that would have preceded an event. */
  static MemberJob gapBefore(StreamId stream, long number, long missed, int bucket) {
    var notice = new MemberJob(stream, number, number, bucket);
    notice.unimported = missed;
    return notice;
  }

  @Override
  public boolean isNotice() {
    return event == null;
  }

  /** Returns its event. A notice has none. */
  public StoredEvent event() {
    return Objects.requireNonNull(event);
  }

  /** Returns the dead letter that it retries, or null. */
  public @Nullable EventRef letter() {
    return letter;
  }

  /** Returns the number of events that a notice reports. It includes all subjects and buckets. */
  public long missed() {
    return unimported > 0 ? unimported : last - first + 1 - duplicates;
  }

  /** Sets the {@link #token} and the {@link #expiredMs} of an attempt that is about to start. */
  public void prepare(long token, long expiredMs) {
    this.token = token;
    this.expiredMs = expiredMs;
  }

  /** Returns the fencing token of the lease of its bucket. */
  public long token() {
    return token;
  }

  /** Returns the retention horizon when this job was started: all older events had expired. */
  public long expiredMs() {
    return expiredMs;
  }

  /** Returns whether it is an event whose subject does not pass a filter. */
  public boolean isOutside(Predicate<String> filter) {
    return event != null
        && !filter.test(EventAttributes.decode(event.entry().attributes()).subject());
  }

  EventRef ref() {
    return new EventRef(stream, first);
  }

  @Override
  public String toString() {
    if (stream.author().equals(KafkaPartition.AUTHOR)) {
      return (isNotice() ? missed() + " records from" : "the record at")
          + " offset "
          + (first - 1)
          + " of partition "
          + KafkaPartition.indexOf(stream)
          + (key().isEmpty() ? "" : " with the key " + key());
    }
    if (unimported > 0) {
      return unimported + " events of other sites before offset " + ref().offset();
    }
    return isNotice()
        ? missed()
            + " events from "
            + (ref().offset() == 0 ? stream.author() : "offset " + ref().offset())
        : "the event "
            + (ref().offset() == 0 ? ref() : "at offset " + ref().offset())
            + (key().isEmpty() ? "" : " with the key " + key());
  }
}
