package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.TopicCounters;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.flow.ContextFuture;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.LongConsumer;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An active subscription to a topic.
 *
 * <p>The router adds messages to the subscription's {@link Buffer} without waiting, and a virtual
 * thread delivers them according to the subscriber's demand. A slow subscriber therefore affects no
 * other subscriber or peer. This class is thread-safe.
 */
public final class Subscription implements ConsumerHandle {
  private static final Logger LOG = LoggerFactory.getLogger(Subscription.class);

  final String topic;
  final BufferDelay delay = new BufferDelay();

  private final Buffer options;
  private final ElementReceiver receiver;
  private final SerialExecutor deliveryTask;
  private final MessageBuffer buffer;
  private final TopicCounters.@Nullable Counts topicCounts;
  private final LongConsumer onEvicted;
  private final boolean hasQueue;
  private final Object lock = new Object();
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private final LogThrottle lossLog = new LogThrottle();
  private final LogThrottle closeLog = new LogThrottle();
  private long demand;
  private long offered;
  private long delivered;
  private boolean terminated;
  private boolean closing;
  private volatile boolean peerClosing;
  private @Nullable Throwable failure;
  private Registration joinRegistration = () -> {};
  private volatile @Nullable Thread deliveryThread;

  /** Whether the application or the peer has asked to end, so that a drop is no overflow. */
  private volatile boolean discarding;

  /** The size of the last event that was passed to a receiver with a queue. */
  private long lastPassedBytes;

  /** Whether {@code onStart} has been called. Only the delivery task uses this field. */
  private boolean subscribed;

  /**
   * The counters of a subscription since it started. A member of a queue group counts only the
   * events of its own share that match its subjects.
   *
   * @param offered the total of delivered, missed and waiting events
   * @param delivered the events passed to the subscriber or handler, each counted once, and those
   *     that a subject filter has passed over
   * @param missed the events that were dropped, also by a close, whether or not the subscriber has
   *     been notified yet
   * @param waiting the events in the buffer, including those that wait for their key or a free
   *     handler
   * @param waitingBytes their size, with 256 bytes of overhead for each
   */
  public record Counts(long offered, long delivered, long missed, int waiting, long waitingBytes) {}

  /**
   * Creates a subscription, which is inactive until {@link #start}.
   *
   * @param options a buffer whose limits are both positive
   * @param topicCounts the topic's counters for metrics, or null if it has no metrics
   * @param onEvicted receives the number of events that the repair cache or the receiver's queue
   *     has evicted before the subscriber read them
   * @param executor runs the subscriber, on one thread at a time
   */
  Subscription(
      String topic,
      Buffer options,
      MessageBuffer.SpillBudget spillBudget,
      TopicCounters.@Nullable Counts topicCounts,
      LongConsumer onEvicted,
      ElementReceiver receiver,
      Executor executor) {
    this.onEvicted = onEvicted;
    this.topic = topic;
    this.options = options;
    this.topicCounts = topicCounts;
    this.receiver = receiver;
    this.hasQueue = receiver.hasQueue();
    this.deliveryTask = new SerialExecutor(executor, this::drain);
    this.buffer = new MessageBuffer(options, spillBudget);
  }

  /** Returns a consistent snapshot of the counters. */
  public Counts counts() {
    Counts counts;
    long evicted;
    synchronized (lock) {
      buffer.removeEvicted();
      evicted = buffer.takeEvicted();
      QueueLoad queued = buffer.queued();
      counts =
          new Counts(
              offered,
              delivered,
              Saturating.add(buffer.missed(), queued.dropped()),
              buffer.messages() + queued.waiting(),
              buffer.bytes() + queued.waitingBytes());
    }
    reportEvicted(evicted);
    return receiver.counts(counts);
  }

  /**
   * Returns a stage that completes once the subscription receives the events that reach this peer.
   * It does not wait for other peers to learn of the subscription; {@link Topic#ready} does. A
   * member of a queue group is ready when it knows the owner of each key, which takes the first
   * member half a second.
   */
  @Override
  public CompletionStage<Done> ready() {
    return ContextFuture.of(receiver.ready().thenApply(none -> Done.getInstance()));
  }

  /**
   * Returns a stage that completes after the last signal to the subscriber. It fails with {@link
   * KaikuException.Overflowed} after an overflow under {@link Overflow#FAIL}, or with the exception
   * that the subscriber threw.
   */
  @Override
  public CompletionStage<Done> ended() {
    return ContextFuture.of(ended.copy());
  }

  /**
   * Calls {@link #close}, and returns a stage that completes with {@link #ended} but never fails.
   */
  @Override
  public CompletionStage<Done> stop() {
    close();
    return ContextFuture.of(ended.exceptionally(cause -> Done.getInstance()));
  }

