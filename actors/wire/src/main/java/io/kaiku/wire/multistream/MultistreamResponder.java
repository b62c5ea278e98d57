package io.kaiku.wire.multistream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;
import java.util.function.Predicate;

/**
 * The side that is asked: echoes the first proposal it speaks and answers {@code na} to others.
 *
 * <p>{@code ls} is answered once, with an empty list. The deprecated {@code
 * /libp2p/simultaneous-connect} is a proposal that nobody speaks. More than {@link #MAX_REFUSALS}
 * proposals that are not spoken end the negotiation.
 */
public final class MultistreamResponder extends MultistreamNegotiation {
  /** How many proposals are refused before the negotiation is. */
  public static final int MAX_REFUSALS = 32;

  private final Predicate<String> speaks;
  private boolean listed;
  private int refusals;

  /**
   * @param speaks asked at every proposal, so it may change at any time, about any text of at most
   *     1,023 bytes
   */
  public MultistreamResponder(Predicate<String> speaks) {
    this.speaks = speaks;
  }

  /** Nothing: the header waits for the initiator's, to travel with the first answer. */
  @Override
  public void start(List<Bytes> out) {}

  @Override
  void begun(List<Bytes> out) {
    out.add(encode(HEADER));
  }

  @Override
  boolean agrees(String line, List<Bytes> out) throws WireException {
    boolean lists = !listed && line.equals(LIST);
    if (!lists && speaks.test(line)) {
      out.add(encode(line));
      return true;
    }
    if (refusals == MAX_REFUSALS) {
      throw new WireException(
          Fault.TOO_MANY_PROPOSALS,
          "multistream-select: " + MAX_REFUSALS + " proposals were refused, and more came");
    }
    refusals++;
    listed |= lists;
    out.add(encode(lists ? "" : NOT_AVAILABLE));
    return false;
  }
}
