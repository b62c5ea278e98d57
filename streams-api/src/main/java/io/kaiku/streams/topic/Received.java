package io.kaiku.streams.topic;

/** What a subscriber of a topic gets, in order. */
public sealed interface Received permits TopicMessage, Received.Missed {

  /**
   * Messages are missing at this position: the subscriber's buffer overflowed, or they were dropped
   * because validation could not keep up. In the second case the count is an upper bound: it may
   * include invalid messages, and messages that another peer still delivers later.
   *
   * @param count how many, at least one
   */
  record Missed(long count) implements Received {}
}
