package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;

/**
 * Computes message ids (pubsub spec, "Message Identification"). All peers of a topic must use the
 * same function, or gossip cannot recover lost messages.
 *
 * <p>{@link #ORIGIN} is the default of the spec, go-libp2p and jvm-libp2p. rust-libp2p, js-libp2p
 * and nim-libp2p have other defaults and must be configured to match.
 */
@FunctionalInterface
public interface MessageIdFunction {
  /** The author followed by the sequence number, for signed topics. */
  MessageIdFunction ORIGIN =
      message -> {
        Bytes from = message.from();
        Bytes seqno = message.seqno();
        return Bytes.join(from == null ? Bytes.EMPTY : from, seqno == null ? Bytes.EMPTY : seqno);
      };

  /** The SHA-256 of the payload, for unsigned topics. Equal payloads are then the same message. */
  MessageIdFunction CONTENT = message -> Sha256.of(message.data());

  /** Returns the id. An exception, or an empty or overlong id, makes the message invalid. */
  Bytes idOf(GossipMessage message);
}
