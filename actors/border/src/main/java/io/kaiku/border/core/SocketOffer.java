package io.kaiku.border.core;

import io.kaiku.border.proto.BorderSocketOffer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;

/**
 * Invites a neighbour to open the TCP connection for one hop of a dedicated path. It names no host,
 * so it cannot make the neighbour dial a third party.
 *
 * @param port the TCP port, or 0 for the port at which the neighbour has dialed this peer
 */
public record SocketOffer(Bytes token, int port) {
  static final int TOKEN_BYTES = 32;

  /** Returns the wire format. */
  public Bytes encode() {
    return ProtoBytes.encode(
        BorderSocketOffer.newBuilder()
            .setToken(ProtoBytes.toByteString(token))
            .setPort(port)
            .build());
  }

  /** Decodes an offer. */
  public static SocketOffer decode(Bytes bytes) throws MalformedException {
    var message = BorderLimits.BORDER_SOCKET_OFFER.parse(bytes, BorderSocketOffer.parser());
    if (message.getToken().size() != TOKEN_BYTES || message.getPort() >>> Short.SIZE != 0) {
      throw new MalformedException("the offer of a socket has an invalid token or port");
    }
    return new SocketOffer(ProtoBytes.fromByteString(message.getToken()), message.getPort());
  }
}
