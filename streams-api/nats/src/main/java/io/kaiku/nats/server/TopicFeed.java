package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.internal.spi.OwnEventFilter;
import io.kaiku.streams.topic.Subscription;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** Passes the events of other publishers on one topic to the subscribers outside queue groups. */
final class TopicFeed implements MessageHandler<Bytes>, OwnEventFilter {
  /** The bytes on their way to the loop. Further events wait in the subscription's buffer. */
  private static final int MAX_QUEUED_BYTES = 2 << 20;

  private static final int EVENT_OVERHEAD_BYTES = 512;

  private final Context context;
  private final Subscribers all;
  private final RequestRouter requests;
  private final Set<Subscriber> subscribers = new LinkedHashSet<>();
  private final Semaphore room = new Semaphore(MAX_QUEUED_BYTES);
  private final Subscription subscription;
  private final Queue<ConvertedEvent> queued = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean isScheduled = new AtomicBoolean();

  /** Only the subscription's thread uses it. */
  private @Nullable Template template;

  private record Template(
      String subject,
      String key,
      String service,
      Map<String, String> headers,
      ConvertedEvent converted) {
    Template(Message<Bytes> event, ConvertedEvent converted) {
      this(
          event.subject(),
          event.key(),
          event.service(),
          event.headers(),
          converted.with(Bytes.EMPTY));
    }

    boolean fits(Message<Bytes> event) {
      return subject.equals(event.subject())
          && key.equals(event.key())
          && service.equals(event.service())
          && headers.equals(event.headers());
    }
  }

  /** Subscribes, or throws {@link KaikuException}. */
  TopicFeed(Context context, Subscribers all, RequestRouter requests, EventTopic<Bytes> topic) {
    this.context = context;
    this.all = all;
    this.requests = requests;
    this.subscription =
        topic
            .consumer()
            .onMissed(
                count -> context.execute(() -> subscribers.forEach(one -> one.missed += count)))
            .start(this);
  }

  void add(Subscriber subscriber) {
    subscribers.add(subscriber);
  }

  /** Removes a subscriber, and returns whether the feed stays open for others. */
  boolean remove(Subscriber subscriber) {
    subscribers.remove(subscriber);
    boolean isClosed = subscribers.isEmpty();
    if (isClosed) {
      subscription.close();
      room.release(MAX_QUEUED_BYTES); // The loop may end before it has run the queued tasks.
    }
    return !isClosed;
  }

  /** Returns whether the gateway has already given an own event to its subscribers. */
  @Override
  public boolean ignoresOwn(Map<String, String> headers) {
    return headers.getOrDefault(HeaderMapping.GATEWAY, "").startsWith(context.id);
  }

  /** Runs on the subscription's thread. */
  @Override
  public void on(Message<Bytes> event) throws InterruptedException {
    if (ignoresOwn(event.headers()) && event.from().equals(context.bus.id())) {
      return;
    }
    ConvertedEvent converted = convert(event);
    room.acquire(weightOf(converted));
    queued.add(converted);
    if (!isScheduled.get() && isScheduled.compareAndSet(false, true)) {
      context.execute(this::deliver);
    }
  }

  /** Consecutive events mostly differ only in their payloads. */
  private ConvertedEvent convert(Message<Bytes> event) {
    Template last = template;
    if (last == null || !last.fits(event)) {
      last = new Template(event, ConvertedEvent.of(event));
      template = last;
    }
    return last.converted.with(event.value());
  }

  private static int weightOf(ConvertedEvent event) {
    return Math.min(MAX_QUEUED_BYTES, EVENT_OVERHEAD_BYTES + event.message().payload().size());
  }

  /** It releases the room only at the end, which bounds its turn on the loop. */
  private void deliver() {
    isScheduled.set(false);
    int weight = 0;
    String subject = "";
    long revision = -1;
    List<Subscriber> receivers = List.of();
    for (ConvertedEvent event = queued.poll(); event != null; event = queued.poll()) {
      weight += weightOf(event);
      if (revision != all.revision || !subject.equals(event.message().subject())) {
        revision = all.revision;
        subject = event.message().subject();
        receivers = all.ofEvents(subject).stream().filter(subscribers::contains).toList();
      }
      for (Subscriber receiver : receivers) {
        requests.sendEvent(event, receiver);
      }
    }
    room.release(weight);
  }
}
