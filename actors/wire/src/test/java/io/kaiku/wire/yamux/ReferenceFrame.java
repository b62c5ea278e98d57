package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;

/** A Yamux frame with an encoder and decoder that are independent of the code under test. */
record ReferenceFrame(int version, int type, int flags, long id, long length, Bytes payload) {
  static ReferenceFrame data(int flags, long id, Bytes payload) {
    return new ReferenceFrame(0, 0, flags, id, payload.size(), payload);
  }

  /** Returns only the header of a Data frame. */
  static ReferenceFrame dataHeader(int flags, long id, long length) {
    return new ReferenceFrame(0, 0, flags, id, length, Bytes.EMPTY);
  }

  static ReferenceFrame window(int flags, long id, long delta) {
    return new ReferenceFrame(0, 1, flags, id, delta, Bytes.EMPTY);
  }

  static ReferenceFrame ping(int flags, long value) {
    return new ReferenceFrame(0, 2, flags, 0, value, Bytes.EMPTY);
  }

  static ReferenceFrame goAway(long code) {
    return new ReferenceFrame(0, 3, 0, 0, code, Bytes.EMPTY);
  }

  Bytes encoded() {
    byte[] all = new byte[12 + payload.size()];
    all[0] = (byte) version;
    all[1] = (byte) type;
    all[2] = (byte) (flags >> 8);
    all[3] = (byte) flags;
    for (int i = 0; i < 4; i++) {
      all[4 + i] = (byte) (id >> (24 - 8 * i));
      all[8 + i] = (byte) (length >> (24 - 8 * i));
    }
    payload.copyTo(all, 12);
    return Bytes.wrap(all);
  }

  static Bytes encode(ReferenceFrame... frames) {
    Bytes[] parts = new Bytes[frames.length];
    for (int i = 0; i < frames.length; i++) {
      parts[i] = frames[i].encoded();
    }
    return Bytes.join(parts);
  }

  /** Decodes a sequence of complete frames. */
  static List<ReferenceFrame> decode(Bytes bytes) {
    List<ReferenceFrame> frames = new ArrayList<>();
    int at = 0;
    while (at < bytes.size()) {
      int type = bytes.unsignedAt(at + 1);
      long length = bytes.beU32(at + 8);
      int end = at + 12 + (type == 0 ? (int) length : 0);
      frames.add(
          new ReferenceFrame(
              bytes.unsignedAt(at),
              type,
              bytes.beU16(at + 2),
              bytes.beU32(at + 4),
              length,
              bytes.slice(at + 12, end)));
      at = end;
    }
    return frames;
  }

  @Override
  public String toString() {
    String name =
        switch (type) {
          case 0 -> "data";
          case 1 -> "window";
          case 2 -> "ping";
          case 3 -> "goAway";
          default -> "type" + type;
        };
    StringBuilder text = new StringBuilder(name);
    String[] names = {"SYN", "ACK", "FIN", "RST"};
    for (int i = 0; i < names.length; i++) {
      text.append(((flags >> i) & 1) == 0 ? "" : "|" + names[i]);
    }
    return text + " " + id + " " + length;
  }
}
