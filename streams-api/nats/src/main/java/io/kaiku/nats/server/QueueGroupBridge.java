package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.spi.RepeatHeaders;
import io.kaiku.streams.topic.Subscription;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * Collects the events that a queue group would lose while its only member leaves and joins again.
 * The bridge's subscription overlaps with the old and the new member, so duplicates are removed by
 * event ID.
 */
final class QueueGroupBridge {
  private static final int MAX_BATCH = 256;
  private static final long MAX_BYTES = 16 << 20;
  private static final int EVENT_OVERHEAD_BYTES = 512;
  private static final long DRAIN_POLL_MS = 1;

  private final Context context;
  private final String group;
  private final Subscription subscription;
  private final Map<Bytes, Message<Bytes>> collected = new LinkedHashMap<>();

  /** The events that the old member has delivered before they were collected. */
  private final Set<Bytes> delivered = new HashSet<>();

  private long bytes;
  private long dropped;

  /** Starts to collect the events that a consumer's filter accepts. */
  QueueGroupBridge(Context context, String group, ConsumerBuilder<Bytes> consumer) {
    this.context = context;
    this.group = group;
    this.subscription =
        consumer
            .onMissed(count -> context.execute(() -> dropped += count))
            .startBatch(MAX_BATCH, events -> context.run(() -> events.forEach(this::collect)));
  }

  private void collect(Message<Bytes> event) {
    // A group ignores the events that have no position.
    if (!event.ordered()
        || RepeatHeaders.isServed(event.headers(), group)
        || delivered.remove(event.id())) {
      return;
    } else if (bytes > MAX_BYTES) {
      dropped++;
      return;
    }
    collected.put(event.id(), event);
    bytes += weightOf(event);
  }

  private static long weightOf(Message<Bytes> event) {
    return (long) EVENT_OVERHEAD_BYTES + event.value().size();
  }

  /** Records an event that the old member has delivered. */
  void onDelivered(Message<Bytes> event) {
    if (collected.remove(event.id()) == null) {
      delivered.add(event.id());
    } else {
      bytes -= weightOf(event);
    }
  }

  /** Collects what has arrived so far, and stops. Call it once the new member has subscribed. */
  CompletionStage<?> stop() {
    stopAfter(subscription.counts().offered());
    return subscription.ended();
  }

  /** Waits for a number of events to leave the buffer, which a close would discard. */
  private void stopAfter(long offered) {
    Subscription.Counts counts = subscription.counts();
    if (counts.waiting() == 0 || counts.offered() - counts.waiting() >= offered) {
      subscription.close();
    } else {
      context.schedule(DRAIN_POLL_MS, () -> stopAfter(offered));
    }
  }

  /** Returns the events that the old member has not delivered, in their order. */
  Collection<Message<Bytes>> remaining() {
    return collected.values();
  }

  /** Returns the number of events for which it has had no room. */
  long dropped() {
    return dropped;
  }
}
