package io.kaiku.lab.faults;

import java.util.Objects;
import java.util.SplittableRandom;

/**
 * The identity of an event or a call, from which its key and its content follow.
 *
 * @param number counts from 1 for each sender, round and kind of traffic
 */
public record LabEvent(String sender, int round, int number) {
  /** Stands for no event, and for one that was altered. */
  public static final LabEvent NONE = new LabEvent("-", 0, 0);

  public static final int KEYS = 128;

  /** One event in so many is large, so that it spans several frames. */
  private static final int LARGE_ONE_IN = 1_000;

  private static final int LARGE_BYTES = 80 << 10;
  private static final int MAX_SMALL_BYTES = 256;

  /** Returns the event with this content, or {@link #NONE}. */
  public static LabEvent parse(String content) {
    String[] fields = content.split(" ", 4);
    try {
      var event = new LabEvent(fields[0], Integer.parseInt(fields[1]), Integer.parseInt(fields[2]));
      return event.content().equals(content) ? event : NONE;
    } catch (NumberFormatException | IndexOutOfBoundsException e) {
      return NONE;
    }
  }

  public int keyIndex() {
    return number % KEYS;
  }

  public String key() {
    return "k" + keyIndex();
  }

  public String content() {
    var random = new SplittableRandom(Objects.hash(sender, round, number));
    var content = new StringBuilder().append(this).append(' ');
    int size = random.nextInt(LARGE_ONE_IN) == 0 ? LARGE_BYTES : random.nextInt(MAX_SMALL_BYTES);
    while (content.length() < size) {
      content.append(Long.toHexString(random.nextLong()));
    }
    return content.toString();
  }

  @Override
  public String toString() {
    return sender + " " + round + " " + number;
  }
}
