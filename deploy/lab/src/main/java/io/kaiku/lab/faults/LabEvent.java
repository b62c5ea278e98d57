package io.kaiku.lab.faults;

import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.SplittableRandom;

/**
 * The identity of an event or a call, from which its key and its content follow.
 *
 * @param sender the name of a participant. A slash and the {@link #target} follow if there is one
 * @param number counts from 1 for each sender, round and kind of traffic
 */
public record LabEvent(String sender, int round, int number) {
  /** Stands for no event, and for one that was altered. */
  public static final LabEvent NONE = new LabEvent("-", 0, 0);

  private static final int KEYS = 128;

  /** The size, the round, the number and the length of the sender precede the sender. */
  private static final int SENDER_AT = 3 * Integer.BYTES + 1;

  /** The noise reveals an altered identity. */
  private static final int MIN_NOISE_BYTES = 8;

  /** One event in so many is large, so that it spans several frames. */
  private static final int LARGE_ONE_IN = 1_000;

  private static final int LARGE_BYTES = 80 << 10;
  private static final int MAX_SMALL_BYTES = 256;

  /** Parses the result of {@link #toString}, and returns {@link #NONE} for any other text. */
  public static LabEvent parse(String text) {
    String[] fields = text.split(" ", 3);
    try {
      return new LabEvent(fields[0], Integer.parseInt(fields[1]), Integer.parseInt(fields[2]));
    } catch (NumberFormatException | IndexOutOfBoundsException e) {
      return NONE;
    }
  }

  /** Returns the event with this content, or {@link #NONE}. */
  public static LabEvent withContent(Bytes content) {
    int size = content.size();
    int end =
        size < SENDER_AT
            ? Integer.MAX_VALUE
            : SENDER_AT + content.array()[content.offset() + SENDER_AT - 1];
    if (end < SENDER_AT || end > size) {
      return NONE;
    }
    var event =
        new LabEvent(content.slice(SENDER_AT, end).utf8(), content.beInt(4), content.beInt(8));
    return event.content(size).equals(content) || event.content(0).equals(content) ? event : NONE;
  }

  /** Returns the site or the entity to which it is sent, or an empty string. */
  public String target() {
    int slash = sender.indexOf('/');
    return slash < 0 ? "" : sender.substring(slash + 1);
  }

  public int keyIndex() {
    return number % KEYS;
  }

  public String key() {
    return "k" + keyIndex();
  }

  /**
   * Returns its identity, followed by noise.
   *
   * @param size the size of incompressible content, or 0 for compressible content of a seeded size
   */
  public Bytes content(int size) {
    var random = new SplittableRandom(Objects.hash(sender, round, number));
    int seeded = random.nextInt(LARGE_ONE_IN) == 0 ? LARGE_BYTES : random.nextInt(MAX_SMALL_BYTES);
    byte[] name = sender.getBytes(StandardCharsets.UTF_8);
    byte[] content =
        new byte[Math.max(SENDER_AT + name.length + MIN_NOISE_BYTES, size == 0 ? seeded : size)];
    random.nextBytes(content);
    for (int i = 0; size == 0 && i < content.length; i++) {
      content[i] &= 0x0f;
    }
    ByteBuffer.wrap(content)
        .putInt(content.length)
        .putInt(round)
        .putInt(number)
        .put((byte) name.length)
        .put(name);
    return Bytes.wrap(content);
  }

  @Override
  public String toString() {
    return sender + " " + round + " " + number;
  }
}
