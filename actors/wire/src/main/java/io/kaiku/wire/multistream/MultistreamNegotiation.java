package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.text.Printable;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One side of a multistream-select negotiation (libp2p specs: connections, "multistream-select").
 *
 * <p>Each message is a line of UTF-8 text with a varint length prefix and a trailing newline. The
 * negotiation consumes nothing beyond its final line, and buffers at most 1,024 bytes of an
 * incomplete line. Not thread-safe.
 */
public abstract sealed class MultistreamNegotiation
    permits MultistreamInitiator, MultistreamResponder {
  /**
   * The result of a successful negotiation.
   *
   * @param protocol the selected protocol ID
   * @param rest the first bytes of that protocol, if any arrived together with the negotiation;
   *     always a suffix of the last received chunk
   */
  public record Selected(String protocol, Bytes rest) {}

  static final String HEADER = "/multistream/1.0.0";
  static final String NOT_AVAILABLE = "na";
  static final String LIST = "ls";

  /** The maximum length of a line in bytes, including its newline. */
  static final int MAX_LINE = 1024;

  private static final int MAX_QUOTED = 64;
  private static final byte NEWLINE = '\n';

  private final FrameDecoder frames = new FrameDecoder(MAX_LINE);
  private int firstByte = -1;
  private boolean headerSeen;

  MultistreamNegotiation() {}

  /**
   * Appends this side's initial bytes, if any, to {@code out}. Must be called once, before {@link
   * #receive}.
   */
  public abstract void start(List<Bytes> out);

  /**
   * Consumes received bytes, which may be split at any point, and appends the replies to {@code
   * out}. Must not be called after it has returned a result.
   *
   * @return the result, or null if no protocol has been selected yet
   * @throws WireException if there is no common protocol or the remote peer violates
   *     multistream-select; only the bytes already in {@code out} may still be sent
   */
  public final @Nullable Selected receive(Bytes chunk, List<Bytes> out) throws WireException {
    if (firstByte < 0 && !chunk.isEmpty()) {
      firstByte = chunk.unsignedAt(0);
    }
    frames.feed(chunk);
    for (String line = nextLine(); line != null; line = nextLine()) {
      if (headerSeen) {
        if (onLine(line, out)) {
          return new Selected(line, frames.takeRest());
        }
      } else if (line.equals(HEADER)) {
        headerSeen = true;
        onHeader(out);
      } else {
        throw malformed("expected " + HEADER + " but received " + quoted(line));
      }
    }
    // Fail as soon as the length prefix is wrong, because the rest of that line may never arrive.
    if (!headerSeen && firstByte >= 0 && firstByte != HEADER.length() + 1) {
      throw malformed("expected " + HEADER + " but received unrecognized bytes");
    }
    return null;
  }

  /** Handles the remote peer's header. */
  abstract void onHeader(List<Bytes> out);

  /** Handles a line after the header. Returns true if the line is the selected protocol. */
  abstract boolean onLine(String line, List<Bytes> out) throws WireException;

  static Bytes encode(String line) {
    return Varint.delimited(Bytes.utf8(line + '\n'));
  }

  /**
   * Returns untrusted text quoted, truncated and without control characters, so it is safe to log.
   */
  static String quoted(String line) {
    StringBuilder quoted = new StringBuilder("'");
    line.codePoints()
        .limit(MAX_QUOTED)
        .map(c -> Printable.isControl(c) ? '?' : c)
        .forEach(quoted::appendCodePoint);
    return quoted.append(line.length() > MAX_QUOTED ? "…'" : "'").toString();
  }

  static WireException malformed(String what) {
    return new WireException(Fault.MALFORMED_NEGOTIATION, "multistream-select: " + what);
  }

  /** Returns the next line without its newline, or null if more bytes are needed. */
  private @Nullable String nextLine() throws WireException {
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
