package io.kaiku.streams.internal;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/** What a live subscription delivers: a numbered event, a plain message or a gap. */
public sealed interface Element permits NumberedEvent, Element.Plain, Element.Gap {

  /** Returns the encoded key, subject and headers, which only a numbered event has. */
  default Bytes attributes() {
    return Bytes.EMPTY;
  }

  /** Returns the size of the attributes and the payload. */
  int contentBytes();

  /** A gossipsub message outside an event stream. Its fields are those of {@code TopicMessage}. */
  record Plain(
      String topic,
      Bytes id,
      @Nullable PeerId author,
      PeerId from,
      Bytes payload,
      long receivedAtMs)
      implements Element {
    @Override
    public int contentBytes() {
      return payload.size();
    }

    /** Omits the payload, which does not belong in a log. */
    @Override
    public String toString() {
      return "a plain message received from " + from;
    }
  }

  /** The place of some events that the subscription will never deliver. */
  record Gap(long count) implements Element {
    @Override
    public int contentBytes() {
      return 0;
    }

    @Override
    public String toString() {
      return "the report of " + count + " missed events";
    }
  }
}
