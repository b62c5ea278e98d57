package io.kaiku.streams.bus;

import java.util.List;

/**
 * A callback for several messages at once, as for a bulk insert. A batch has the messages that are
 * waiting, so it grows with the load and adds no delay. It may have several messages of one key, in
 * their order.
 *
 * <p>If the callback throws, it is called again with smaller batches until one message fails alone.
 * Only that counts as an attempt. A call that fails should therefore leave no effect, or effects
 * that can be repeated.
 *
 * @param <T> the event type
 */
@FunctionalInterface
public interface BatchHandler<T> {

  /** Handles at least one message. */
  void on(List<Message<T>> messages) throws Exception;
}
