package io.kaiku.streams.topic;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Optional;

/**
 * A message ID function, which determines when two messages are duplicates. All peers of a topic
 * must use the same function. It runs on the receive path, possibly on several threads at once, so
 * it must be fast, thread-safe and non-blocking.
 *
 * @see TopicRules#withIdentity
 */
@FunctionalInterface
public interface MessageIdentity {
  /**
   * Returns the ID of a message, which may have at most 256 bytes.
   *
   * @param author the bytes of the author's peer ID; empty in unsigned topics
   * @param seqno the author's sequence number; empty in unsigned topics
   * @param data the payload
   */
  Bytes of(Optional<Bytes> author, Optional<Bytes> seqno, Bytes data);
}
