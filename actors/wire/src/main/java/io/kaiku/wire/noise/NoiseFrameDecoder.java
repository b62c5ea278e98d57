package io.kaiku.wire.noise;

import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Splits a byte stream into Noise messages, which have a two-byte length prefix (libp2p specs:
 * noise, "Wire Format").
 *
 * <p>The buffer for an incomplete message is at most four times the bytes received so far,
 * regardless of the declared length.
 */
final class NoiseFrameDecoder {
  static final int LENGTH_SIZE = 2;
  static final int MAX_MESSAGE = 65_535;

  private static final int GROWTH = 4;
  private static final byte[] EMPTY = new byte[0];

  private final Fault fault;
  private int lengthBytes;
  private int length;
  private byte[] message = EMPTY;
  private int filled;

  /** Creates a decoder that reports an invalid length as the given fault. */
  NoiseFrameDecoder(Fault fault) {
    this.fault = fault;
  }

  /**
   * Consumes bytes up to the end of the next message, whose length must be from {@code min} to
   * {@code max}.
   *
   * @return the message in a new array of exactly its size, or null if more bytes are needed
   */
  byte @Nullable [] next(ByteBuf in, int min, int max) throws WireException {
    while (lengthBytes < LENGTH_SIZE) {
      if (!in.isReadable()) {
        return null;
      }
      length = length << Byte.SIZE | in.readUnsignedByte();
      lengthBytes++;
    }
    if (length < min || length > max) {
      throw new WireException(
          fault,
          "noise: received a message of " + length + " bytes, expected " + min + " to " + max);
    }
    int size = Math.min(length - filled, in.readableBytes());
    ensureCapacity(filled + size);
    in.readBytes(message, filled, size);
    filled += size;
    return filled < length ? null : takeMessage();
  }

  private void ensureCapacity(int needed) {
    if (message.length < needed || needed == length) {
      int capacity = needed == length ? length : Math.min(length, GROWTH * needed);
      message = message.length == capacity ? message : Arrays.copyOf(message, capacity);
    }
  }

  private byte[] takeMessage() {
    byte[] complete = message;
    message = EMPTY;
    filled = 0;
    length = 0;
    lengthBytes = 0;
    return complete;
  }
}
