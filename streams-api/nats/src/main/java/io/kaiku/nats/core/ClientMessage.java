package io.kaiku.nats.core;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;

/**
 * A message for a client. One instance can be written for many subscriptions.
 *
 * @param reply empty unless it is a request or needs an acknowledgement
 * @param headers an encoded {@link HeaderBlock}
 */
public record ClientMessage(String subject, String reply, Bytes headers, Bytes payload) {
  private static final short CRLF = '\r' << 8 | '\n';

  /** Returns a message that has only headers, such as a status. */
  public static ClientMessage of(String subject, HeaderBlock headers) {
    return new ClientMessage(subject, "", headers.encode(), Bytes.EMPTY);
  }

  /** Returns a message without headers. */
  public static ClientMessage of(String subject, Bytes payload) {
    return new ClientMessage(subject, "", Bytes.EMPTY, payload);
  }

  /** Returns the size as clients count it against {@code max_bytes}. */
  public int size() {
    return ByteBufUtil.utf8Bytes(subject)
        + ByteBufUtil.utf8Bytes(reply)
        + headers.size()
        + payload.size();
  }

  /** Returns the start of the frame, which is the same for most messages of a subscription. */
  byte[] startOf(String sid) {
    return ("MSG " + subject + " " + sid + " ").getBytes(UTF_8);
  }

  /** Writes the frame {@code MSG} or {@code HMSG}, given its {@linkplain #startOf start}. */
  void write(ByteBuf out, byte[] start, boolean withHeaders) {
    int headerBytes = withHeaders ? headers.size() : 0;
    if (headerBytes > 0) {
      out.writeByte('H');
    }
    out.writeBytes(start);
    if (!reply.isEmpty()) {
      ByteBufUtil.writeUtf8(out, reply);
      out.writeByte(' ');
    }
    if (headerBytes > 0) {
      writeNumber(out, headerBytes);
      out.writeByte(' ');
    }
    writeNumber(out, headerBytes + payload.size());
    out.writeShort(CRLF);
    if (headerBytes > 0) {
      out.writeBytes(headers.array(), headers.offset(), headerBytes);
    }
    out.writeBytes(payload.array(), payload.offset(), payload.size()).writeShort(CRLF);
  }

  private static void writeNumber(ByteBuf out, int number) {
    if (number >= 10) {
      writeNumber(out, number / 10);
    }
    out.writeByte('0' + number % 10);
  }
}
