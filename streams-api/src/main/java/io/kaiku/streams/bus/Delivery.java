package io.kaiku.streams.bus;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;

/**
 * The result of decoding an element of a subscription: an {@link Event}, a report of {@link Missed}
 * events, or an {@link Unreadable} event, which {@link ConsumerBuilder#onUnreadable} receives.
 *
 * @param <T> the event type
 */
public sealed interface Delivery<T> permits Event, Delivery.Missed, Delivery.Unreadable {

  /**
   * Events are missing at this position; {@link io.kaiku.streams.topic.Received.Missed} lists the
   * causes.
   *
   * @param count the number of missed events, at least one
   */
  record Missed<T>(long count) implements Delivery<T> {}

  /**
   * An event that the topic's codec could not decode. The subscription continues.
   *
   * @param from the publisher, as in {@link Event#from}
   * @param bytes the payload
   * @param why the codec's failure
   */
  record Unreadable<T>(String from, Bytes bytes, KaikuException.CodecFailed why)
      implements Delivery<T> {}
}
