package io.kaiku.streams.topic;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A message of a topic.
 *
 * @param id what identifies it in the topic
 * @param author the publisher: verified in signed topics, unverified in hop-by-hop topics, and
 *     empty in unsigned ones
 * @param from the peer that sent it to us first; our own PeerId for what we published
 * @param data the payload, as it was on the wire
 * @param receivedAtMs when it was let through, in milliseconds since 1970
 */
public record TopicMessage(
    String topic, Bytes id, Optional<PeerId> author, PeerId from, Bytes data, long receivedAtMs)
    implements Received {
  /** What the router has let through, or asks about. */
  static TopicMessage of(Bytes id, GossipMessage message, PeerId from, long nowMs) {
    return new TopicMessage(
        message.topic(), id, authorOf(message.from()), from, message.data(), nowMs);
  }

  private static Optional<PeerId> authorOf(@Nullable Bytes author) {
    try {
      return author == null ? Optional.empty() : Optional.of(PeerId.fromBytes(author));
    } catch (MalformedException nobody) {
      return Optional.empty();
    }
  }
}
