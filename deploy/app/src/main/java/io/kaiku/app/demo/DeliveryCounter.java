package io.kaiku.app.demo;

import java.util.Arrays;
import java.util.LinkedHashMap;

/**
 * Counts the events that one demo peer receives, and detects duplicates and reordering. It relies
 * only on the numbers that the demo has put into the payloads, not on those of the bus that it
 * checks. Not thread-safe.
 */
final class DeliveryCounter {
  /** The number of recent events that are remembered. An older duplicate counts as reordered. */
  private static final int WINDOW = 1 << 16;

  private static final int MAX_STREAMS = 256;

  /** The numbers of the recent events, each at its remainder; -1 where there is none. */
  private final long[] recent = new long[WINDOW];

  /** The highest number in each stream, with the most recently active stream last. */
  private final LinkedHashMap<String, Long> highest = new LinkedHashMap<>();

  private long firstExpected = Long.MAX_VALUE;
  private long delivered;
  private long duplicated;
  private long reordered;

  DeliveryCounter() {
    Arrays.fill(recent, -1);
  }

  /**
   * Starts to count deliveries from this number on. That includes events that have already arrived,
   * because an event can overtake the command that announces it.
   */
  void expectFrom(long number) {
    firstExpected = number;
    delivered = Arrays.stream(recent).filter(received -> received >= number).count();
  }

  /**
   * Records an event, and returns whether it is the first delivery of an expected one.
   *
   * @param stream identifies the publishing process, whose numbers must rise
   */
  boolean add(String stream, long number) {
    int slot = (int) (number % WINDOW);
    if (recent[slot] == number) {
      duplicated++;
      return false;
    }
    recent[slot] = number;
    long before = highest.getOrDefault(stream, -1L);
    reordered += number < before ? 1 : 0;
    highest.putLast(stream, Math.max(before, number));
    if (highest.size() > MAX_STREAMS) {
      highest.pollFirstEntry();
    }
    delivered += number >= firstExpected ? 1 : 0;
    return number >= firstExpected;
  }

  long delivered() {
    return delivered;
  }

  long duplicated() {
    return duplicated;
  }

  long reordered() {
    return reordered;
  }
}
