package io.kaiku.streams.internal.jdbc;

import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Identifies a stored event. Databases keep hashes of these strings, so they must never change.
 *
 * @param id the same in all copies of an event that was published more than once
 * @param position identifies this copy
 * @param payloadHash distinguishes events that share an ID by mistake; it is not stored
 * @param originalMs the time of the first copy if the ID is its Kafka offset, and otherwise 0
 */
public record EventIdentity(
    String id, String position, long publishedMs, int payloadHash, long originalMs) {
  /** The header that holds the ID. An event without it has its position as its ID. */
  public static final String HEADER = TopicSpec.ID_HEADER;

  private static final Pattern TIME = Pattern.compile("[0-9]{1,18}");

  /** Creates the identity of an event whose payload is not compared. */
  public EventIdentity(String id, String position, long publishedMs) {
    this(id, position, publishedMs, 0, 0);
  }

  /**
   * Returns the identity of the event of a job. The retry of a dead letter counts as another copy.
   */
  public static EventIdentity of(MemberJob job) {
    StoredEvent event = job.event();
    String original = positionOf(event.origin().stream(), event.number());
    EventRef letter = job.letter();
    String position = letter == null ? original : positionOf(letter.stream(), letter.number());
    Map<String, String> headers = EventAttributes.decode(event.entry().attributes()).headers();
    String id = headers.getOrDefault(HEADER, "");
    long timeMs = event.origin().timeMs();
    if (id.isEmpty()) {
      boolean isOnKafka = event.origin().stream().author().equals(KafkaPartition.AUTHOR);
      return new EventIdentity(original, position, timeMs, 0, isOnKafka ? timeMs : 0);
    }
    String mark = headers.getOrDefault(TopicSpec.REPUBLISHED_HEADER, "");
    boolean hasTime = TIME.matcher(mark).matches() && id.startsWith(KafkaPartition.AUTHOR + "/");
    long originalMs = hasTime ? Long.parseLong(mark) : 0;
    // A row that is older than the first copy would count as that of a lost event.
    return new EventIdentity(
        id, position, Math.max(timeMs, originalMs), event.entry().payload().hashCode(), originalMs);
  }

  /** Returns whether the ID is a Kafka offset, which a later event gets after a truncation. */
  boolean isReusable() {
    return originalMs > 0;
  }

  /** Returns the ID that applies if an earlier event has had the same {@link #id}. */
  String idAfterReuse() {
    return id + "@" + originalMs;
  }

  /** Returns the position of an event in a stream. */
  public static String positionOf(StreamId stream, long number) {
    return stream.author() + "/" + stream.epoch().hex() + "/" + number;
  }
}
