package io.kaiku.leaf.core;

import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * Chooses the first gossipsub sequence number of a process without a clock.
 *
 * <p>A Kaiku subscriber drops a message as a replay if an earlier one had the same upper 32 bits
 * and higher lower bits. The upper half is therefore random, which covers a directory that is
 * restored from an image. The lower half grows with each start, which covers an upper half that is
 * drawn twice.
 */
public final class SequenceNumbers {
  /** The name of an empty file, which ends in the number of starts. */
  private static final String PREFIX = "starts-";

  private static final Pattern NAME = Pattern.compile(PREFIX + "[0-9]{1,18}");
  private static final long NUMBERS_PER_START = 1 << 10;

  private SequenceNumbers() {}

  /** Counts a start on the disk, and returns its first sequence number. */
  public static long first(Disk disk, RandomGenerator random) throws IOException {
    String previous =
        disk.list("").stream().filter(NAME.asMatchPredicate()).findFirst().orElse(null);
    long starts = previous == null ? 1 : Long.parseLong(previous.substring(PREFIX.length())) + 1;
    try {
      if (previous == null) {
        disk.create(PREFIX + starts);
      } else {
        disk.rename(previous, PREFIX + starts);
      }
    } catch (Disk.Full expected) {
      // The leaf must start, because only a sync can empty its outbox.
    }
    return random.nextLong(1, 1L << 31) << 32 | (starts * NUMBERS_PER_START & Integer.MAX_VALUE);
  }
}
