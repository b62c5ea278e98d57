package io.kaiku.nats.core;

import io.kaiku.kernel.bytes.Bytes;

/** An operation that a client has sent. */
public sealed interface Command {

  /** {@code CONNECT}, with its options in JSON. */
  record Connect(String options) implements Command {
    /** Omits the options, which can have a password. */
    @Override
    public String toString() {
      return "Connect";
    }
  }

  /**
   * {@code PUB} or {@code HPUB}.
   *
   * @param reply empty unless it is a request
   * @param headers the unparsed {@link HeaderBlock}, or empty
   */
  record Publish(String subject, String reply, Bytes headers, Bytes payload) implements Command {
    /** Returns about how much memory it takes. */
    public int size() {
      return subject.length() + headers.size() + payload.size();
    }
  }

  /**
   * {@code SUB}.
   *
   * @param queue empty unless it joins a queue group
   */
  record Subscribe(String pattern, String queue, String sid) implements Command {}

  /**
   * {@code UNSUB}.
   *
   * @param limit the total of messages after which the subscription ends; 0 ends it now
   */
  record Unsubscribe(String sid, long limit) implements Command {}

  /** {@code PING}. */
  record Ping() implements Command {}

  /** {@code PONG}. */
  record Pong() implements Command {}
}
