package io.kaiku.natlab;

import java.util.Locale;

/**
 * An entry in the history of {@link SitesCase}. All processes of a machine share the clock of
 * {@link System#nanoTime}.
 *
 * @param to the receiving site, or the sending one if the message has no single receiver
 * @param nanos when the entry was made
 * @param offset the offset of a durable event, and otherwise 0
 * @param detail the receiving bus, or the cause of a failure
 */
record SiteEntry(
    Kind kind, Mode mode, Message message, String to, long nanos, long offset, String detail) {

  enum Kind {
    SENT,
    /** A durable event is stored. */
    ACKNOWLEDGED,
    /** A message has arrived. For a call or a substream, its echo has returned. */
    RECEIVED,
    FAILED
  }

  enum Mode {
    LIVE,
    GROUP,
    DURABLE,
    CALL,
    SUBSTREAM,
    DATAGRAM,
    OVERLAY;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * The content of an event, call, datagram or line of a substream.
   *
   * @param number counts from 1 in each round, mode and sending site
   */
  record Message(int round, String from, long number, long sentNanos) {
    /** Parses the result of {@link #toString}. */
    static Message parse(String text) {
      String[] fields = text.split(",", 4);
      return new Message(
          Integer.parseInt(fields[0]),
          fields[1],
          Long.parseLong(fields[2]),
          Long.parseLong(fields[3]));
    }

    String key() {
      return "k" + number % 61;
    }

    @Override
    public String toString() {
      return round + "," + from + "," + number + "," + sentNanos;
    }
  }

  /** Parses the result of {@link #toString}. */
  static SiteEntry parse(String line) {
    String[] fields = line.split(" ", 7);
    return new SiteEntry(
        Kind.valueOf(fields[0]),
        Mode.valueOf(fields[1]),
        Message.parse(fields[2]),
        fields[3],
        Long.parseLong(fields[4]),
        Long.parseLong(fields[5]),
        fields[6]);
  }

  @Override
  public String toString() {
    String text = detail.replace('>', ' ').replace('\n', ' ');
    return kind
        + " "
        + mode.name()
        + " "
        + message
        + " "
        + to
        + " "
        + nanos
        + " "
        + offset
        + " "
        + text;
  }
}