  /**
   * Discards the buffered events, and completes the subscriber. The peer leaves the topic if this
   * was its last use. Does not wait for a running callback. Idempotent. A member of a queue group
   * first passes its share on, and a consumer with a concurrency first handles the events that it
   * has queued.
   */
  @Override
  public void close() {
    discarding = true;
    var unused = receiver.beforeClose().thenRun(() -> finish(null, !receiver.takesBufferAtClose()));
  }

  /** Ends the subscription, counts its buffered events as missed, and returns their number. */
  int abandon() {
    discarding = true;
    int waiting;
    synchronized (lock) {
      closing = true;
      waiting = buffer.messages();
      buffer.clear();
    }
    waiting += receiver.abandon();
    if (topicCounts != null) {
      topicCounts.addMissed(waiting);
    }
    finish(null, true);
    return waiting;
  }

  /**
   * Joins the topic, and schedules {@code onStart}.
   *
   * @param join registers a sink with the router
   */
  void start(Function<PubSub.Sink, Registration> join) {
    Registration joined = join.apply(sink());
    boolean alreadyClosed;
    synchronized (lock) {
      joinRegistration = joined;
      alreadyClosed = closing || terminated;
    }
    if (alreadyClosed) {
      leave();
    }
    deliveryTask.wake();
  }

  String topic() {
    return topic;
  }

  /** Returns whether the subscriber was last called on this thread, or runs on it as a worker. */
  boolean runsOn(Thread thread, boolean orWorker) {
    return thread.equals(deliveryThread) || (orWorker && receiver.runsOn(thread));
  }

  /** Returns the sink that the router calls. */
  private PubSub.Sink sink() {
    return new PubSub.Sink() {
      @Override
      public long deliver(Delivered message, boolean own, long nowMs) {
        if (own && !options.own()) {
          return 0;
        }
        return peerClosing
            ? dropAtClose(1, nowMs)
            : offer(
                () ->
                    buffer.offer(
                            TopicMessage.toElement(
                                message.id(), message.message(), message.from(), nowMs))
                        ? 1
                        : 0,
                1,
                nowMs);
      }

      @Override
      public long deliver(OrderingEvent.Deliver events, boolean own, long nowMs) {
        if (own && (!options.own() || receiver.ignoresOwn(events.batch()))) {
          return 0;
        }
        int count = events.count();
        return peerClosing
            ? dropAtClose(count, nowMs)
            : offer(() -> buffer.offer(events, nowMs), count, nowMs);
      }

      @Override
      public boolean ignoresPlainMessages() {
        return receiver.ignoresPlainMessages();
      }

      @Override
      public void missed(long count) {
        synchronized (lock) {
          if (!terminated && !closing) {
            offered += count;
            buffer.miss(count);
          }
        }
        deliveryTask.wake();
      }

      @Override
      public void complete() {
        synchronized (lock) {
          closing = true;
          peerClosing = true;
        }
        deliveryTask.wake();
      }
    };
  }

  /**
   * Adds events to the buffer, and returns how many were dropped.
   *
   * @param add returns how many of the {@code count} events the buffer has accepted
   */
  private long offer(IntSupplier add, int count, long nowMs) {
    long missed;
    boolean fits;
    synchronized (lock) {
      if (terminated || closing) {
        return 0;
      }
      long before = buffer.missed();
      long evictedBefore = buffer.takeEvicted();
      int accepted = add.getAsInt();
      fits = accepted == count;
      var unused = buffer.takeEvicted(); // Those are part of the difference.
      missed = buffer.missed() - before + evictedBefore;
      offered += accepted;
    }
    if (!fits) {
      overflow();
      return 0;
    }
    deliveryTask.wake();
    if (missed > 0) {
      warnMissed(missed, nowMs);
    }
    return missed;
  }

  private void overflow() {
    finish(new KaikuException.Overflowed(topic, options.events(), options.bytes()), false);
  }

