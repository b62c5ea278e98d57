package io.kaiku.queue.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.queue.Job;
import io.kaiku.queue.core.QueueGroupStatus.EventId;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An event that a member of a queue group has received, the placeholder of one that its filter
 * rejects, or a notice of missed events.
 *
 * @param <E> the event type
 */
public final class QueueGroupJob<E> extends Job<QueueGroupJob<E>> {
  final QueueGroupStream source;
  final long sequence;
  final String subject;
  final long receivedMs;

  /** Its place in the order in which the member has received the events of all streams. */
  long order;

  /** Whether this is the placeholder of an event that a member wanted but has failed to handle. */
  boolean abandoned;

  /** Whether it is an event in the handler's queue. */
  boolean queued;

  /** Whether it counts against the {@link ShareBuffer}. */
  boolean buffered;

  /** Whether the local handler has been called for it. */
  boolean delivered;

  /** The number of events that a notice reports; otherwise 0. */
  long missed;

  private final @Nullable E event;

  QueueGroupJob(
      QueueGroupStream source,
      long sequence,
      String key,
      String subject,
      @Nullable E event,
      int size,
      long receivedMs) {
    super(key, Buckets.of(key, sequence), size);
    this.source = source;
    this.sequence = sequence;
    this.subject = subject;
    this.event = event;
    this.receivedMs = receivedMs;
  }

  /**
   * Returns a notice that is due like a retry, so that it does not wait behind the whole backlog.
   */
  static <E> QueueGroupJob<E> notice(long missed, long nowMs) {
    var notice =
        new QueueGroupJob<E>(new QueueGroupStream(Bytes.EMPTY, nowMs), 0, "", "", null, 0, nowMs);
    notice.missed = missed;
    notice.restore(0, "", nowMs, false);
    return notice;
  }

  /** Returns the event. A notice has none. */
  public E event() {
    return Objects.requireNonNull(event);
  }

  /** Returns the number of events that a notice reports. */
  public long missed() {
    return missed;
  }

  @Override
  public boolean isNotice() {
    return missed > 0;
  }

  boolean isPlaceholder() {
    return event == null;
  }

  /** Returns whether some member is known to have finished this event. */
  boolean isPassed() {
    return source.isPassed(bucket(), sequence);
  }

  /** Returns whether a later event of its stream and bucket is known to be finished. */
  boolean isOvertaken() {
    return sequence <= source.frontier(bucket());
  }

  EventId id() {
    return new EventId(source.id, sequence);
  }

  @Override
  public String toString() {
    return isNotice() ? "the report of " + missed + " missed events" : String.valueOf(event);
  }
}
