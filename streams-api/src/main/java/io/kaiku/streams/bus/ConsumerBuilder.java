package io.kaiku.streams.bus;

import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.PublisherSource;
import io.kaiku.streams.internal.spi.HandlerRole;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Subscription;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;

/**
 * A builder for a consumer: a subscription that receives {@link Message}s, with their keys,
 * subjects and headers. It is created by {@link EventTopic#consumer}. Not thread-safe.
 *
 * <pre>{@code
 * Subscription placed =
 *     orders
 *         .consumer()
 *         .subject("*.placed")
 *         .onMissed(count -> reload())
 *         .start(message -> ship(message.key(), message.value()));
 * }</pre>
 *
 * <p>The handler and the callbacks of one consumer are called one at a time, in order, on virtual
 * threads, unless it has a {@link #concurrency}. Their exceptions are logged, and the consumer
 * continues with the next event, unless it has a {@link #retry}.
 *
 * @param <T> the event type
 */
public final class ConsumerBuilder<T> {
  /** The number of events that a source prefetches from its buffer. */
  static final int PREFETCH = 4;

  private final EventTopic<T> topic;
  private final ConsumerOptions options = new ConsumerOptions();
  private Buffer buffer = Buffer.spilling();
  private @Nullable String group;
  private @Nullable List<String> members;
  private Consumer<Delivery.Unreadable<T>> onUnreadable = event -> {};

  ConsumerBuilder(EventTopic<T> topic) {
    this.topic = topic;
  }

  /**
   * Restricts the consumer to the events whose subject matches a pattern. After several calls, any
   * of the patterns may match. An event without a subject matches no pattern. The filter runs in
   * this service, so it saves decoding but no traffic.
   *
   * @param pattern tokens separated by dots, where {@code *} matches one token and a final {@code
   *     >} matches one or more, such as {@code *.placed} or {@code eu.>}
   * @throws io.kaiku.streams.KaikuException.Misconfigured if the pattern is malformed
   */
  public ConsumerBuilder<T> subject(String pattern) {
    options.addSubject(pattern);
    return this;
  }

  /**
   * Makes the consumer a member of a queue group, in which one member handles each event. The
   * events of one publisher with the same key are handled in order, also when they move to another
   * member. If the members filter by different subjects, as during a rolling deployment, each event
   * goes to a member whose filter matches it.
   *
   * <p>When a member joins or is closed, no event is repeated or lost, unless the shutdown timeout
   * cuts off a backlog that no other member has received. When one crashes, the others take its
   * share after 3 s, and repeat what it has handled in its last half second. <b>In a partition,
   * each side handles all that it receives.</b> Events that are published while the group has no
   * member are lost.
   *
   * <p>An event that waits for a {@link #retry} moves with its key, and its attempts start again.
   * If no other member can take it, a member retries it until 3 s after it began to close, and then
   * reports it as missed. A member gives its share up while all calls of its handler have passed
   * their {@link #timeout} by 5 s.
   *
   * @param name 1 to 128 characters; it is local to the topic
   */
  public ConsumerBuilder<T> group(String name) {
    if (name.isEmpty() || name.length() > 128) {
      throw new KaikuException.Misconfigured(
          "group", "the name of the group has " + name.length() + " characters", "use 1 to 128");
    }
    group = name;
    return this;
  }

  /**
   * Restricts the {@link #group} to some peers, so that no other can take a share of its events. A
   * list in {@code kaiku.services.groups} takes precedence.
   *
   * @param namesOrPeers peer IDs, or names in the address book
   */
  public ConsumerBuilder<T> members(String... namesOrPeers) {
    members = List.of(namesOrPeers);
    return this;
  }

  /**
   * Lets the handler run for several events at a time, which must have different keys or none. The
   * handler and the callbacks must then be thread-safe. A slow event delays only its own key, until
   * the events behind it have filled the {@link #buffer}. For a spilling buffer, only its capacity
   * in bytes counts here.
   *
   * @param handlers 1 to 4,096
   */
  public ConsumerBuilder<T> concurrency(int handlers) {
    options.setConcurrency(handlers);
    return this;
  }

  /**
   * Sets how often the handler is called for an event before that is skipped. The default is one
   * attempt. Between the attempts, later events of the same key wait in the {@link #buffer}, while
   * those with another key or none go on until it is full, as for a {@link #concurrency}. If 16 or
   * more events await a retry at once, other keys may have to wait too.
   *
   * <p>The attempts are kept only in memory. For dead letters, and for retries that survive a
   * restart, use a {@linkplain EventLog#consumer durable consumer}.
   *
   * @param maxAttempts at least 1; {@link Integer#MAX_VALUE} never gives up
   * @param backoff the delay after the first failure, of up to a day. It doubles after each further
   *     one, up to a minute.
   */
  public ConsumerBuilder<T> retry(int maxAttempts, Duration backoff) {
    options.setRetry(maxAttempts, backoff);
    return this;
  }

  /**
   * Sets which exceptions of the handler skip their event without a further {@linkplain #retry
   * attempt}.
   */
  public ConsumerBuilder<T> giveUpOn(Predicate<Exception> permanent) {
    options.setPermanent(permanent);
    return this;
  }

  /**
   * Sets the time after which a call of the handler is interrupted, of up to a day. By default
   * there is no limit. The call has failed only if it then throws. If it has not returned in the
   * time of all its attempts together, its event is skipped, but the call still counts towards the
   * {@link #concurrency}.
   */
  public ConsumerBuilder<T> timeout(Duration limit) {
    options.setTimeout(limit);
    return this;
  }

