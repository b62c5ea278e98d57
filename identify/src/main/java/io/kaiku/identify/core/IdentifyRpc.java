package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import org.jspecify.annotations.Nullable;

/** The requests and responses that the {@link Identify} state machine sends and receives. */
public sealed interface IdentifyRpc {
  /**
   * An identify query. On the wire it is only the opening of a stream. The name of this record is
   * part of released metric tags.
   *
   * @param observed the sender's address as the local peer sees it; null in outbound queries
   */
  record Who(@Nullable Multiaddr observed) implements IdentifyRpc {}

  /**
   * A remote peer's identify message, received as a response or a push.
   *
   * @param connection the ID of the connection on which it arrived
   * @param entriesDropped whether malformed or excess entries were dropped while decoding
   */
  record Incoming(long connection, IdentifyMessage message, boolean entriesDropped)
      implements IdentifyRpc {}

  /** The local peer's encoded identify message, sent as a response or a push. */
  record Outgoing(Bytes message) implements IdentifyRpc {}

  /** The response to a push. On the wire it is only the end of the stream. */
  record PushAck() implements IdentifyRpc {}
}
