package io.kaiku.streams.bus;

import io.kaiku.services.core.Backlog;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.PublisherSource;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Subscription;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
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
 * continues.
 *
 * @param <T> the event type
 */
public final class ConsumerBuilder<T> {

  private final EventTopic<T> topic;
  private final Map<String, SubjectPattern> subjects = new LinkedHashMap<>();
  private Buffer buffer = Buffer.spilling();
  private @Nullable String group;
  private @Nullable List<String> members;
  private int concurrency = 1;
  private LongConsumer onMissed = count -> {};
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
    subjects.put(pattern, SubjectPattern.of(pattern));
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
   * handler and the callbacks must then be thread-safe. Keys share 64 queues, so a slow event also
   * delays some other keys.
   *
   * @param handlers 1 to 64
   */
  public ConsumerBuilder<T> concurrency(int handlers) {
    if (handlers < 1 || handlers > Backlog.BUCKETS) {
      throw new KaikuException.Misconfigured(
          "concurrency", "the concurrency is " + handlers, "use 1 to " + Backlog.BUCKETS);
    }
    concurrency = handlers;
    return this;
  }

  /**
   * Sets the buffer for the events that await the handler. The default is {@link Buffer#spilling}.
   */
  public ConsumerBuilder<T> buffer(Buffer options) {
    buffer = Objects.requireNonNull(options, "buffer");
    return this;
  }

  /**
   * Sets a callback for events that this consumer will never receive. It is called at their
   * position with their number, which includes all subjects.
   */
  public ConsumerBuilder<T> onMissed(LongConsumer callback) {
    onMissed = Objects.requireNonNull(callback, "callback");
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
   * completes after that.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the service is at its limit of topics
   */
  public Subscription start(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    if (group != null) {
      return join(group, handler);
    }
    if (members != null) {
      throw new KaikuException.Misconfigured(
          "members", "the consumer has members but no group", "name the group");
    }
    if (concurrency > 1) {
      return topic
          .raw()
          .subscribe(buffer, new ParallelSubscriber<>(topic, options(), concurrency, handler));
    }
    HandlerCalls calls = topic.newHandlerCalls();
    return subscribe(
        buffer, calls, options(), new HandlerSubscriber<Message<T>>(calls, handler::on));
  }

  /**
   * Returns a publisher that creates a new consumer with the current options for each subscriber.
   * Gaps are passed to {@link #onMissed} only while the subscriber has demand.
   */
  public Flow.Publisher<Message<T>> publisher() {
    if (group != null || members != null || concurrency > 1) {
      throw new KaikuException.Misconfigured(
          "group",
          "a stream does not tell when an event has been handled, so it can have no group or"
              + " concurrency",
          "use start with a handler");
    }
    Buffer currentBuffer = buffer;
    MessageSubscriber.Options<T> options = options();
    return subscriber -> {
      Objects.requireNonNull(subscriber, "subscriber");
      var unused = subscribe(currentBuffer, topic.newHandlerCalls(), options, subscriber);
    };
  }

  /** Returns a source that creates a new consumer with the current options each time it is run. */
  public Source<Message<T>, NotUsed> source() {
    return Source.fromGraph(
        new PublisherSource<Message<T>, Message<T>>(
            publisher(), EventTopic.PREFETCH, message -> message));
  }

  private Subscription join(String name, MessageHandler<T> handler) {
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
          "a queue group needs an ordered topic",
          "use the default signature policy, message id and ordered = on");
    }
    Subscription subscription = null;
    try {
      var member =
          new GroupSubscriber<>(
              topic,
              name,
              members,
              List.copyOf(subjects.keySet()),
              options(),
              concurrency,
              handler);
      subscription = topic.raw().subscribe(buffer, member);
      member.join();
      return subscription;
    } catch (KaikuException | IllegalArgumentException | IllegalStateException e) {
      if (subscription != null) {
        subscription.close();
      }
      if (e instanceof KaikuException) {
        throw e;
      }
      throw e instanceof IllegalStateException
          ? new KaikuException.Misconfigured(
              "group",
              "this peer is already a member of the group " + name + " of topic " + topic.name(),
              "start one consumer with a concurrency, or wait until the previous one has ended")
          : new KaikuException.Misconfigured("group", e);
    }
  }

  private MessageSubscriber.Options<T> options() {
    return new MessageSubscriber.Options<>(List.copyOf(subjects.values()), onMissed, onUnreadable);
  }

  private Subscription subscribe(
      Buffer withBuffer,
      HandlerCalls calls,
      MessageSubscriber.Options<T> options,
      Flow.Subscriber<? super Message<T>> subscriber) {
    return topic
        .raw()
        .subscribe(
            withBuffer, new MessageSubscriber<>(topic.newDecoder(), calls, options, subscriber));
  }
}
