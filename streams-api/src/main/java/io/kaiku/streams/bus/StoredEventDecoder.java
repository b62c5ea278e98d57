package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.internal.OrderedEvent;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Decodes the events of stored batches into messages. Not thread-safe. */
final class StoredEventDecoder<T> {
  private final EventDecoder<T> decoder;
  private @Nullable Batch batch;
  private OrderedEvent.@Nullable Origin origin;

  StoredEventDecoder(EventDecoder<T> decoder) {
    this.decoder = decoder;
  }

  /** Adds to {@link Message#missed} of the next message. */
  void onMissed(long count) {
    decoder.onMissed(count);
  }

  /**
   * Returns a message, or passes an event that cannot be decoded to a callback and returns null.
   */
  @SuppressWarnings("ReferenceEquality") // The events of a batch share one instance.
  @Nullable Message<T> decode(
      Batch from,
      int index,
      EventAttributes attributes,
      ReceivedMessage.@Nullable Turn turn,
      Consumer<Delivery.Unreadable<T>> onUnreadable) {
    if (origin == null || from != batch) {
      batch = from;
      origin = OrderedEvent.Origin.of(from, from.stream().author(), System.currentTimeMillis());
    }
    OrderedEvent position = OrderedEvent.of(origin, from, index);
    Delivery<T> delivery = decoder.decode(position);
    if (delivery instanceof Delivery.Unreadable<T> unreadable) {
      onUnreadable.accept(unreadable);
      return null;
    }
    return new ReceivedMessage<>((Event<T>) delivery, attributes, position, Bytes.EMPTY, turn);
  }
}
