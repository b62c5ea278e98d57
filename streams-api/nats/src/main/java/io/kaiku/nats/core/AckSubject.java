package io.kaiku.nats.core;

import org.jspecify.annotations.Nullable;

/**
 * The reply subject of a JetStream delivery, from which clients read its metadata.
 *
 * @param attempt 1 for the first delivery
 * @param pending the number of messages that follow
 */
public record AckSubject(
    String stream,
    String consumer,
    long attempt,
    long streamSequence,
    long consumerSequence,
    long timeNanos,
    long pending) {
  public static final String PREFIX = "$JS.ACK.";

  /** Parses a subject with the prefix, or returns null if it has another form. */
  public static @Nullable AckSubject parse(String subject) {
    String[] tokens = Subjects.split(subject);
    try {
      return tokens.length != 9
          ? null
          : new AckSubject(
              tokens[2],
              tokens[3],
              Long.parseLong(tokens[4]),
              Long.parseLong(tokens[5]),
              Long.parseLong(tokens[6]),
              Long.parseLong(tokens[7]),
              Long.parseLong(tokens[8]));
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /** Returns the subject. */
  public String text() {
    return PREFIX
        + stream
        + '.'
        + consumer
        + '.'
        + attempt
        + '.'
        + streamSequence
        + '.'
        + consumerSequence
        + '.'
        + timeNanos
        + '.'
        + pending;
  }
}
