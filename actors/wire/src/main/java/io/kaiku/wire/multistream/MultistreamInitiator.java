package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;

/**
 * The side that proposes: header and first proposal in one piece, then the next proposal for each
 * {@code na}.
 */
public final class MultistreamInitiator extends MultistreamNegotiation {
  private final List<String> protocols;
  private int proposed;

  /**
   * @param protocols at least one, in order of preference
   */
  public MultistreamInitiator(List<String> protocols) {
    if (protocols.isEmpty()) {
      throw new IllegalArgumentException("propose at least one protocol");
    }
    protocols.forEach(MultistreamInitiator::requireSendable);
    this.protocols = List.copyOf(protocols);
  }

  /** Refuses ids of ours that no peer could read. */
  private static void requireSendable(String protocol) {
    boolean sendable =
        !protocol.isEmpty()
            && protocol.indexOf('\n') < 0
            && Bytes.utf8(protocol).size() < MAX_LINE
            && !protocol.equals(NOT_AVAILABLE)
            && !protocol.equals(LIST);
    if (!sendable) {
      throw new IllegalArgumentException(
          "a protocol id has 1 to 1023 bytes without newline, and is not na or ls: "
              + quoted(protocol));
    }
  }

  @Override
  public void start(List<Bytes> out) {
    out.add(encode(HEADER).concat(encode(protocols.getFirst())));
  }

  @Override
  void begun(List<Bytes> out) {}

  @Override
  boolean agrees(String line, List<Bytes> out) throws WireException {
    String proposal = protocols.get(proposed);
    if (line.equals(proposal)) {
      return true;
    }
    if (!line.equals(NOT_AVAILABLE)) {
      throw malformed("answered " + quoted(line) + " to the proposal " + proposal);
    }
    proposed++;
    if (proposed == protocols.size()) {
      throw new WireException(
          Fault.NO_COMMON_PROTOCOL, "the peer speaks none of the protocols " + protocols);
    }
    out.add(encode(protocols.get(proposed)));
    return false;
  }
}
