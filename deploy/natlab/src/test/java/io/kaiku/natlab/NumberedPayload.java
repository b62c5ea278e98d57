package io.kaiku.natlab;

import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;

/**
 * An incompressible payload that follows from two numbers, so that a receiver can verify it.
 *
 * @param publisher the number of the publishing process
 */
record NumberedPayload(int publisher, int number) {
  /**
   * Reads a payload. One that has been altered gets the publisher 0, so that it counts as invented.
   */
  static NumberedPayload decode(Bytes bytes, int size) {
    var claimed =
        new NumberedPayload(bytes.beInt(0), bytes.beInt(Integer.BYTES) & Integer.MAX_VALUE);
    return claimed.encode(size).equals(bytes) ? claimed : new NumberedPayload(0, claimed.number);
  }

  Bytes encode(int size) {
    byte[] payload = new byte[size];
    new SplittableRandom(((long) publisher << 32) | number).nextBytes(payload);
    ByteBuffer.wrap(payload).putInt(publisher).putInt(number);
    return Bytes.wrap(payload);
  }
}
