package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One side of a multistream-select negotiation (libp2p specs: connections, "multistream-select").
 *
 * <p>Its messages are lines: UTF-8 text and a newline, with the length of both as a varint in
 * front. Nothing is read beyond the line that ends it. What is kept of a line that has not arrived
 * whole is at most 1,024 bytes. It belongs to one thread.
 */
public abstract sealed class MultistreamNegotiation
    permits MultistreamInitiator, MultistreamResponder {
  /**
   * The end of a negotiation.
   *
   * @param protocol what both sides speak from here on
   * @param rest bytes of that protocol which arrived together with the negotiation; always the end
   *     of the last chunk that was received
   */
  public record Selected(String protocol, Bytes rest) {}

  static final String HEADER = "/multistream/1.0.0";
  static final String NOT_AVAILABLE = "na";
  static final String LIST = "ls";

  /** The longest line that is read, in bytes with its newline. */
  static final int MAX_LINE = 1024;

  private static final int MAX_QUOTED = 64;
  private static final byte NEWLINE = '\n';

  private final FrameDecoder frames = new FrameDecoder(MAX_LINE);
  private int firstByte = -1;
  private boolean headerSeen;

  MultistreamNegotiation() {}

  /** Appends what this side says before it has heard anything; called once, first. */
  public abstract void start(List<Bytes> out);

  /**
   * Takes received bytes, cut anywhere, and appends the answers.
   *
   * @return null until a protocol is agreed on; not to be called afterwards
   * @throws WireException if no protocol can be agreed on, or if the other side breaks
   *     multistream-select; what was appended may still be sent, nothing more
   */
  public final @Nullable Selected receive(Bytes chunk, List<Bytes> out) throws WireException {
    if (firstByte < 0 && !chunk.isEmpty()) {
      firstByte = chunk.unsignedAt(0);
    }
    frames.feed(chunk);
    for (String line = next(); line != null; line = next()) {
      if (headerSeen) {
        if (agrees(line, out)) {
          return new Selected(line, frames.takeRest());
        }
      } else if (line.equals(HEADER)) {
        headerSeen = true;
        begun(out);
      } else {
        throw malformed("began with " + quoted(line) + ", not with " + HEADER);
      }
    }
    if (!headerSeen && firstByte >= 0 && firstByte != HEADER.length() + 1) {
      throw malformed(
          "began with noise, not with " + HEADER); // the rest of that line may never come
    }
    return null;
  }

  /** The other side has sent its header. */
  abstract void begun(List<Bytes> out);

  /** Answers the next line; returns whether both sides speak that protocol from here on. */
  abstract boolean agrees(String line, List<Bytes> out) throws WireException;

  static Bytes encode(String line) {
    return Varint.delimited(Bytes.utf8(line + '\n'));
  }

  /** What a peer wrote, harmless in a log. */
  static String quoted(String line) {
    StringBuilder quoted = new StringBuilder("'");
    line.codePoints()
        .limit(MAX_QUOTED)
        .map(c -> Character.isISOControl(c) ? '?' : c)
        .forEach(quoted::appendCodePoint);
    return quoted.append(line.length() > MAX_QUOTED ? "…'" : "'").toString();
  }

  static WireException malformed(String what) {
    return new WireException(Fault.MALFORMED_NEGOTIATION, "multistream-select: " + what);
  }

  /** The next line without its newline, or null when it needs more bytes. */
  private @Nullable String next() throws WireException {
    try {
      Bytes frame = frames.poll();
      if (frame == null) {
        return null;
      }
      int last = frame.size() - 1;
      if (last < 1 || frame.at(last) != NEWLINE) {
        throw malformed("a line is empty or does not end with a newline");
      }
      String line = frame.slice(0, last).strictUtf8();
      if (line.indexOf(NEWLINE) >= 0) {
        throw malformed("a line contains a newline");
      }
      return line;
    } catch (MalformedException e) {
      throw malformed(String.valueOf(e.getMessage()));
    }
  }
}
