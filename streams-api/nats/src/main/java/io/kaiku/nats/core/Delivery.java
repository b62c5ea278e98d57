package io.kaiku.nats.core;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.kaiku.kernel.bytes.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;

/**
 * A message for a client. One instance can be written for many subscriptions.
 *
 * @param reply empty unless it is a request or needs an acknowledgement
 * @param headers an encoded {@link HeaderBlock}
 */
public record Delivery(String subject, String reply, Bytes headers, Bytes payload) {
  private static final short CRLF = '\r' << 8 | '\n';

  /** Returns a message that has only headers, such as a status. */
  public static Delivery of(String subject, HeaderBlock headers) {
    return new Delivery(subject, "", headers.encode(), Bytes.EMPTY);
  }

  /** Returns a message without headers. */
  public static Delivery of(String subject, Bytes payload) {
    return new Delivery(subject, "", Bytes.EMPTY, payload);
  }

  /** Returns the size as clients count it against {@code max_bytes}. */
  public int size() {
    return ByteBufUtil.utf8Bytes(subject)
        + ByteBufUtil.utf8Bytes(reply)
        + headers.size()
        + payload.size();
  }

  /** Writes the frame {@code MSG} or {@code HMSG}. */
  void write(ByteBuf out, String sid, boolean withHeaders) {
    int headerBytes = withHeaders ? headers.size() : 0;
    out.writeCharSequence(headerBytes == 0 ? "MSG " : "HMSG ", US_ASCII);
    writeWord(out, subject);
    writeWord(out, sid);
    if (!reply.isEmpty()) {
      writeWord(out, reply);
    }
    if (headerBytes > 0) {
      writeWord(out, Integer.toString(headerBytes));
    }
    out.writeCharSequence(Integer.toString(headerBytes + payload.size()), US_ASCII);
    out.writeShort(CRLF)
        .writeBytes(headers.array(), headers.offset(), headerBytes)
        .writeBytes(payload.array(), payload.offset(), payload.size())
        .writeShort(CRLF);
  }

  private static void writeWord(ByteBuf out, String word) {
    ByteBufUtil.writeUtf8(out, word);
    out.writeByte(' ');
  }
}
