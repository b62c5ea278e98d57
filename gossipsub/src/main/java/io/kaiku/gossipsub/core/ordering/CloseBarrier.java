package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Delays the close of a publisher until its connected subscribers have confirmed its last events.
 * Until then they can repair from its cache, which may hold the only copy. It also limits how long
 * a closing subscriber waits for its own repairs.
 */
final class CloseBarrier {

  /** The barrier opens after this time without a repair in either direction. */
  private static final long IDLE_MS = 2_000;

  private static final long MAX_MS = 5_000;
  private static final long LATE_BATCH_MS = 100;

  private final OrderingContext context;
  private final long startMs;
  private long activeMs;

  private final Set<Awaited> unconfirmed = new LinkedHashSet<>();

  /** The position that has to be confirmed in each stream. */
  private final Map<StreamId, Long> targets = new HashMap<>();

  private record Awaited(StreamId stream, PeerId subscriber) {}

  /** Asks the subscribers of the recently written streams for their positions. */
  CloseBarrier(OrderingContext context) {
    this.context = context;
    this.startMs = context.nowMs();
    this.activeMs = startMs;
    for (NumberedStream stream : context.streams.local()) {
      if (startMs - stream.receivedMs <= context.config.retentionMs()) {
        await(stream);
      }
    }
    tick();
  }

  /**
   * Includes a batch that was on its way to the router when the close began. Later ones are not
   * waited for, or a busy publisher would never see them all confirmed.
   */
  void onLocalBatch(NumberedStream stream) {
    if (context.nowMs() - startMs <= LATE_BATCH_MS) {
      await(stream);
      context.router.scheduleTick();
    }
  }

  private void await(NumberedStream stream) {
    targets.put(stream.id, stream.head());
    context
        .router
        .subscribers(stream.id.topic())
        .forEach(peer -> unconfirmed.add(new Awaited(stream.id, peer)));
  }

  void onHead(PeerId from, Head head) {
    if (head.last() >= targets.getOrDefault(head.stream(), 0L)) {
      unconfirmed.remove(new Awaited(head.stream(), from));
    }
  }

  void onRepair() {
    activeMs = context.nowMs();
  }

  /** Stops waiting for subscribers that have left or stalled, and asks the others again. */
  void tick() {
    RouterView router = context.router;
    Map<String, List<PeerId>> subscribers = new HashMap<>();
    for (Awaited awaited : List.copyOf(unconfirmed)) {
      String topic = awaited.stream.topic();
      NumberedStream stream = context.streams.get(awaited.stream);
      if (stream == null
          || !subscribers
              .computeIfAbsent(topic, router::subscribers)
              .contains(awaited.subscriber)) {
        unconfirmed.remove(awaited);
      } else if (isExpired() || router.isSlow(awaited.subscriber)) {
        unconfirmed.remove(awaited);
        router.emit(new OrderingEvent.Unconfirmed(topic, awaited.subscriber));
      } else {
        router.send(
            awaited.subscriber, new Heads(topic, List.of(stream.toHead(context.nowMs())), true));
      }
    }
    if (!unconfirmed.isEmpty()) {
      router.scheduleTick();
    }
  }

  boolean isConfirmed() {
    return unconfirmed.isEmpty();
  }

  boolean isExpired() {
    return context.nowMs() - activeMs >= IDLE_MS || context.nowMs() - startMs >= MAX_MS;
  }
}
