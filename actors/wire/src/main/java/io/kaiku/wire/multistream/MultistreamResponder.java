package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;
import java.util.function.Predicate;

/**
 * The responder of multistream-select. It echoes the first proposal that it supports, and responds
 * {@code na} to unsupported ones.
 *
 * <p>The first {@code ls} receives an empty list. The deprecated {@code
 * /libp2p/simultaneous-connect} is treated as an unsupported protocol. The negotiation fails after
 * more than {@link #MAX_REJECTIONS} unsupported proposals.
 */
public final class MultistreamResponder extends MultistreamNegotiation {
  /** The number of proposals that are rejected with {@code na} before the negotiation fails. */
  public static final int MAX_REJECTIONS = 32;

  private final Predicate<String> supports;
  private boolean listed;
  private int rejections;

  /**
   * Creates a responder.
   *
   * @param supports tests each proposal, which is untrusted text of up to 1,023 bytes. It is called
   *     for every proposal, so the set of supported protocols may change.
   */
  public MultistreamResponder(Predicate<String> supports) {
    this.supports = supports;
  }

  /**
   * Sends nothing. The header is sent when the initiator's arrives, together with the first
   * response.
   */
  @Override
  public void start(List<Bytes> out) {}

  @Override
  void onHeader(List<Bytes> out) {
    out.add(encode(HEADER));
  }

  @Override
  boolean onLine(String line, List<Bytes> out) throws WireException {
    boolean isListRequest = !listed && line.equals(LIST);
    if (!isListRequest && supports.test(line)) {
      out.add(encode(line));
      return true;
    }
    if (rejections == MAX_REJECTIONS) {
      throw new WireException(
          Fault.TOO_MANY_PROPOSALS,
          "multistream-select: the remote peer proposed more than "
              + MAX_REJECTIONS
              + " unsupported protocols");
    }
    rejections++;
    listed |= isListRequest;
    out.add(encode(isListRequest ? "" : NOT_AVAILABLE));
    return false;
  }
}
