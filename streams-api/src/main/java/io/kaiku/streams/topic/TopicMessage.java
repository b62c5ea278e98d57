package io.kaiku.streams.topic;

import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.NumberedEvent;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A message received on a topic.
 *
 * @param topic the name of the topic
 * @param id the message ID
 * @param author the publisher: verified in signed topics, unverified in hop-by-hop topics, and
 *     empty in unsigned ones
 * @param from the peer from which the message was first received, which need not be its author; for
 *     a local message, this peer
 * @param data the payload
 * @param receivedAtMs when the router accepted it, in milliseconds since the epoch
 */
public record TopicMessage(
    String topic, Bytes id, Optional<PeerId> author, PeerId from, Bytes data, long receivedAtMs)
    implements Received {
  /** Converts a message that the router submits for validation. */
  static TopicMessage of(Bytes id, GossipMessage message, PeerId from, long nowMs) {
    return of(toElement(id, message, from, nowMs));
  }

  static TopicMessage of(Element.Plain message) {
    return new TopicMessage(
        message.topic(),
        message.id(),
        Optional.ofNullable(message.author()),
        message.from(),
        message.payload(),
        message.receivedAtMs());
  }

  /** Internal: converts an event of an event stream. */
  public static TopicMessage of(NumberedEvent event) {
    NumberedEvent.Origin origin = event.origin();
    PeerId device =
        DeviceEvents.authorOf(origin.stream().topic(), event.attributes(), event.payload());
    return new TopicMessage(
        origin.stream().topic(),
        event.id(),
        Optional.of(Objects.requireNonNullElse(device, origin.stream().author())),
        origin.from(),
        event.payload(),
        origin.receivedAtMs());
  }

  /** Converts a message that the router delivers. */
  static Element.Plain toElement(Bytes id, GossipMessage message, PeerId from, long nowMs) {
    return new Element.Plain(
        message.topic(), id, authorOf(message.from()), from, message.data(), nowMs);
  }

  private static @Nullable PeerId authorOf(@Nullable Bytes author) {
    try {
      return author == null ? null : PeerId.fromBytes(author);
    } catch (MalformedException e) {
      return null;
    }
  }
}
