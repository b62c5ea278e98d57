package io.kaiku.lab.bench.bus;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** The format of an event: its sequence number, the time of its publication, and padding. */
public final class Payload {
  public static final int MIN_BYTES = 2 * Long.BYTES;

  /** The sequence number of the events that test the path to the subscribers. Others start at 1. */
  static final long PROBE = 0;

  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  private Payload() {}

  /** Returns a new payload without a time. */
  public static byte[] create(int size, long sequence) {
    var payload = new byte[size];
    LONGS.set(payload, 0, sequence);
    return payload;
  }

  static void setSentNanos(byte[] payload, long nanos) {
    LONGS.set(payload, Long.BYTES, nanos);
  }

  public static long sequence(byte[] array, int offset) {
    return (long) LONGS.get(array, offset);
  }

  static long sentNanos(byte[] array, int offset) {
    return (long) LONGS.get(array, offset + Long.BYTES);
  }
}