  /**
   * Sets the buffer for the events that await the handler. The default is {@link Buffer#spilling}.
   * With a group, a concurrency, retries, a timeout or batches, an event counts towards the
   * buffer's bytes until its last call has ended.
   *
   * <p>In a group, the buffer applies to the events that arrive for this member's share, and not to
   * those that it takes over. A spilling buffer extends to {@code
   * kaiku.services.max-backlog-bytes}.
   */
  public ConsumerBuilder<T> buffer(Buffer limits) {
    buffer = Objects.requireNonNull(limits, "buffer");
    return this;
  }

  /**
   * Sets a callback for events that this consumer will never receive. It is called at their
   * position with their number, which includes all subjects.
   */
  public ConsumerBuilder<T> onMissed(LongConsumer callback) {
    options.setOnMissed(callback);
    return this;
  }

  /** Sets a callback for events that the codec cannot decode. The first is logged in any case. */
  public ConsumerBuilder<T> onUnreadable(Consumer<Delivery.Unreadable<T>> callback) {
    onUnreadable = Objects.requireNonNull(callback, "callback");
    return this;
  }

  /**
   * Subscribes a handler. If the consumer has a group or a concurrency, closing the subscription
   * lets it handle or pass on the events that it has queued, and {@link Subscription#ended}
   * completes after that. Any other consumer discards them. Closing does not wait for retries,
   * except briefly in a {@link #group}.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the service is at its limit of topics
   */
  public Subscription start(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    if (!needsQueue()) {
      return newConsumer().forMessages(handler).subscribeTo(topic.raw(), buffer);
    }
    ConsumerObserver observer = observerOf(handler);
    return startQueue(
        1, HandlerRole.of(handler), messages -> observer.handle(messages.getFirst(), handler::on));
  }

  /**
   * Subscribes like {@link #start}, with a handler that takes several messages at once. The
   * concurrency and the timeout apply to its calls. A batch that fails is repeated in parts, also
   * without a {@link #retry}.
   *
   * @param maxMessages the largest batch, 1 to 4,096. The capacity of the {@link #buffer} limits it
   *     too.
   */
  public Subscription startBatch(int maxMessages, BatchHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    ConsumerObserver observer = observerOf(handler);
    return startQueue(
        maxMessages, HandlerRole.of(handler), messages -> observer.handleBatch(messages, handler));
  }

  /**
   * Returns a publisher that creates a new consumer with the current options for each subscriber.
   * Gaps are passed to {@link #onMissed} only while the subscriber has demand.
   */
  public Flow.Publisher<Message<T>> publisher() {
    if (needsQueue()) {
      throw new KaikuException.Misconfigured(
          "group",
          "a stream does not tell when an event has been handled, so it can have no group,"
              + " concurrency, retry or timeout",
          "use start with a handler");
    }
    Buffer currentBuffer = buffer;
    ConsumerOptions currentOptions = options.copy();
    Consumer<Delivery.Unreadable<T>> callback = onUnreadable;
    return subscriber -> {
      var unused =
          new LiveConsumer<>(topic, currentOptions, callback)
              .forSubscriber(subscriber)
              .subscribeTo(topic.raw(), currentBuffer);
    };
  }

  /** Returns a source that creates a new consumer with the current options each time it is run. */
  public Source<Message<T>, NotUsed> source() {
    return Source.fromGraph(
        new PublisherSource<Message<T>, Message<T>>(publisher(), PREFETCH, message -> message));
  }

  private boolean needsQueue() {
    return group != null || members != null || options.needsQueue();
  }

  private ConsumerObserver observerOf(Object handler) {
    return new ConsumerObserver(
        topic.peer(), topic.name(), Objects.requireNonNullElse(group, ""), handler);
  }

  private LiveConsumer<T> newConsumer() {
    return new LiveConsumer<>(topic, options, onUnreadable);
  }

  private Subscription startQueue(int maxBatch, String role, BatchHandler<T> handler) {
    var application = new LiveApplication<>(newConsumer(), maxBatch, role, handler);
    if (group != null) {
      return join(group, application);
    }
    if (members != null) {
      throw new KaikuException.Misconfigured(
          "members", "the consumer has members but no group", "name the group");
    }
    return new QueueReceiver(application).subscribeTo(topic.raw(), buffer);
  }

  private Subscription join(String name, LiveApplication<T> application) {
    if (topic.services().isStopping()) {
      throw new KaikuException.Stopped("joining the group " + name);
    }
    if (topic.hasUplink()) {
      throw new KaikuException.TopicRefused(
          topic.name(),
          "this peer publishes through an uplink and joins no mesh, so it cannot join a queue"
              + " group",
          "use a peer without an uplink");
    }
    if (!topic.isOrdered()) {
      throw new KaikuException.TopicRefused(
          topic.name(),
          "a queue group needs numbered events, but " + topic.whyNoBatches(),
          "remove that rule from the topic");
    }
    try {
      return new QueueGroupReceiver(topic, name, members, buffer, application).start(topic.raw());
    } catch (ProtocolInUseException e) {
      throw new KaikuException.Misconfigured(
          "group",
          "this peer is already a member of the group " + name + " of topic " + topic.name(),
          "start one consumer with a concurrency, or wait until the previous one has ended",
          e);
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured("group", e);
    }
  }
}
