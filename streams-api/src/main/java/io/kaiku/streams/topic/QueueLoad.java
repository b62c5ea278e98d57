package io.kaiku.streams.topic;

/**
 * A snapshot of the queue of an {@link ElementReceiver}. An event that it has taken counts as
 * delivered unless it is waiting or dropped. Internal.
 *
 * @param taken all events that the receiver has been given
 * @param dropped those of them that it has dropped before their first call
 * @param waiting those that await their first call
 * @param waitingBytes the size of the waiting events
 * @param bytes the size of all unfinished events, including those that run or await a retry
 */
public record QueueLoad(long taken, long dropped, int waiting, long waitingBytes, long bytes) {
  static final QueueLoad EMPTY = new QueueLoad(0, 0, 0, 0, 0);

  /** Returns the load after one more event has been queued. */
  QueueLoad plus(long eventBytes) {
    return new QueueLoad(
        taken + 1, dropped, waiting + 1, waitingBytes + eventBytes, bytes + eventBytes);
  }

  long delivered() {
    return taken - dropped - waiting;
  }
}
