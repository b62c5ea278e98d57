package io.kaiku.streams.topic;

/**
 * An element of a subscription: either a {@link TopicMessage}, or a report of {@link Missed}
 * messages.
 */
public sealed interface Received permits TopicMessage, Received.Missed {

  /**
   * Messages are missing at this position: events of an event stream could not be recovered, the
   * subscriber's buffer overflowed, or validation could not keep up. For plain messages in the last
   * case, the count is an upper bound: it may include invalid messages, and messages that another
   * peer still delivers later.
   *
   * @param count the number of missed messages, at least one
   */
  record Missed(long count) implements Received {}
}
