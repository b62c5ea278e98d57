package io.kaiku.uplink.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;

/**
 * A frame from a device to a server.
 *
 * @param message a signed pubsub message
 * @param hasAttributes whether it has a key, a subject or headers
 * @param id the same for all attempts of an event whose message is signed anew for each; otherwise
 *     empty
 * @param outbox the number of its latest events that the device may send again, however late
 */
public record UplinkFrame(Bytes message, boolean hasAttributes, Bytes id, int outbox) {
  /** The most that {@link #outbox} can be. */
  public static final int MAX_OUTBOX = 128;

  public static final int MAX_ID_BYTES = 16;

  private static final int FIXED_BYTES = 4;

  /** Returns the frame of a message that needs no header. */
  public static UplinkFrame of(Bytes message) {
    return new UplinkFrame(message, false, Bytes.EMPTY, 0);
  }

  /** Returns the number of bytes ahead of the message. */
  public int headerBytes() {
    return hasAttributes || outbox > 0 || !id.isEmpty() ? FIXED_BYTES + id.size() : 0;
  }

  /** Returns the frame without its length prefix. No protobuf message begins with a zero byte. */
  public Bytes encode() {
    return headerBytes() == 0
        ? message
        : Bytes.wrap(
                new byte[] {0, (byte) (hasAttributes ? 1 : 0), (byte) outbox, (byte) id.size()})
            .concat(id, message);
  }

  /** Decodes a frame, but not its message. */
  public static UplinkFrame decode(Bytes frame) throws MalformedException {
    if (frame.isEmpty() || frame.at(0) != 0) {
      return of(frame);
    }
    int idBytes = frame.size() < FIXED_BYTES ? Integer.MAX_VALUE : frame.at(3) & 0xff;
    if (idBytes > Math.min(MAX_ID_BYTES, frame.size() - FIXED_BYTES)) {
      throw new MalformedException("the header of its frame is incomplete");
    }
    return new UplinkFrame(
        frame.slice(FIXED_BYTES + idBytes),
        (frame.at(1) & 1) != 0,
        frame.slice(FIXED_BYTES, FIXED_BYTES + idBytes),
        Math.min(frame.at(2) & 0xff, MAX_OUTBOX));
  }
}
