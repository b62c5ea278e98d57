package io.kaiku.streams.internal.jdbc;

import io.kaiku.durable.core.client.MemberJob;
import io.kaiku.durable.core.client.StoredEvent;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;

/**
 * Identifies a stored event. Databases keep hashes of these strings, so they must never change.
 *
 * @param id the same in all copies of an event that was published more than once
 * @param position identifies this copy
 * @param payloadHash distinguishes events that share an ID by mistake; it is not stored
 * @param isReusable whether the ID is a Kafka offset, which a later event gets after a truncation
 */
public record EventIdentity(
    String id, String position, long publishedMs, int payloadHash, boolean isReusable) {
  /** The header that holds the ID. An event without it has its position as its ID. */
  public static final String HEADER = TopicSpec.ID_HEADER;

  /** Creates the identity of an event whose payload is not compared. */
  public EventIdentity(String id, String position, long publishedMs) {
    this(id, position, publishedMs, 0, false);
  }

  /**
   * Returns the identity of the event of a job. The retry of a dead letter counts as another copy.
   */
  public static EventIdentity of(MemberJob job) {
    StoredEvent event = job.event();
    String original = positionOf(event.origin().stream(), event.number());
    EventRef letter = job.letter();
    String position = letter == null ? original : positionOf(letter.stream(), letter.number());
    String id =
        EventAttributes.decode(event.entry().attributes()).headers().getOrDefault(HEADER, "");
    long timeMs = event.origin().timeMs();
    return id.isEmpty()
        ? new EventIdentity(
            original,
            position,
            timeMs,
            0,
            event.origin().stream().author().equals(KafkaPartition.AUTHOR))
        : new EventIdentity(id, position, timeMs, event.entry().payload().hashCode(), false);
  }

  /** Returns the ID that applies if an earlier event has had the same {@link #id}. */
  String idAfterReuse() {
    return isReusable ? id + "@" + publishedMs : id;
  }

  /** Returns the position of an event in a stream. */
  public static String positionOf(StreamId stream, long number) {
    return stream.author() + "/" + stream.epoch().hex() + "/" + number;
  }
}
