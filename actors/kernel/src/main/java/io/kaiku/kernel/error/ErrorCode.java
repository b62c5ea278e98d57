package io.kaiku.kernel.error;

/**
 * The unsigned 32-bit code that is sent to the remote peer when a connection is closed or a
 * substream is reset (libp2p specs: error codes, pull request 623).
 *
 * <p>0 means that no code was given. Codes 1 to 0xfff are reserved for transports and 0x1000 to
 * 0xffff for libp2p. Applications may use 0x10000 and above.
 *
 * <p>Treat a received code as a hint only. For example, the substream codes of go-libp2p are one
 * higher than the constants of this class.
 *
 * @param value the code, from 0 to 2<sup>32</sup>-1
 */
public record ErrorCode(long value) {
  /** The close was normal, or no code was given. */
  public static final ErrorCode NO_ERROR = new ErrorCode(0);

  /** The peers have no protocol in common. */
  public static final ErrorCode PROTOCOL_NEGOTIATION_FAILED = new ErrorCode(0x1000);

  /** A limit on memory, connections or substreams was reached. */
  public static final ErrorCode RESOURCE_LIMIT_EXCEEDED = new ErrorCode(0x1001);

  /** A rate limit was exceeded. */
  public static final ErrorCode RATE_LIMITED = new ErrorCode(0x1002);

  /** The receiver of this code violated the protocol. */
  public static final ErrorCode PROTOCOL_VIOLATION = new ErrorCode(0x1003);

  /** The connection was replaced by another connection to the same peer. */
  public static final ErrorCode SUPPLANTED = new ErrorCode(0x1004);

  /** The connection or substream was idle and was closed to free resources. */
  public static final ErrorCode GARBAGE_COLLECTED = new ErrorCode(0x1005);

  /** The peer is shutting down. */
  public static final ErrorCode SHUTDOWN = new ErrorCode(0x1006);

  /** The connection was rejected by policy, such as a connection gater. */
  public static final ErrorCode GATED = new ErrorCode(0x1007);

  /** The transport received a code that does not fit into 32 bits. */
  public static final ErrorCode CODE_OUT_OF_RANGE = new ErrorCode(0x1008);

  private static final long MAX = 0xffff_ffffL;

  /**
   * Creates a code.
   *
   * @throws IllegalArgumentException if the value is not an unsigned 32-bit number
   */
  public ErrorCode {
    if (value < 0 || value > MAX) {
      throw new IllegalArgumentException("an error code must be 0 to 0xffffffff, not " + value);
    }
  }

  /**
   * Returns the code for a received value, or {@link #CODE_OUT_OF_RANGE} if it does not fit into 32
   * bits.
   */
  public static ErrorCode ofWire(long value) {
    return value < 0 || value > MAX ? CODE_OUT_OF_RANGE : new ErrorCode(value);
  }

  /** Returns the name of the matching constant, or the value in hexadecimal if there is none. */
  public String name() {
    return switch ((int) value) {
      case 0 -> "NO_ERROR";
      case 0x1000 -> "PROTOCOL_NEGOTIATION_FAILED";
      case 0x1001 -> "RESOURCE_LIMIT_EXCEEDED";
      case 0x1002 -> "RATE_LIMITED";
      case 0x1003 -> "PROTOCOL_VIOLATION";
      case 0x1004 -> "SUPPLANTED";
      case 0x1005 -> "GARBAGE_COLLECTED";
      case 0x1006 -> "SHUTDOWN";
      case 0x1007 -> "GATED";
      case 0x1008 -> "CODE_OUT_OF_RANGE";
      default -> "0x" + Long.toHexString(value);
    };
  }

  @Override
  public String toString() {
    return name();
  }
}
