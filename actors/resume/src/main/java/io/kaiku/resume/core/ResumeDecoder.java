package io.kaiku.resume.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import org.jspecify.annotations.Nullable;

/** Decodes the frames of one carrier. It passes data on without copying or buffering it. */
public final class ResumeDecoder {
  /** The largest body of any frame except DATA. */
  private static final int MAX_CONTROL_BYTES = Long.BYTES + ResumeFrame.MAX_PROTOCOL_BYTES;

  /** The limit of offsets and generations, which keeps their sums from overflowing. */
  private static final long MAX_NUMBER = 1L << 62;

  private Bytes input = Bytes.EMPTY;
  private int dataLeft;

  /** Adds received bytes. Call {@link #poll} until it returns null before the next call. */
  public void feed(Bytes chunk) {
    input = input.isEmpty() ? chunk : input.concat(chunk);
  }

  /**
   * Returns the next frame, or null if it needs more input. Frames of unknown types are skipped.
   */
  public @Nullable ResumeFrame poll() throws MalformedException {
    while (dataLeft == 0 && input.size() >= ResumeFrame.HEADER_BYTES) {
      int type = input.unsignedAt(0);
      int length = input.beInt(0) & 0xff_ffff;
      if (type == ResumeFrame.DATA) {
        take(ResumeFrame.HEADER_BYTES);
        dataLeft = length;
      } else if (length > MAX_CONTROL_BYTES) {
        throw new MalformedException("a frame of type " + type + " has " + length + " bytes");
      } else if (input.size() < ResumeFrame.HEADER_BYTES + length) {
        return null;
      } else {
        take(ResumeFrame.HEADER_BYTES);
        ResumeFrame frame = decode(type, take(length));
        if (frame != null) {
          return frame;
        }
      }
    }
    if (dataLeft == 0 || input.isEmpty()) {
      return null;
    }
    Bytes data = take(Math.min(dataLeft, input.size()));
    dataLeft -= data.size();
    return new ResumeFrame.Data(data);
  }

  private Bytes take(int size) {
    Bytes taken = input.slice(0, size);
    input = input.slice(size);
    return taken;
  }

  private static @Nullable ResumeFrame decode(int type, Bytes body) throws MalformedException {
    return switch (type) {
      case ResumeFrame.OPEN ->
          new ResumeFrame.Open(field(body, 0), body.slice(Long.BYTES).strictUtf8());
      case ResumeFrame.RESUME ->
          new ResumeFrame.Resume(
              field(body, 0),
              number(body, 1),
              new ResumeFrame.Ack(number(body, 2), number(body, 3)));
      case ResumeFrame.ACK -> new ResumeFrame.Ack(number(body, 0), number(body, 1));
      case ResumeFrame.BLOCKED -> new ResumeFrame.Blocked(number(body, 0));
      case ResumeFrame.FIN -> new ResumeFrame.Fin();
      case ResumeFrame.RESET -> new ResumeFrame.Reset(ErrorCode.ofWire(field(body, 0)));
      default -> null;
    };
  }

  private static long field(Bytes body, int index) throws MalformedException {
    if (body.size() < (index + 1) * Long.BYTES) {
      throw new MalformedException("a frame ends before its field " + (index + 1));
    }
    return body.beLong(index * Long.BYTES);
  }

  private static long number(Bytes body, int index) throws MalformedException {
    long value = field(body, index);
    if (value < 0 || value > MAX_NUMBER) {
      throw new MalformedException("the number " + Long.toUnsignedString(value) + " exceeds 2^62");
    }
    return value;
  }
}