  /** Logs an event that this peer published after the subscription was completed by a close. */
  private long dropAtClose(int count, long nowMs) {
    if (closeLog.record(count, nowMs) > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "events published to {} while the peer is closing do not reach its own subscribers",
              topic);
    }
    return count;
  }

  private void reportEvicted(long count) {
    if (count > 0) {
      onEvicted.accept(count);
      warnMissed(count, System.currentTimeMillis());
    }
  }

  /** Logs the first loss at once, and further losses at most once a minute. */
  private void warnMissed(long missed, long nowMs) {
    long count = lossLog.record(missed, nowMs);
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "a subscriber of {} is too slow and missed {} events since the last warning: its"
                  + " buffer of {} events and {} bytes is full ({}); make the handler faster or the"
                  + " buffer larger",
              topic,
              count,
              options.events(),
              options.bytes(),
              options.overflow());
    }
  }

  /**
   * Stops accepting messages. The subscriber terminates after the buffered ones, unless they are
   * discarded.
   */
  private void finish(@Nullable Throwable cause, boolean discardBuffer) {
    synchronized (lock) {
      if (!closing) {
        closing = true;
        failure = cause;
      }
      if (discardBuffer) {
        buffer.clear();
      }
    }
    leave();
    deliveryTask.wake();
  }

  private void leave() {
    Registration joined;
    synchronized (lock) {
      joined = joinRegistration;
      joinRegistration = () -> {};
    }
    joined.close();
  }

  private void request(long n) {
    if (n <= 0) {
      var invalid = new IllegalArgumentException("rule 3.9: demand must be positive, not " + n);
      synchronized (lock) {
        closing = true;
        // It also replaces the completion of a subscription that is still emptying its buffer.
        failure = terminated || failure != null ? failure : invalid;
      }
      finish(invalid, true);
      return;
    }
    synchronized (lock) {
      demand = Saturating.add(demand, n);
    }
    deliveryTask.wake();
  }

  private void cancel(@Nullable Throwable cause) {
    synchronized (lock) {
      if (!terminated) {
        terminated = true;
        failure = cause;
        buffer.clear();
      }
    }
    leave();
    deliveryTask.wake();
  }

  private void drain() {
    deliveryThread = Thread.currentThread();
    try {
      deliver();
    } catch (RuntimeException | Error thrown) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .setCause(thrown)
          .log("a subscriber of topic {} threw; its subscription ends", topic);
      cancel(thrown);
    }
    completeEnded();
  }

  private void completeEnded() {
    Throwable cause;
    synchronized (lock) {
      if (!terminated) {
        return;
      }
      cause = failure;
    }
    if (cause == null) {
      ended.complete(Done.getInstance());
    } else {
      ended.completeExceptionally(cause);
    }
  }

  private void deliver() {
    if (!subscribed) {
      subscribed = true;
      receiver.onStart(new Feed());
    }
    for (Element next = next(); next != null; next = next()) {
      receiver.onElement(next);
      deliveryTask.afterCallback();
    }
    Throwable cause;
    boolean isEmpty;
    synchronized (lock) {
      if (terminated || !closing) {
        return;
      }
      isEmpty = buffer.isEmpty();
      terminated = isEmpty;
      cause = failure;
    }
    receiver.onInputEnded();
    if (isEmpty) {
      receiver.onEnd(cause);
    }
  }

  /** Returns the next element if there is demand for it; see {@link MessageBuffer#poll}. */
  private @Nullable Element next() {
    Element next;
    long evicted = 0;
    synchronized (lock) {
      next = terminated || demand == 0 ? null : buffer.poll();
      if (next == null) {
        return null;
      }
      demand = demand == Long.MAX_VALUE ? demand : demand - 1;
      if (next instanceof Element.Gap) {
        evicted = buffer.takeEvicted();
      } else if (hasQueue) {
        lastPassedBytes = MessageBuffer.sizeOf(next);
        buffer.setQueued(buffer.queued().plus(lastPassedBytes));
      } else {
        addDelivered(1);
      }
    }
    reportEvicted(evicted);
    return next;
  }

  private void addDelivered(long count) {
    delivered += count;
    if (topicCounts != null) {
      topicCounts.addDelivered(count);
    }
  }

  private final class Feed implements ElementFeed {
    @Override
    public void request(long n) {
      Subscription.this.request(n);
    }

    @Override
    public void cancel() {
      Subscription.this.cancel(null);
    }

    @Override
    public Buffer options() {
      return options;
    }

    @Override
    public void report(QueueLoad load) {
      QueueLoad before;
      boolean isOpen;
      synchronized (lock) {
        isOpen = !closing;
        before = buffer.queued();
        // One event may have left the buffer without having reached the queue.
        buffer.setQueued(load.taken() < before.taken() ? load.plus(lastPassedBytes) : load);
        addDelivered(load.delivered() - delivered);
      }
      long dropped = discarding ? 0 : load.dropped() - before.dropped();
      if (isOpen) {
        reportEvicted(dropped);
      } else if (dropped > 0) {
        onEvicted.accept(dropped); // The receiver logs the retries that it has cancelled.
      }
    }

    @Override
    public void overflow() {
      Subscription.this.overflow();
    }

    @Override
    public boolean isOverfull() {
      synchronized (lock) {
        return buffer.isOverfull();
      }
    }
  }
}
