package io.kaiku.testkit;

import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * A handler that keeps its messages for a test to take. Thread-safe.
 *
 * <pre>{@code
 * consumer.start(inbox);
 * consumer.startBatch(100, batch -> batch.forEach(inbox::on));
 * consumer.startAcknowledging(inbox::on);
 * }</pre>
 *
 * @param <T> the event type
 */
public final class Inbox<T> implements MessageHandler<T> {
  private final BlockingQueue<Message<T>> messages = new LinkedBlockingQueue<>();

  /** Creates an empty inbox, which can be the handler of several consumers. */
  public Inbox() {}

  /** Returns an inbox that receives all events of a topic that are published from now on. */
  public static <T> Inbox<T> of(EventTopic<T> topic) {
    var inbox = new Inbox<T>();
    var unused = topic.consumer().start(inbox);
    return inbox;
  }

  @Override
  public void on(Message<T> message) {
    messages.add(message);
  }

  /**
   * Waits for the next message, and returns it as soon as it is there.
   *
   * @throws AssertionError if none arrives within 30 seconds
   */
  public Message<T> take() {
    return next(List.of(), 1);
  }

  /**
   * Waits for the next message of a consumer that was started with {@code
   * startAcknowledging(inbox::on)}, so that the test can settle it.
   *
   * @throws AssertionError if none arrives within 30 seconds, or it is from another kind of
   *     consumer
   */
  public AcknowledgeableMessage<T> takeAcknowledgeable() {
    Message<T> next = take();
    if (next instanceof AcknowledgeableMessage<T> acknowledgeable) {
      return acknowledgeable;
    }
    throw new AssertionError(
        next + " cannot be acknowledged; start its consumer with startAcknowledging(inbox::on)");
  }

  /**
   * Waits for the next messages, and returns their values.
   *
   * @throws AssertionError if none arrives for 30 seconds; it lists those that have
   */
  public List<T> takeValues(int count) {
    List<T> values = new ArrayList<>();
    while (values.size() < count) {
      values.add(next(values, count).value());
    }
    return values;
  }

  /** Returns the number of messages that have arrived and have not been taken. */
  public int size() {
    return messages.size();
  }

  private Message<T> next(List<T> taken, int count) {
    try {
      Message<T> next = messages.poll(Waits.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      if (next == null) {
        throw new AssertionError(
            "expected " + count + " messages, but only " + taken.size() + " arrived: " + taken);
      }
      return next;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted while waiting for a message", e);
    }
  }
}
