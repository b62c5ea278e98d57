package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TopicReplay;
import io.kaiku.durable.core.client.Replay;
import io.kaiku.durable.core.client.StoredEvent;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.PublisherSource;
import io.kaiku.streams.internal.flow.PullSubscription;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The stored events of a topic from some start, obtained from {@link EventLog#replay}. Each
 * subscriber gets a replay of its own, at its own pace, on a virtual thread. Immutable.
 *
 * <pre>{@code
 * orders.replay(Start.at(yesterday)).forEach(message -> index(message.value()));
 * }</pre>
 *
 * <p>The events of each publisher are in order, and those of different publishers are merged by
 * their timestamps. A replay completes after the events that were stored when it began, and
 * possibly some later ones. It fails with a {@link io.kaiku.streams.DurableException} if no keeper
 * responds for ten seconds at its start, or if its next event is unavailable for a minute. If the
 * unreachable keepers could have acknowledged events on their own, it delivers what the others hold
 * and then fails.
 *
 * @param <T> the event type
 */
public final class EventReplay<T> implements Flow.Publisher<Message<T>> {
  private static final Logger LOG = LoggerFactory.getLogger(EventReplay.class);

  private final EventLog<T> log;
  private final Start start;
  private final boolean follows;
  private final List<SubjectPattern> subjects;
  private final LongConsumer onMissed;
  private final Consumer<Delivery.Unreadable<T>> onUnreadable;

  EventReplay(EventLog<T> log, Start start) {
    this(
        log,
        start,
        false,
        List.of(),
        count -> {},
        event -> {
          throw event.why();
        });
  }

  private EventReplay(
      EventLog<T> log,
      Start start,
      boolean follows,
      List<SubjectPattern> subjects,
      LongConsumer onMissed,
      Consumer<Delivery.Unreadable<T>> onUnreadable) {
    this.log = log;
    this.start = start;
    this.follows = follows;
    this.subjects = subjects;
    this.onMissed = Objects.requireNonNull(onMissed, "callback");
    this.onUnreadable = Objects.requireNonNull(onUnreadable, "callback");
  }

  /**
   * Returns a replay that goes on with new events instead of completing, also after an outage of
   * any length.
   */
  public EventReplay<T> following() {
    return new EventReplay<>(log, start, true, subjects, onMissed, onUnreadable);
  }

  /** Returns a replay that filters by subject, like {@link ConsumerBuilder#subject}. */
  public EventReplay<T> subject(String pattern) {
    List<SubjectPattern> all =
        Stream.concat(subjects.stream(), Stream.of(SubjectPattern.of(pattern))).toList();
    return new EventReplay<>(log, start, follows, all, onMissed, onUnreadable);
  }

  /**
   * Returns a replay with a callback for events that have expired while it ran, were given up, or
   * are missing from the end of a stream at all keepers. They are also logged, and count in {@link
   * Message#missed}.
   */
  public EventReplay<T> onMissed(LongConsumer callback) {
    return new EventReplay<>(log, start, follows, subjects, callback, onUnreadable);
  }

  /**
   * Returns a replay that passes the events that the codec cannot decode to a callback, and goes
   * on. Otherwise the first of them fails it.
   */
  public EventReplay<T> onUnreadable(Consumer<Delivery.Unreadable<T>> callback) {
    return new EventReplay<>(log, start, follows, subjects, onMissed, callback);
  }

  @Override
  public void subscribe(Flow.Subscriber<? super Message<T>> subscriber) {
    Objects.requireNonNull(subscriber, "subscriber");
    var unused = PullSubscription.start(open(), subscriber);
  }

  /** Returns a source that starts a new replay each time it is run. */
  public Source<Message<T>, NotUsed> source() {
    return Source.fromGraph(
        new PublisherSource<Message<T>, Message<T>>(this, EventTopic.PREFETCH, message -> message));
  }

  /**
   * Starts a replay that calls a handler for each event. The stage completes at its end, and fails
   * with the first exception of the handler. Cancelling its future ends the replay.
   */
  public CompletionStage<Done> forEach(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    PullSubscription.Source<Message<T>> reader = open();
    var done = new CompletableFuture<Done>();
    var unused = done.whenComplete((result, failure) -> reader.close());
    ApiFutures.runCallback(
        () -> {
          try {
            for (Message<T> next = reader.next();
                next != null && !done.isDone();
                next = reader.next()) {
              handler.on(next);
            }
            done.complete(Done.getInstance());
          } catch (Exception | Error e) {
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  private PullSubscription.Source<Message<T>> open() {
    try {
      return new Reader(log.runtime.module().replay(log.name(), start.timeMs, follows));
    } catch (DurableFailure e) {
      return PullSubscription.failing(log.failureOf("a replay", e));
    }
  }

  private final class Reader implements PullSubscription.Source<Message<T>> {
    private final TopicReplay replay;
    private final StoredEventDecoder<T> decoder = log.newDecoder();
    private final LogThrottle missedLog = new LogThrottle();
    private @Nullable Batch batch;
    private int index;

    Reader(TopicReplay replay) {
      this.replay = replay;
    }

    @Override
    public @Nullable Message<T> next() {
      for (Batch current = currentBatch(); current != null; current = currentBatch()) {
        int at = index++;
        EventAttributes attributes = EventAttributes.decode(current.entry(at).attributes());
        Message<T> message =
            SubjectPattern.matchesAny(subjects, attributes.subject())
                ? decoder.decode(
                    StoredEvent.of(StoredEvent.Origin.of(current), current, at),
                    attributes,
                    null,
                    onUnreadable)
                : null;
        if (message != null) {
          return message;
        }
      }
      return null;
    }

    /** Returns the batch of the next event, or null at the end. */
    private @Nullable Batch currentBatch() {
      while (batch == null || index == batch.count()) {
        switch (take()) {
          case Replay.Events(Batch next, int fromIndex) -> {
            batch = next;
            index = fromIndex;
          }
          case Replay.Missed(StreamId stream, long first, long last) ->
              reportMissed(stream, last - first + 1);
          case Replay.Failed(String cause, boolean isDenied) ->
              throw log.unavailable("a replay", cause, isDenied);
          case Replay.Completed() -> {
            return null;
          }
        }
      }
      return batch;
    }

    private void reportMissed(StreamId stream, long count) {
      long total = missedLog.record(count, log.runtime.tools().clock().nowMs());
      if (total > 0) {
        LOG.atWarn()
            .addKeyValue("topic", log.name())
            .log(
                "a replay of topic {} omits {} events, because they have expired or no keeper has a"
                    + " copy; latest publisher: {}",
                log.name(),
                total,
                stream.author());
      }
      decoder.onMissed(count);
      onMissed.accept(count);
    }

    private Replay.Event take() {
      try {
        return replay.take();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return new Replay.Failed("its thread was interrupted");
      }
    }

    @Override
    public void close() {
      replay.close();
    }
  }
}
