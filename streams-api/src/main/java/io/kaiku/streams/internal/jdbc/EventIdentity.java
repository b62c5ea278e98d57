package io.kaiku.streams.internal.jdbc;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;

/**
 * Identifies a stored event. Databases keep hashes of these strings, so they must never change.
 *
 * @param id the same in all copies of an event that was published more than once
 * @param position identifies this copy
 * @param payloadHash distinguishes events that share an ID by mistake; it is not stored
 */
public record EventIdentity(String id, String position, long publishedMs, int payloadHash) {
  /** The header that holds the ID. An event without it has its position as its ID. */
  public static final String HEADER = "kaiku-event-id";

  /** Creates the identity of an event whose payload is not compared. */
  public EventIdentity(String id, String position, long publishedMs) {
    this(id, position, publishedMs, 0);
  }

  /** Returns the identity of an event in a batch. */
  public static EventIdentity of(Batch batch, int index) {
    String position = positionOf(batch.stream(), batch.first() + index);
    String id =
        EventAttributes.decode(batch.entry(index).attributes()).headers().getOrDefault(HEADER, "");
    long timeMs = batch.header().timeMs();
    return id.isEmpty()
        ? new EventIdentity(position, position, timeMs)
        : new EventIdentity(id, position, timeMs, batch.entry(index).payload().hashCode());
  }

  /** Returns the position of an event in a stream. */
  public static String positionOf(StreamId stream, long number) {
    return stream.author() + "/" + stream.epoch().hex() + "/" + number;
  }
}
