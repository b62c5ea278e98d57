package io.kaiku.lab.bench.worker;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * The format of an event: its stream, its sequence number in that stream, the time of its
 * publication, and its content. A stream has one topic and one publishing thread.
 */
public final class Payload {
  public static final int MIN_BYTES = 2 * Long.BYTES;

  /** The sequence number of the events that test the path to the subscribers. Others start at 1. */
  public static final long PROBE = 0;

  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  private static final int SEQUENCE_BITS = 48;

  private Payload() {}

  /** Returns a new payload without a time, with the part of a sample that its number selects. */
  public static byte[] create(byte[] sample, int size, long sequence) {
    int start = (int) (sequence * size % (sample.length - size));
    byte[] payload = Arrays.copyOfRange(sample, start, start + size);
    LONGS.set(payload, 0, sequence);
    return payload;
  }

  /** Overwrites the start of an event's content. */
  public static void setHeader(byte[] payload, int stream, long sequence) {
    LONGS.set(payload, 0, (long) stream << SEQUENCE_BITS | sequence);
  }

  public static int stream(byte[] array, int offset) {
    return (int) ((long) LONGS.get(array, offset) >>> SEQUENCE_BITS);
  }

  public static void setSentNanos(byte[] payload, long nanos) {
    LONGS.set(payload, Long.BYTES, nanos);
  }

  public static long sequence(byte[] array, int offset) {
    return (long) LONGS.get(array, offset) & ((1L << SEQUENCE_BITS) - 1);
  }

  public static long sentNanos(byte[] array, int offset) {
    return (long) LONGS.get(array, offset + Long.BYTES);
  }
}
