package io.kaiku.border.core;

import io.kaiku.border.proto.BorderConnectResponse;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;

/** The response to a {@link CircuitPath}, from its destination or from the hop that refuses it. */
public enum CircuitStatus {
  OK(100, "the circuit is open"),
  LIMIT_EXCEEDED(
      201,
      "a border node has reached a limit; see kaiku.border.max-circuits, max-circuits-per-peer and"
          + " kaiku.traffic"),
  DENIED(
      202,
      "a peer on the path lacks the right to be a border node, or an admission hook has denied the"
          + " circuit"),
  NO_LINK(203, "a link on the path is down"),
  /** Only this status shows that the destination is gone. */
  NOT_CONNECTED(204, "the peer is not connected to the border nodes of its site"),
  MALFORMED(400, "a border node has rejected the request as malformed");

  private final int code;
  private final String description;

  CircuitStatus(int code, String description) {
    this.code = code;
    this.description = description;
  }

  /** Returns the cause of a refusal, for a message. */
  public String description() {
    return description;
  }

  /** Returns the wire format. */
  public Bytes encode() {
    return ProtoBytes.encode(BorderConnectResponse.newBuilder().setStatus(code).build());
  }

  /** Decodes a response. An unknown status counts as {@link #DENIED}. */
  public static CircuitStatus decode(Bytes bytes) throws MalformedException {
    int code =
        BorderLimits.BORDER_CONNECT_RESPONSE
            .parse(bytes, BorderConnectResponse.parser())
            .getStatus();
    for (CircuitStatus status : values()) {
      if (status.code == code) {
        return status;
      }
    }
    return DENIED;
  }
}
