package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.multistream.MultistreamNegotiation.Selected;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Drives one side of a negotiation: feeds it input in chunks and collects its output. */
final class NegotiationDriver {
  static final Bytes HEADER = line("/multistream/1.0.0");
  static final Bytes NA = line("na");

  private final MultistreamNegotiation negotiation;
  private final List<Bytes> sent = new ArrayList<>();

  NegotiationDriver(MultistreamNegotiation negotiation) {
    this.negotiation = negotiation;
    negotiation.start(sent);
  }

  /** Encodes a line according to the specification, independently of the code under test. */
  static Bytes line(String text) {
    int size = Bytes.utf8(text).size() + 1;
    byte[] prefix =
        size < 0x80
            ? new byte[] {(byte) size}
            : new byte[] {(byte) ((size & 0x7f) | 0x80), (byte) (size >>> 7)};
    return Bytes.wrap(prefix).concat(Bytes.utf8(text + "\n"));
  }

  /**
   * Feeds the bytes in chunks. Bytes after the end of the negotiation are appended to the result's
   * rest.
   */
  @Nullable Selected receive(Bytes bytes, int chunkSize) throws WireException {
    for (int at = 0; at < bytes.size(); at += chunkSize) {
      int end = Math.min(bytes.size(), at + chunkSize);
      Selected selected = negotiation.receive(bytes.slice(at, end), sent);
      if (selected != null) {
        return new Selected(selected.protocol(), selected.rest().concat(bytes.slice(end)));
      }
    }
    return null;
  }

  @Nullable Selected receive(Bytes bytes) throws WireException {
    return receive(bytes, Math.max(1, bytes.size()));
  }

  /** Returns everything that was sent since the last call. */
  Bytes takeSent() {
    Bytes all = Bytes.join(sent.toArray(Bytes[]::new));
    sent.clear();
    return all;
  }
}
