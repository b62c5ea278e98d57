package io.kaiku.streams.bus;

import java.time.Duration;

/**
 * A message of a named subscription that the application must <em>settle</em> with one of the
 * methods below. Later events of its key wait until then. If its {@linkplain
 * DurableConsumerBuilder#timeout deadline} passes first, the attempt has failed.
 *
 * <p>The methods are thread-safe, and do not block. They return false, and have no effect, if the
 * message is already settled, its attempt has failed by the deadline, or its consumer has ended or
 * has lost the lease of its key. A lost lease shows before another consumer gets the key, so long
 * work should call {@link #extendDeadline} often, and stop when that returns false. As an
 * exception, acknowledging a message that has expired behind a slower one keeps this consumer from
 * starting further attempts. The keepers learn the result within about a quarter second, so a crash
 * can still repeat an acknowledged event. Later releases may add methods, so applications should
 * not implement this interface.
 *
 * @param <T> the event type
 */
public interface AcknowledgeableMessage<T> extends Message<T> {

  /** Reports that the event is handled. */
  boolean acknowledge();

  /**
   * Fails this attempt. The event is delivered again after the consumer's back-off, or becomes a
   * dead letter if this was its last attempt.
   *
   * @param reason shown in the status of the subscription, and in the dead letter
   */
  boolean retry(String reason);

  /**
   * Fails this attempt like {@link #retry}, with a delay of up to a day instead of the back-off.
   * The delay outlasts the consumer for the first 32 failing events of each bucket. The next
   * consumer delivers the others at once.
   */
  boolean retryAfter(Duration delay, String reason);

  /**
   * Makes the event a dead letter without a further attempt. A consumer of dead letters skips it
   * instead.
   */
  boolean giveUp(String reason);

  /**
   * Returns the event without counting an attempt, as when the consumer is stopping. It is
   * delivered again at once, to the owner of its key.
   */
  boolean release();

  /**
   * Sets the deadline to some time from now, of up to a day. This does not settle the message, and
   * may be repeated.
   */
  boolean extendDeadline(Duration fromNow);
}
