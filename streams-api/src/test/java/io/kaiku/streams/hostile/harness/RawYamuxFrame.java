package io.kaiku.streams.hostile.harness;

import java.nio.ByteBuffer;

/**
 * A Yamux frame whose fields are not validated.
 *
 * @param type 0 data, 1 window update, 2 ping, 3 GoAway
 * @param flags 1 SYN, 2 ACK, 4 FIN, 8 RST
 * @param length the value in the header, which may differ from the size of the payload
 */
@SuppressWarnings("ArrayRecordComponent") // Frames are never compared.
public record RawYamuxFrame(int version, int type, int flags, int id, int length, byte[] payload) {
  public static final int DATA = 0;
  public static final int UPDATE = 1;
  public static final int PING = 2;
  public static final int GO_AWAY = 3;

  public static final int SYN = 1;
  public static final int ACK = 2;
  public static final int FIN = 4;
  public static final int RST = 8;

  public static final int SIZE = 12;

  public static RawYamuxFrame data(int flags, int id, byte[] payload) {
    return new RawYamuxFrame(0, DATA, flags, id, payload.length, payload);
  }

  public static RawYamuxFrame update(int flags, int id, int credit) {
    return new RawYamuxFrame(0, UPDATE, flags, id, credit, new byte[0]);
  }

  public static RawYamuxFrame ping(int flags, int value) {
    return new RawYamuxFrame(0, PING, flags, 0, value, new byte[0]);
  }

  public static RawYamuxFrame goAway(int code) {
    return new RawYamuxFrame(0, GO_AWAY, 0, 0, code, new byte[0]);
  }

  /** Returns a frame without the payload that its header announces. */
  public static RawYamuxFrame headerOnly(int type, int flags, int id, int length) {
    return new RawYamuxFrame(0, type, flags, id, length, new byte[0]);
  }

  public boolean has(int flag) {
    return (flags & flag) != 0;
  }

  public byte[] encoded() {
    return ByteBuffer.allocate(SIZE + payload.length)
        .put((byte) version)
        .put((byte) type)
        .putShort((short) flags)
        .putInt(id)
        .putInt(length)
        .put(payload)
        .array();
  }
}
