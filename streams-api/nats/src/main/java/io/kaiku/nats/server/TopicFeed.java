package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.internal.OwnEventFilter;
import io.kaiku.streams.topic.Subscription;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Semaphore;

/** Passes the events of other publishers on one topic to the subscribers outside queue groups. */
final class TopicFeed implements MessageHandler<Bytes>, OwnEventFilter {
  /** The bytes on their way to the loop. Further events wait in the subscription's buffer. */
  private static final int MAX_QUEUED_BYTES = 2 << 20;

  private static final int EVENT_OVERHEAD_BYTES = 512;

  private final Gateway gateway;
  private final Set<Subscriber> subscribers = new LinkedHashSet<>();
  private final Semaphore room = new Semaphore(MAX_QUEUED_BYTES);
  private final Subscription subscription;
  private boolean isClosed;

  /** Subscribes, or throws {@link KaikuException}. */
  TopicFeed(Gateway gateway, String topic) {
    this.gateway = gateway;
    this.subscription =
        gateway
            .topics
            .get(topic)
            .live
            .consumer()
            .onMissed(
                count -> gateway.execute(() -> subscribers.forEach(one -> one.missed += count)))
            .start(this);
  }

  void add(Subscriber subscriber) {
    subscribers.add(subscriber);
  }

  /** Removes a subscriber, and returns whether the feed stays open for others. */
  boolean remove(Subscriber subscriber) {
    subscribers.remove(subscriber);
    isClosed = subscribers.isEmpty();
    if (isClosed) {
      subscription.close();
      room.release(MAX_QUEUED_BYTES); // The loop may end before it has run the queued tasks.
    }
    return !isClosed;
  }

  /** Returns whether the gateway has already given an own event to its subscribers. */
  @Override
  public boolean ignoresOwn(Map<String, String> headers) {
    return gateway.id.equals(headers.get(HeaderMapping.GATEWAY));
  }

  /** Runs on the subscription's thread. */
  @Override
  public void on(Message<Bytes> event) throws InterruptedException {
    if (ignoresOwn(event.headers()) && event.from().equals(gateway.bus.id())) {
      return;
    }
    var converted = ConvertedEvent.of(event);
    int weight = Math.min(MAX_QUEUED_BYTES, EVENT_OVERHEAD_BYTES + event.value().size());
    room.acquire(weight);
    gateway.execute(
        () -> {
          room.release(weight);
          if (!isClosed) {
            gateway.subscribers.ofEvents(converted.message().subject()).stream()
                .filter(subscribers::contains)
                .forEach(converted::sendTo);
          }
        });
  }
}
