package io.kaiku.telemetry.core.prio3;

import io.kaiku.kernel.bytes.Bytes;

/**
 * The output stream of TurboSHAKE128 (RFC 9861) for one message: a sponge on Keccak-p[1600, 12].
 * Neither the JDK nor BouncyCastle exposes this function or its permutation. Not thread-safe.
 */
final class TurboShake128 {
  private static final int RATE_BYTES = 168;

  /** The constants of the last 12 of Keccak's 24 rounds (FIPS 202, section 3.2.5). */
  private static final long[] ROUND_CONSTANTS = {
    0x000000008000808BL, 0x800000000000008BL, 0x8000000000008089L, 0x8000000000008003L,
    0x8000000000008002L, 0x8000000000000080L, 0x000000000000800AL, 0x800000008000000AL,
    0x8000000080008081L, 0x8000000000008080L, 0x0000000080000001L, 0x8000000080008008L
  };

  /** The rotation of the lane at x + 5y (FIPS 202, section 3.2.2). */
  private static final int[] ROTATIONS = {
    0, 1, 62, 28, 27, 36, 44, 6, 55, 20, 3, 10, 43, 25, 39, 41, 45, 15, 21, 8, 18, 2, 61, 56, 14
  };

  private final long[] lanes = new long[25];
  private int position;

  /** Absorbs a message with a domain separation byte from 1 to 127. */
  TurboShake128(Bytes message, int domain) {
    for (int i = 0; i < message.size(); i++) {
      xor(position++, message.unsignedAt(i));
      if (position == RATE_BYTES) {
        permute();
      }
    }
    xor(position, domain);
    xor(RATE_BYTES - 1, 0x80);
    permute();
  }

  /** Returns the next bytes of the output. */
  Bytes next(int length) {
    byte[] output = new byte[length];
    for (int i = 0; i < length; i++, position++) {
      if (position == RATE_BYTES) {
        permute();
      }
      output[i] = (byte) (lanes[position / 8] >>> (8 * (position % 8)));
    }
    return Bytes.wrap(output);
  }

  private void xor(int index, long value) {
    lanes[index / 8] ^= value << (8 * (index % 8));
  }

  private void permute() {
    long[] parity = new long[5];
    long[] moved = new long[25];
    for (long constant : ROUND_CONSTANTS) {
      for (int x = 0; x < 5; x++) {
        parity[x] = lanes[x] ^ lanes[x + 5] ^ lanes[x + 10] ^ lanes[x + 15] ^ lanes[x + 20];
      }
      for (int x = 0; x < 5; x++) { // theta, rho and pi
        long theta = parity[(x + 4) % 5] ^ Long.rotateLeft(parity[(x + 1) % 5], 1);
        for (int y = 0; y < 5; y++) {
          moved[y + 5 * ((2 * x + 3 * y) % 5)] =
              Long.rotateLeft(lanes[x + 5 * y] ^ theta, ROTATIONS[x + 5 * y]);
        }
      }
      for (int row = 0; row < 25; row += 5) { // chi
        for (int x = 0; x < 5; x++) {
          lanes[row + x] = moved[row + x] ^ (~moved[row + (x + 1) % 5] & moved[row + (x + 2) % 5]);
        }
      }
      lanes[0] ^= constant; // iota
    }
    position = 0;
  }
}
