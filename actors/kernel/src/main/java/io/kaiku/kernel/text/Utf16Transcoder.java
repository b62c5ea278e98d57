package io.kaiku.kernel.text;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;

/** Converts a UTF-16 stream to UTF-8, one code point at a time. */
@SuppressWarnings("InputStreamSlowMultibyteRead") // TextReader reads single bytes only
final class Utf16Transcoder extends InputStream {
  private final Reader in;
  private Bytes pending = Bytes.EMPTY;

  Utf16Transcoder(InputStream source, Charset charset) {
    this.in = new InputStreamReader(source, charset.newDecoder());
  }

  @Override
  public int read() throws IOException {
    if (pending.isEmpty()) {
      int codePoint = readCodePoint();
      if (codePoint < 0) {
        return -1;
      }
      pending = Bytes.utf8(Character.toString(codePoint));
    }
    int next = pending.unsignedAt(0);
    pending = pending.slice(1);
    return next;
  }

  private int readCodePoint() throws IOException {
    try {
      int unit = in.read();
      return unit >= 0 && Character.isHighSurrogate((char) unit)
          ? Character.toCodePoint((char) unit, (char) in.read())
          : unit;
    } catch (CharacterCodingException e) {
      throw new IOException("it starts with a UTF-16 byte order mark but is not valid UTF-16", e);
    }
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
