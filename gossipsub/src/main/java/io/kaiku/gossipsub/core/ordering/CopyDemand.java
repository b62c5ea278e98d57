package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamControl.PlainSubscriber;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides when a publisher also sends its events as plain messages, for subscribers that do not
 * support streams: other libp2p implementations and earlier Kaiku releases.
 *
 * <p>A peer that has such a neighbour notifies its other neighbours, and they pass the notice on
 * with its remaining lifetime. A notice arrives after the subscriber has appeared, so the publisher
 * also copies the events that it has published since shortly before.
 */
final class CopyDemand {

  static final long TTL_MS = 30_000;

  /** A notice is renewed when this much of its lifetime has passed. */
  private static final long RENEW_MS = 10_000;

  /** A neighbour is notified again only of a larger extension, so notices cannot circulate. */
  private static final long MIN_EXTENSION_MS = 5_000;

  /** The allowance for the transit of the subscription and of the notice. */
  private static final long TRANSIT_MS = 2_000;

  private static final long MAX_AGE_MS = 10_000;

  /** The most events that are copied in retrospect; each needs a signature. */
  private static final int MAX_LATE_COPIES = 16_384;

  private static final long MAX_LATE_BYTES = 32L << 20;

  private final OrderingContext context;
  private final Map<String, Demand> topics = new LinkedHashMap<>();

  private static final class Demand {
    final PeerId subscriber;
    final long sinceMs;
    long untilMs;
    boolean reported;

    /** The end of the demand as each neighbour knows it. */
    final Map<PeerId, Long> notified = new HashMap<>(2);

    Demand(PeerId subscriber, long sinceMs) {
      this.subscriber = subscriber;
      this.sinceMs = sinceMs;
    }
  }

  CopyDemand(OrderingContext context) {
    this.context = context;
  }

  /**
   * Looks for a neighbour that needs copies.
   *
   * @param heldMs how long local messages have waited for the topic's first subscriber
   */
  void onSubscribersChanged(String topic, long heldMs) {
    Demand demand = topics.get(topic);
    if (demand == null || demand.untilMs - context.nowMs() <= TTL_MS - RENEW_MS) {
      PeerId subscriber = context.router.plainSubscriber(topic);
      if (subscriber != null) {
        demand = extend(topic, subscriber, TTL_MS, heldMs);
      }
    }
    if (demand != null) {
      notifyNeighbours(topic, demand);
    }
  }

  void onNotice(PeerId from, PlainSubscriber notice) {
    String topic = notice.topic();
    if (context.router.maySubscribe(topic, from)
        && (context.isJoined(topic) || context.streams.topics().contains(topic))) {
      long ttlMs = Math.min(notice.ttlMs(), TTL_MS);
      Demand demand = extend(topic, notice.subscriber(), ttlMs, notice.ageMs());
      demand.notified.merge(from, context.nowMs() + ttlMs, Math::max);
      notifyNeighbours(topic, demand);
    }
  }

  /** Notifies a neighbour that publishes to a topic, which it need not subscribe to. */
  void onPublisher(String topic, PeerId publisher) {
    Demand demand = topics.get(topic);
    if (demand != null && context.router.isMember(topic, publisher)) {
      notify(topic, demand, publisher);
    }
  }

  /** Requests the copies of a new local batch, if they are needed. */
  void onLocalBatch(NumberedStream stream, Batch batch) {
    Demand demand = topics.get(stream.id.topic());
    if (demand != null) {
      copy(stream, demand, batch);
    }
  }

  /** Repeats the notice to a neighbour that may have been restarted. */
  void onSubscribed(String topic, PeerId peer) {
    Demand demand = topics.get(topic);
    if (demand != null) {
      demand.notified.remove(peer);
    }
  }

  void removePeer(PeerId peer) {
    topics.values().forEach(demand -> demand.notified.remove(peer));
  }

  void heartbeat() {
    List.copyOf(topics.keySet()).forEach(topic -> onSubscribersChanged(topic, 0));
    topics.values().removeIf(demand -> demand.untilMs - context.nowMs() <= 0);
  }

  private Demand extend(String topic, PeerId subscriber, long ttlMs, long ageMs) {
    long nowMs = context.nowMs();
    Demand demand = topics.get(topic);
    if (demand == null) {
      demand = new Demand(subscriber, nowMs - Math.min(ageMs, MAX_AGE_MS));
      demand.untilMs = nowMs;
      topics.put(topic, demand);
      StreamTable.Source own = context.streams.source(topic, context.self.bytes());
      if (own != null) {
        copyRecent(own.streams.getLast(), demand);
      }
    }
    demand.untilMs = Math.max(demand.untilMs, nowMs + ttlMs);
    return demand;
  }

  /** Copies the latest batches. The limits drop the oldest, which the subscriber is least due. */
  private void copyRecent(NumberedStream stream, Demand demand) {
    List<CachedBatch> recent = new ArrayList<>();
    long bytes = 0;
    for (int i = stream.delivered.size() - 1; i >= 0; i--) {
      CachedBatch batch = stream.delivered.get(i);
      if (stream.delivered.storedMs(i) < demand.sinceMs - TRANSIT_MS
          || batch.last() <= stream.copied
          || stream.head() - batch.last() >= MAX_LATE_COPIES
          || bytes >= MAX_LATE_BYTES) {
        break;
      }
      recent.add(batch);
      bytes += batch.size;
    }
    recent.reversed().forEach(batch -> copy(stream, demand, batch.batch()));
  }

  private void copy(NumberedStream stream, Demand demand, Batch batch) {
    if (batch.last() > stream.copied) {
      String topic = stream.id.topic();
      if (!demand.reported) {
        demand.reported = true;
        context.router.emit(new OrderingEvent.CopiesStarted(topic, demand.subscriber));
      }
      stream.copied = batch.last();
      context.count(topic, OrderingEvent.Counter.COPIES, batch.count());
      context.router.emit(new OrderingEvent.SendCopies(batch));
    }
  }

  private void notifyNeighbours(String topic, Demand demand) {
    if (context.isJoined(topic)) {
      context.router.subscribers(topic).forEach(peer -> notify(topic, demand, peer));
    }
  }

  private void notify(String topic, Demand demand, PeerId peer) {
    long nowMs = context.nowMs();
    Long knownMs = demand.notified.get(peer);
    if (demand.untilMs > nowMs
        && (knownMs == null || demand.untilMs - knownMs >= MIN_EXTENSION_MS)) {
      demand.notified.put(peer, demand.untilMs);
      context.router.send(
          peer,
          new PlainSubscriber(
              topic, demand.subscriber, demand.untilMs - nowMs, nowMs - demand.sinceMs));
    }
  }
}
