package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.PublisherMetrics;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.gossipsub.actor.PublishWindow;
import io.kaiku.gossipsub.actor.TopicState;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Publishes this peer's events to one topic on Kafka, and to its live subscribers once they are
 * stored. Thread-safe.
 */
final class KafkaPublisher implements TopicBackend.Publisher {
  /**
   * The number of events that are gossiped although no subscriber is known, because the peer may
   * still be joining its network.
   */
  private static final int FIRST_EVENTS = 1_024;

  /** How long events are still gossiped for subscribers that may return and repair their gaps. */
  private static final long ABSENCE_NANOS = TimeUnit.MINUTES.toNanos(5);

  private final String topic;
  private final RecordSender sender;
  private final PublishWindow window;
  private final PublisherMetrics metrics;

  /** Null if the topic has no live events. */
  private final @Nullable PubSub pubSub;

  // Only the thread of Kafka's producer uses these fields.
  private long stored;
  private long gossipUntilNanos = System.nanoTime();

  KafkaPublisher(
      String topic,
      RecordSender sender,
      PublishWindow window,
      PublisherMetrics metrics,
      @Nullable PubSub pubSub) {
    this.topic = topic;
    this.sender = sender;
    this.window = window;
    this.metrics = metrics;
    this.pubSub = pubSub;
    metrics.register(topic);
  }

  @Override
  public void publish(Batch.Entry entry, long maxBlockMs, TopicBackend.Outcome outcome) {
    PublishException refusal = window.acquire(topic, entry.size(), maxBlockMs);
    if (refusal == null) {
      sender.send(entry, new Pending(entry, outcome));
    } else {
      metrics.onFailed(topic, DurableFailure.Kind.NOT_STORED, 1);
      outcome.onFailed(
          new DurableFailure(DurableFailure.Kind.NOT_STORED, String.valueOf(refusal.getMessage())));
    }
  }

  void close() {
    window.close();
  }

  /** Checks for live subscribers, because signing an event costs more than storing it. */
  private boolean hasAudience(PubSub live) {
    long nowNanos = System.nanoTime();
    if (nowNanos - gossipUntilNanos < 0) {
      return true;
    }
    TopicState state = live.state(topic);
    boolean hasSubscriber = state.joined() || !state.peers().isEmpty();
    gossipUntilNanos = hasSubscriber ? nowNanos + ABSENCE_NANOS : gossipUntilNanos;
    return hasSubscriber || stored++ < FIRST_EVENTS;
  }

  private final class Pending implements TopicBackend.Outcome {
    private final Batch.Entry entry;
    private final TopicBackend.Outcome outcome;

    Pending(Batch.Entry entry, TopicBackend.Outcome outcome) {
      this.entry = entry;
      this.outcome = outcome;
    }

    /** An event counts against the window until it is gossiped, which bounds the router's queue. */
    @Override
    public void onStored(StreamId stream, int index, Receipt receipt) {
      metrics.onStored(topic, 1);
      if (pubSub != null && hasAudience(pubSub)) {
        var gossiped =
            pubSub.batches().publish(topic, entry, Bytes.EMPTY, PublishWindow.NEVER_BLOCK, false);
        // An isolated router delays its results, but Kafka does not need the other peers.
        if (pubSub.isIsolated()) {
          release();
        } else {
          var unused = gossiped.whenComplete((result, failure) -> release());
        }
      } else {
        release();
      }
      outcome.onStored(stream, index, receipt);
    }

    @Override
    public void onFailed(DurableFailure failure) {
      metrics.onFailed(topic, failure.kind(), 1);
      outcome.onFailed(failure);
      release();
    }

    private void release() {
      window.onSent(topic, 1, entry.size());
      window.release(1, entry.size());
    }
  }
}
