package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.Map;

/** The state that the components of {@link StreamDelivery} share. */
final class OrderingContext {

  final PeerId self;
  final OrderingConfig config;
  final StreamTable streams;
  final TimeSlots slots;
  final RouterView router;

  /**
   * The joined topics, each with the local time from which its events are to be delivered: the time
   * of the join, or a later one if a stream of the topic has been forgotten.
   */
  final Map<String, Long> joinedMs;

  OrderingContext(
      PeerId self,
      OrderingConfig config,
      StreamTable streams,
      TimeSlots slots,
      Map<String, Long> joinedMs,
      RouterView router) {
    this.self = self;
    this.config = config;
    this.streams = streams;
    this.slots = slots;
    this.joinedMs = joinedMs;
    this.router = router;
  }

  long nowMs() {
    return router.nowMs();
  }

  boolean isJoined(String topic) {
    return joinedMs.containsKey(topic);
  }

  /**
   * Returns how old the events of a new stream may be and still have to be delivered. The result is
   * negative for a short time after a stream that it could be confused with was forgotten.
   */
  long windowMs(StreamId stream) {
    StreamTable.Source source = streams.source(stream.topic(), stream.author().bytes());
    long sinceMs = joinedMs.getOrDefault(stream.topic(), nowMs());
    return nowMs() - (source == null ? sinceMs : Math.max(sinceMs, source.forgottenMs));
  }

  void count(String topic, OrderingEvent.Counter counter, long count) {
    if (count > 0) {
      router.emit(new OrderingEvent.Counted(topic, counter, count));
    }
  }
}
