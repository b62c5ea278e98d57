package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;

/**
 * The initiator of multistream-select. It sends the header together with its first proposal, and
 * sends the next proposal after each {@code na}.
 */
public final class MultistreamInitiator extends MultistreamNegotiation {
  private final List<String> protocols;
  private int proposed;

  /**
   * Creates an initiator.
   *
   * @param protocols at least one protocol ID, in order of preference
   */
  public MultistreamInitiator(List<String> protocols) {
    if (protocols.isEmpty()) {
      throw new IllegalArgumentException("propose at least one protocol");
    }
    protocols.forEach(MultistreamInitiator::requireSendable);
    this.protocols = List.copyOf(protocols);
  }

  /** Rejects protocol IDs that cannot be expressed in multistream-select. */
  private static void requireSendable(String protocol) {
    boolean sendable =
        !protocol.isEmpty()
            && protocol.indexOf('\n') < 0
            && Bytes.utf8(protocol).size() < MAX_LINE
            && !protocol.equals(NOT_AVAILABLE)
            && !protocol.equals(LIST);
    if (!sendable) {
      throw new IllegalArgumentException(
          "a protocol id must have 1 to 1023 bytes without a newline, and must not be na or ls: "
              + quoted(protocol));
    }
  }

  @Override
  public void start(List<Bytes> out) {
    out.add(encode(HEADER).concat(encode(protocols.getFirst())));
  }

  @Override
  void onHeader(List<Bytes> out) {}

  @Override
  boolean onLine(String line, List<Bytes> out) throws WireException {
    String proposal = protocols.get(proposed);
    if (line.equals(proposal)) {
      return true;
    }
    if (!line.equals(NOT_AVAILABLE)) {
      throw malformed("received " + quoted(line) + " in response to the proposal " + proposal);
    }
    proposed++;
    if (proposed == protocols.size()) {
      throw new WireException(
          Fault.NO_COMMON_PROTOCOL, "the remote peer supports none of the protocols " + protocols);
    }
    out.add(encode(protocols.get(proposed)));
    return false;
  }
}
