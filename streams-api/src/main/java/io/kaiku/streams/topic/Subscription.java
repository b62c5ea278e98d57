package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.Serial;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.function.Function;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A subscription to a topic: the router puts events into its buffer and goes on, and a virtual
 * thread gives them to the subscriber under its demand. Closing it drops what waits and ends it.
 * Thread-safe.
 */
public final class Subscription implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Subscription.class);

  private final String topic;
  private final Buffer options;
  private final Flow.Subscriber<? super Received> target;
  private final Serial serial;
  private final MessageBuffer buffer;
  private final Object lock = new Object();
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private final LogThrottle complaints = new LogThrottle();
  private final LogThrottle closeLog = new LogThrottle();
  private long demand;
  private long offered;
  private long delivered;
  private boolean over;
  private boolean closing;
  private volatile boolean peerClosing;
  private @Nullable Throwable failure;
  private Registration membership = () -> {};
  private volatile @Nullable Thread running;

  /** Only for the thread that drains. */
  private boolean subscribed;

  /**
   * What became of the events since the subscription began.
   *
   * @param offered how many there were: delivered, missed or waiting
   * @param delivered given to the subscriber
   * @param missed dropped, whether the subscriber was told yet or not
   * @param waiting in its buffer
   * @param waitingBytes the same in bytes
   */
  public record Counts(long offered, long delivered, long missed, int waiting, long waitingBytes) {}

  /**
   * A subscription that begins with {@link #begin}.
   *
   * @param options with positive bounds
   * @param held what subscribers hold beyond their buffers
   * @param executor runs the subscriber, on one thread at a time
   */
  Subscription(
      String topic,
      Buffer options,
      MessageBuffer.Held held,
      Flow.Subscriber<? super Received> target,
      Executor executor) {
    this.topic = topic;
    this.options = options;
    this.target = target;
    this.serial = new Serial(executor, this::drain);
    this.buffer = new MessageBuffer(options, held);
  }

  /** How it goes. */
  public Counts counts() {
    synchronized (lock) {
      return new Counts(offered, delivered, buffer.missed(), buffer.messages(), buffer.bytes());
    }
  }

  /**
   * Completes when the subscriber has heard its last, exceptionally if it overflowed or has thrown.
   */
  public CompletionStage<Done> ended() {
    return ended.copy();
  }

  /** Ends it. Idempotent. */
  @Override
  public void close() {
    finish(null, true);
  }

  /** Ends the subscription, counts its buffered events as missed, and returns their number. */
  int abandon() {
    int waiting;
    synchronized (lock) {
      closing = true;
      waiting = buffer.messages();
      buffer.miss(waiting);
      buffer.clear();
    }
    close();
    return waiting;
  }

  /**
   * Joins the topic and tells the subscriber so.
   *
   * @param join gives the messages to a sink until its registration is closed
   */
  void begin(Function<PubSub.Sink, Registration> join) {
    Registration joined = join.apply(sink());
    boolean late;
    synchronized (lock) {
      membership = joined;
      late = closing || over;
    }
    if (late) {
      leave();
    }
    serial.wake();
  }

  String topic() {
    return topic;
  }

  /** Whether the subscriber is running on this thread now. */
  boolean runsOn(Thread thread) {
    return thread.equals(running);
  }

  /** What the router gives its messages to. */
  private PubSub.Sink sink() {
    return new PubSub.Sink() {
      @Override
      public long deliver(Delivered message, boolean own, long nowMs) {
        if (own && !options.own()) {
          return 0;
        }
        return peerClosing ? dropAtClose(nowMs) : offer(message, nowMs);
      }

      @Override
      public void missed(long count) {
        synchronized (lock) {
          if (!over && !closing) {
            offered += count;
            buffer.miss(count);
          }
        }
        serial.wake();
      }

      @Override
      public void complete() {
        synchronized (lock) {
          closing = true;
          peerClosing = true;
        }
        serial.wake();
      }
    };
  }

  private long offer(Delivered message, long nowMs) {
    long missed;
    boolean fits;
    synchronized (lock) {
      if (over || closing) {
        return 0;
      }
      long before = buffer.missed();
      fits = buffer.offer(TopicMessage.of(message.id(), message.message(), message.from(), nowMs));
      missed = buffer.missed() - before;
      offered += fits ? 1 : 0;
    }
    if (!fits) {
      finish(new KaikuException.Overflowed(topic, options.events(), options.bytes()), false);
      return 0;
    }
    serial.wake();
    if (missed > 0) {
      complain(missed, nowMs);
    }
    return missed;
  }

  /** Logs an event that this peer published after the subscription was completed by a close. */
  private long dropAtClose(long nowMs) {
    if (closeLog.record(1, nowMs) > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "events published to {} while the peer is closing do not reach its own subscribers",
              topic);
    }
    return 1;
  }

  /** The first loss is told at once, others once a minute. */
  private void complain(long missed, long nowMs) {
    long count = complaints.record(missed, nowMs);
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "a subscriber of {} is too slow and misses events, {} since this was last said: its"
                  + " buffer of {} events and {} bytes is full ({}); make its handler faster, or"
                  + " the buffer larger",
              topic,
              count,
              options.events(),
              options.bytes(),
              options.overflow());
    }
  }

  /** No more is taken, and what waits is still given to the subscriber or not. */
  private void finish(@Nullable Throwable cause, boolean drop) {
    synchronized (lock) {
      if (!closing) {
        closing = true;
        failure = cause;
      }
      if (drop) {
        buffer.clear();
      }
    }
    leave();
    serial.wake();
  }

  private void leave() {
    Registration joined;
    synchronized (lock) {
      joined = membership;
      membership = () -> {};
    }
    joined.close();
  }

  private void request(long n) {
    if (n <= 0) {
      finish(new IllegalArgumentException("a demand of " + n + " is not positive"), true);
      return;
    }
    synchronized (lock) {
      demand = demand + n < 0 ? Long.MAX_VALUE : demand + n;
    }
    serial.wake();
  }

  private void cancel(@Nullable Throwable cause) {
    synchronized (lock) {
      if (!over) {
        over = true;
        failure = cause;
        buffer.clear();
      }
    }
    leave();
    serial.wake();
  }

  private void drain() {
    running = Thread.currentThread();
    try {
      deliver();
    } catch (RuntimeException | Error thrown) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .setCause(thrown)
          .log("a subscriber of {} failed; its subscription ends", topic);
      cancel(thrown);
    }
    tellEnd();
  }

  private void tellEnd() {
    Throwable cause;
    synchronized (lock) {
      if (!over) {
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
      target.onSubscribe(
          new Flow.Subscription() {
            @Override
            public void request(long n) {
              Subscription.this.request(n);
            }

            @Override
            public void cancel() {
              Subscription.this.cancel(null);
            }
          });
    }
    for (Received next = next(); next != null; next = next()) {
      target.onNext(next);
      serial.afterCallback();
    }
    Throwable cause;
    synchronized (lock) {
      if (over || !closing || !buffer.isEmpty()) {
        return;
      }
      over = true;
      cause = failure;
    }
    if (cause == null) {
      target.onComplete();
    } else {
      target.onError(cause);
    }
  }

  private @Nullable Received next() {
    synchronized (lock) {
      if (over || demand == 0) {
        return null;
      }
      Received next = buffer.poll();
      if (next != null) {
        demand = demand == Long.MAX_VALUE ? demand : demand - 1;
        delivered += next instanceof TopicMessage ? 1 : 0;
      }
      return next;
    }
  }
}
