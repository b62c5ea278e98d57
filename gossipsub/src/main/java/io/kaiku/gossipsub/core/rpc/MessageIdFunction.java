package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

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
  MessageIdFunction CONTENT =
      message -> {
        try {
          MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
          sha256.update(message.data().asByteBuffer());
          return Bytes.wrap(sha256.digest());
        } catch (NoSuchAlgorithmException e) {
          throw new IllegalStateException("every JVM has SHA-256", e);
        }
      };

  /** Returns the id. An exception, or an empty or overlong id, makes the message invalid. */
  Bytes idOf(GossipMessage message);
}
