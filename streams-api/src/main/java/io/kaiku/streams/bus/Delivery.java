package io.kaiku.streams.bus;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;

/**
 * What a subscriber of a topic gets, in order.
 *
 * @param <T> the events of the topic
 */
public sealed interface Delivery<T> permits Event, Delivery.Missed, Delivery.Unreadable {

  /**
   * Events are missing at this position; {@link io.kaiku.streams.topic.Received.Missed} lists the
   * causes.
   *
   * @param count how many, at least one
   */
  record Missed<T>(long count) implements Delivery<T> {}

  /**
   * An event that does not fit the codec of the topic.
   *
   * @param from the publisher, as in {@link Event#from}
   * @param bytes as they came
   * @param why what does not fit
   */
  record Unreadable<T>(String from, Bytes bytes, KaikuException.CodecFailed why)
      implements Delivery<T> {}
}
