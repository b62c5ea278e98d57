package io.kaiku.uplink.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.text.Printable;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A frame from a server to a device. In the other direction, each {@link UplinkFrame} has one
 * signed pubsub message, and both sides number these from 1.
 */
public sealed interface UplinkResponse {
  String PROTOCOL = "/kaiku/uplink/1.0.0";

  /** The maximum size of a response. */
  int MAX_BYTES = 1_024;

  /** The most messages that a server reads ahead of its results. */
  int MAX_UNANSWERED = 64;

  /** Reasons are truncated to this length, so that they fit into a response. */
  int MAX_REASON_CHARS = 300;

  /** The server has admitted the device, which may now send messages of up to this size. */
  record Accept(int maxMessageBytes) implements UplinkResponse {}

  /** The outcome of one message. Results may be out of order. */
  record Result(long number, Status status, String reason) implements UplinkResponse {}

  /**
   * The last response. Messages without a result were not published.
   *
   * @param denied whether the server would refuse a new uplink too
   */
  record Close(boolean denied, String reason) implements UplinkResponse {}

  /** What became of a message. */
  enum Status {
    /**
     * The keepers of a durable topic have stored it. Otherwise a neighbour of the server has it, or
     * the server is the only subscriber.
     */
    CONFIRMED(0),
    /** It is invalid, or its topic does not allow it. */
    REJECTED(1),
    /** No neighbour subscribes to its topic. */
    NO_SUBSCRIBERS(2),
    /** No neighbour is known to have it, but it may still arrive. Unknown codes mean the same. */
    UNCONFIRMED(3),
    /**
     * It is valid, but was not published, because the consumers of its topic would not receive it.
     */
    DECLINED(4);

    private final int code;

    Status(int code) {
      this.code = code;
    }

    private static Status of(long code) {
      return Arrays.stream(values())
          .filter(status -> status.code == code)
          .findFirst()
          .orElse(UNCONFIRMED);
    }
  }

  /** Returns the frame without its length prefix. */
  default Bytes encode() {
    return switch (this) {
      case Accept(int maxMessageBytes) ->
          frame("", 1, maxMessageBytes, 1); // Release 1.2 needs the flag.
      case Result(long number, Status status, String reason) ->
          frame(reason, 2, number, status.code);
      case Close(boolean denied, String reason) -> frame(reason, 3, denied ? 1 : 0);
    };
  }

  /** Decodes a frame, or returns null if its type is unknown. Reasons are safe to print. */
  static @Nullable UplinkResponse decode(Bytes frame) throws MalformedException {
    long type = Varint.get(frame, 0);
    if (type < 1 || type > 3) {
      return null;
    }
    long first = Varint.get(frame, 1);
    Bytes rest = frame.slice(1 + Varint.size(first));
    if (type == 1) {
      return new Accept(Math.clamp(first, 0, Integer.MAX_VALUE));
    }
    if (type == 3) {
      return new Close(first == 1, printable(rest.utf8()));
    }
    long status = Varint.get(rest, 0);
    return new Result(first, Status.of(status), printable(rest.slice(Varint.size(status)).utf8()));
  }

  private static Bytes frame(String reason, long... numbers) {
    return Bytes.join(Arrays.stream(numbers).mapToObj(Varint::encode).toArray(Bytes[]::new))
        .concat(Bytes.utf8(printable(reason)));
  }

  private static String printable(String text) {
    return Printable.replaceControls(
        text.substring(0, Math.min(text.length(), MAX_REASON_CHARS)), '?');
  }
}
