package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoLimits;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One frame on the substream of a call. Its parts apply in the order of the components, so a unary
 * call needs one frame in each direction.
 *
 * @param context replaces the headers that apply to this and all later calls on the substream
 * @param call starts a call
 * @param end whether the caller has sent its last message
 * @param status ends the call
 * @param id the number of a multiplexed call, or 0 for a call that has the substream to itself
 * @param multiplexMessageBytes the server's size limit of a message if it offers multiplexing on
 *     this substream, or 0
 */
public record CallFrame(
    @Nullable Map<String, String> context,
    @Nullable Call call,
    List<Bytes> messages,
    boolean end,
    @Nullable Status status,
    long id,
    int multiplexMessageBytes) {
  /** The most headers in a context, a call or a status. */
  public static final int MAX_HEADERS = 64;

  /** The most bytes of names and values in a context, a call or a status. */
  public static final int MAX_HEADER_BYTES = 16 << 10;

  /** The most messages in a frame, and so the most arguments of a method. */
  public static final int MAX_MESSAGES = 256;

  /** The most bytes of a declaration. Releases 1.0 and 1.1 skip up to 4 KiB of unknown fields. */
  public static final int MAX_DECLARATION_BYTES = 3 << 10;

  /** The most that a frame adds to its messages. */
  public static final int OVERHEAD_BYTES = 48 << 10;

  /** Accepts a call whose caller has more to send. */
  public static final CallFrame ACCEPTED = new CallFrame(null, null, List.of(), false, null);

  /** Ends the messages of the caller. */
  public static final CallFrame END = new CallFrame(null, null, List.of(), true, null);

  static final int MAX_SECTION_BYTES = MAX_HEADER_BYTES + 4 * Status.MAX_DESCRIPTION_CHARS;

  /**
   * The start of a call.
   *
   * @param timeoutMs the time that remains until the caller's deadline; 0 if there is none
   * @param declaration the types that the caller declares, for the server to compare, or empty
   * @param lastResort whether the caller has found no replica that accepts the declaration
   */
  public record Call(
      String method,
      long timeoutMs,
      Map<String, String> headers,
      Bytes declaration,
      boolean lastResort) {
    /** Creates the start of a call without a declaration. */
    public Call(String method, long timeoutMs, Map<String, String> headers) {
      this(method, timeoutMs, headers, Bytes.EMPTY, false);
    }
  }

  /** Creates a frame of a call that has the substream to itself. */
  public CallFrame(
      @Nullable Map<String, String> context,
      @Nullable Call call,
      List<Bytes> messages,
      boolean end,
      @Nullable Status status) {
    this(context, call, messages, end, status, 0, 0);
  }

  /** Returns this frame as part of a multiplexed call. */
  public CallFrame withId(long callId) {
    return new CallFrame(context, call, messages, end, status, callId, multiplexMessageBytes);
  }

  /** Returns this frame with the server's offer of multiplexing. */
  public CallFrame withMultiplexOffer(int maxMessageBytes) {
    return new CallFrame(context, call, messages, end, status, id, maxMessageBytes);
  }

  /** Returns a frame with one message. */
  public static CallFrame of(Bytes message) {
    return new CallFrame(null, null, List.of(message), false, null);
  }

  /** Returns the last frame of a response. */
  public static CallFrame of(List<Bytes> messages, Status status) {
    return new CallFrame(null, null, messages, false, status);
  }

  /** Returns the limits of a frame whose messages have at most this size together. */
  public static ProtoLimits limits(int maxMessageBytes) {
    return ServiceWireLimits.frame(maxMessageBytes);
  }

  /** Returns the size of the messages. */
  public long messageBytes() {
    long bytes = 0;
    for (Bytes message : messages) {
      bytes += message.size();
    }
    return bytes;
  }

  /** Returns the protobuf encoding, without a length prefix. */
  public Bytes encode() {
    return CallFrameCodec.encode(this);
  }

  /** Decodes a frame within its {@link #limits}. */
  public static CallFrame decode(Bytes encoded, ProtoLimits limits) throws MalformedException {
    limits.check(encoded);
    return CallFrameCodec.decode(encoded);
  }
}
