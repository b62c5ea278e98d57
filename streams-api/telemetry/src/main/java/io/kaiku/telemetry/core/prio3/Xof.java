package io.kaiku.telemetry.core.prio3;

import io.kaiku.kernel.bytes.Bytes;

/** XofTurboShake128, which derives seeds and field elements from a seed (VDAF, section 6.2.1). */
final class Xof {
  static final int SEED_BYTES = 32;

  private final TurboShake128 stream;

  /** Starts a stream for a domain separation tag of less than 64 KiB, and a binder string. */
  Xof(Bytes seed, Bytes tag, Bytes binder) {
    Bytes tagLength = Bytes.wrap(new byte[] {(byte) tag.size(), (byte) (tag.size() >> 8)});
    Bytes seedLength = Bytes.wrap(new byte[] {(byte) seed.size()});
    stream = new TurboShake128(Bytes.join(tagLength, tag, seedLength, seed, binder), 1);
  }

  Bytes nextSeed() {
    return stream.next(SEED_BYTES);
  }

  /** Samples by rejection, which reveals nothing about the elements that it returns. */
  Field128[] nextVector(int length) {
    Field128[] vector = new Field128[length];
    for (int filled = 0; filled < length; ) {
      Field128 candidate = Field128.decodeAt(stream.next(Field128.BYTES), 0);
      if (candidate != null) {
        vector[filled++] = candidate;
      }
    }
    return vector;
  }
}
