package io.kaiku.leaf;

import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;

/** An event of a durable topic, or a message of a postbox, whose signature is valid. Immutable. */
public final class LeafEvent {
  private final StreamId stream;
  private final long number;
  private final long offset;
  private final long timeMs;
  private final EventAttributes attributes;
  private final Bytes payload;

  LeafEvent(StoredEvent event, Batch.Entry entry) {
    this.stream = event.origin().stream();
    this.number = event.number();
    this.offset = event.ref().offset();
    this.timeMs = event.origin().timeMs();
    this.attributes = EventAttributes.decode(entry.attributes());
    this.payload = entry.payload().compact();
  }

  /**
   * Returns the peer that has published it. For the event of a device, that is not its uplink
   * server.
   */
  public PeerId from() {
    return Objects.requireNonNullElse(
        DeviceEvents.authorOf(stream.topic(), attributes, payload), stream.author());
  }

  /** Returns a copy of the payload. */
  public byte[] payload() {
    return payload.toArray();
  }

  /**
   * Returns the payload as text.
   *
   * @throws IllegalStateException if it is not UTF-8
   */
  public String text() {
    try {
      return payload.strictUtf8();
    } catch (MalformedException e) {
      throw new IllegalStateException("the event is not UTF-8; use payload() for binary events", e);
    }
  }

  /** Returns the key, or an empty string. */
  public String key() {
    return attributes.key();
  }

  /** Returns the subject, or an empty string. */
  public String subject() {
    return attributes.subject();
  }

  /** Returns the headers, by their names in lower case. */
  public Map<String, String> headers() {
    return attributes.headers();
  }

  /** Returns when it was published, by the clocks of the keepers. */
  public Instant time() {
    return Instant.ofEpochMilli(timeMs);
  }

  /**
   * Returns its position in an ordered topic or mailbox, from 1, or 0 if it was stored while the
   * topic had publisher order.
   */
  public long offset() {
    return offset;
  }

  /** Returns a text that is unique in the topic, and is the same if the event is repeated. */
  public String id() {
    return stream.author() + "/" + stream.epoch().hex() + "/" + number;
  }

  @Override
  public String toString() {
    return "LeafEvent(" + id() + ", " + payload.size() + " bytes)";
  }
}
