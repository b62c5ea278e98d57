package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.internal.flow.PublisherSource;
import io.kaiku.streams.internal.flow.PullSubscription;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;

/**
 * The stored events of a topic from some start, obtained from {@link EventLog#replay}. Each
 * subscriber gets a replay of its own, at its own pace, on a virtual thread. Immutable.
 *
 * <pre>{@code
 * orders.replay(Start.at(yesterday)).forEach(message -> index(message.value()));
 * }</pre>
 *
 * <p>The events of an ordered topic arrive in the order of their offsets. In other topics, the
 * events of each publisher are in order, and those of different publishers are merged by their
 * timestamps. A replay completes after the events that were stored when it began, and possibly some
 * later ones. It fails with a {@link io.kaiku.streams.DurableException} if no keeper responds for
 * ten seconds at its start, or if its next event is unavailable for a minute. If the unreachable
 * keepers could have acknowledged events on their own, it delivers what the others hold and then
 * fails.
 *
 * @param <T> the event type
 */
public final class EventReplay<T> implements Flow.Publisher<Message<T>> {
  private final EventLog<T> log;
  private final Start start;
  private final boolean follows;
  private final ConsumerOptions options;
  private final Consumer<Delivery.Unreadable<T>> onUnreadable;

  EventReplay(EventLog<T> log, Start start) {
    this(
        log,
        start,
        false,
        new ConsumerOptions(),
        event -> {
          throw event.why();
        });
  }

  private EventReplay(
      EventLog<T> log,
      Start start,
      boolean follows,
      ConsumerOptions options,
      Consumer<Delivery.Unreadable<T>> onUnreadable) {
    this.log = log;
    this.start = start;
    this.follows = follows;
    this.options = options;
    this.onUnreadable = Objects.requireNonNull(onUnreadable, "callback");
  }

  /**
   * Returns a replay that goes on with new events instead of completing, also after an outage of
   * any length.
   */
  public EventReplay<T> following() {
    return new EventReplay<>(log, start, true, options, onUnreadable);
  }

  /** Returns a replay that filters by subject, like {@link ConsumerBuilder#subject}. */
  public EventReplay<T> subject(String pattern) {
    return with(changed -> changed.addSubject(pattern));
  }

  /**
   * Returns a replay with a callback for events that have expired while it ran, were given up, or
   * are missing from the end of a stream at all keepers. They are also logged, and count in {@link
   * Message#missed}.
   */
  public EventReplay<T> onMissed(LongConsumer callback) {
    return with(changed -> changed.setOnMissed(callback));
  }

  /**
   * Returns a replay that passes the events that the codec cannot decode to a callback, and goes
   * on. Otherwise the first of them fails it.
   */
  public EventReplay<T> onUnreadable(Consumer<Delivery.Unreadable<T>> callback) {
    return new EventReplay<>(log, start, follows, options, callback);
  }

  @Override
  public void subscribe(Flow.Subscriber<? super Message<T>> subscriber) {
    Objects.requireNonNull(subscriber, "subscriber");
    PullSubscription.Source<Message<T>> source;
    try {
      source = open();
    } catch (DurableFailure e) {
      source = PullSubscription.failing(log.failureOf("a replay", e));
    }
    ConsumerObserver observer = observerOf(subscriber);
    var unused =
        PullSubscription.start(
            source, subscriber, (target, message) -> observer.handle(message, target::onNext));
  }

  /** Returns a source that starts a new replay each time it is run. */
  public Source<Message<T>, NotUsed> source() {
    return Source.fromGraph(
        new PublisherSource<Message<T>, Message<T>>(
            this, ConsumerBuilder.PREFETCH, message -> message));
  }

  /**
   * Starts a replay that calls a handler for each event. The stage completes at its end, and fails
   * with the first exception of the handler. The failure is also logged if the replay is
   * {@linkplain #following following}, or if the caller ignores the stage. Cancelling its future
   * ends the replay.
   */
  public CompletionStage<Done> forEach(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    ConsumerObserver observer = observerOf(handler);
    try {
      return new ReplayConsumer<T>(
              log,
              open(),
              options.policy(1, 0),
              follows,
              message -> observer.handle(message, handler::on))
          .start();
    } catch (DurableFailure e) {
      var failed = new ObservedFuture<Done>();
      failed.fail(log.failureOf("a replay", e), cause -> ReplayConsumer.logFailure(log, cause));
      return failed;
    }
  }

  /** No subscription can have this name. */
  private ConsumerObserver observerOf(Object handler) {
    return new ConsumerObserver(log.peer, log.name(), "(replay)", handler);
  }

  private EventReplay<T> with(Consumer<ConsumerOptions> change) {
    ConsumerOptions changed = options.copy();
    change.accept(changed);
    return new EventReplay<>(log, start, follows, changed, onUnreadable);
  }

  private ReplayReader<T> open() {
    return new ReplayReader<>(
        log, log.backend.replay(log.name(), start.point, follows), options, onUnreadable);
  }
}
