package io.kaiku.natlab;

/**
 * An entry in the history of a {@link DeliveryProcess}: a published event, a delivered event, or a
 * report of missed events.
 *
 * @param value the {@link System#nanoTime} before the event was published, the number of the
 *     delivered event, or the number of missed events
 * @param digest the CRC32C of the payload
 */
record DeliveryEntry(int publisher, long value, int digest) {
  /** The publisher of an entry that reports missed events. Real publishers count from 1. */
  static final int MISSED = 0;

  /** Parses the result of {@link #toString}. */
  static DeliveryEntry parse(String line) {
    String[] fields = line.split(" ");
    return new DeliveryEntry(
        Integer.parseInt(fields[0]), Long.parseLong(fields[1]), Integer.parseInt(fields[2]));
  }

  @Override
  public String toString() {
    return publisher + " " + value + " " + digest;
  }
}
