package io.kaiku.resume.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import java.nio.ByteBuffer;

/**
 * A frame of {@code /kaiku/resume/1.0.0}: one byte for the type, three for the length of the body,
 * and the body. Offsets count the bytes of one direction from 0, and its FIN as one more.
 */
public sealed interface ResumeFrame {
  int HEADER_BYTES = 4;

  /** The longest protocol ID, which is also the limit of multistream-select. */
  int MAX_PROTOCOL_BYTES = 1_024;

  int OPEN = 1;
  int RESUME = 2;
  int DATA = 3;
  int ACK = 4;
  int BLOCKED = 5;
  int FIN = 6;
  int RESET = 7;

  /** Starts a substream. The response is a {@link Resume} of generation 0, or a {@link Reset}. */
  record Open(long id, String protocol) implements ResumeFrame {}

  /**
   * Moves a substream to the carrier on which it is sent, or confirms that move.
   *
   * @param generation orders the carriers; the opener proposes even ones, and the acceptor odd ones
   */
  record Resume(long id, long generation, Ack ack) implements ResumeFrame {}

  /** The next bytes. A decoder returns the body of one frame in as many parts as it arrives in. */
  record Data(Bytes bytes) implements ResumeFrame {}

  /**
   * Acknowledges bytes and grants credit.
   *
   * @param received the offset before which everything has arrived
   * @param limit the offset before which data may be sent
   */
  record Ack(long received, long limit) implements ResumeFrame {}

  /**
   * Reports that the sender has data which it cannot send, and requests an {@link Ack}.
   *
   * @param capacity the size of the sender's buffer, beyond which a window is of no use
   */
  record Blocked(long capacity) implements ResumeFrame {}

  /** Ends the sender's direction. It needs no credit. */
  record Fin() implements ResumeFrame {}

  /** Aborts both directions. */
  record Reset(ErrorCode code) implements ResumeFrame {}

  /** Returns the header and the body. */
  default Bytes encode() {
    return switch (this) {
      case Open(long id, String protocol) -> frame(OPEN, longs(id).concat(Bytes.utf8(protocol)));
      case Resume(long id, long generation, Ack ack) ->
          frame(RESUME, longs(id, generation, ack.received(), ack.limit()));
      case Data(Bytes bytes) -> frame(DATA, bytes);
      case Ack(long received, long limit) -> frame(ACK, longs(received, limit));
      case Blocked(long capacity) -> frame(BLOCKED, longs(capacity));
      case Fin() -> frame(FIN, Bytes.EMPTY);
      case Reset(ErrorCode code) -> frame(RESET, longs(code.value()));
    };
  }

  /** Returns the header of a frame whose body is written separately. */
  static Bytes header(int type, int bodyBytes) {
    return Bytes.wrap(ByteBuffer.allocate(HEADER_BYTES).putInt((type << 24) | bodyBytes).array());
  }

  private static Bytes frame(int type, Bytes body) {
    return header(type, body.size()).concat(body);
  }

  private static Bytes longs(long... values) {
    ByteBuffer buffer = ByteBuffer.allocate(values.length * Long.BYTES);
    buffer.asLongBuffer().put(values);
    return Bytes.wrap(buffer.array());
  }
}
