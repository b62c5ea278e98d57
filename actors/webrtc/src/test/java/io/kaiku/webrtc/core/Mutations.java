package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Arrays;
import java.util.random.RandomGenerator;

/** Damages valid input for the fuzz tests. */
public final class Mutations {
  private static final int[] EDGES = {0, 1, 3, 4, 0x7f, 0x80, 0xff};

  private Mutations() {}

  /** Returns a copy with a few bytes changed, which is sometimes truncated or extended too. */
  public static Bytes of(Bytes valid, RandomGenerator random) {
    int size = random.nextInt(8) == 0 ? random.nextInt(1, valid.size() + 20) : valid.size();
    byte[] bytes = Arrays.copyOf(valid.toArray(), size);
    for (int i = random.nextInt(1, 4); i > 0; i--) {
      int at = random.nextInt(random.nextBoolean() ? size : Math.min(size, 32));
      bytes[at] = (byte) (random.nextBoolean() ? random.nextInt() : EDGES[random.nextInt(7)]);
    }
    return Bytes.wrap(bytes);
  }

  public static Bytes random(int size, RandomGenerator random) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }
}
