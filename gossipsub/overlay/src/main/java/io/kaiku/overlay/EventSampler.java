package io.kaiku.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Registration;
import io.kaiku.overlay.core.EventMetadata;
import io.kaiku.overlay.core.MemberStatus;
import io.kaiku.overlay.core.MemberStatus.TraceEvent;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Selects which of this peer's events are traced, and records the traced events that it publishes
 * or receives. Nothing is traced unless the overlay is watched or there is a listener. Thread-safe.
 *
 * <p>The publisher samples, instead of every peer hashing the message ID, because a hash would need
 * an agreed rate, and one busy topic would then hide all others.
 */
final class EventSampler implements PubSub.Tracer {
  /** The number of intervals for which a sampled topic is skipped, so that others get a turn. */
  private static final int TOPIC_INTERVALS = 10;

  /**
   * The sampling interval that applies while a local trace listener is registered but no overlay
   * monitor has requested an interval.
   */
  private static final long LISTENER_INTERVAL_MS = 1_000;

  private final Deque<TraceEvent> recent = new ArrayDeque<>();
  private final Set<Consumer<TraceEvent>> listeners = new CopyOnWriteArraySet<>();
  private final PeerId self;
  private final LongSupplier clockMs;
  private final Consumer<PubSub.@Nullable Tracer> setTracer;

  /**
   * The time at which each topic was last sampled. The map gains at most one entry per interval,
   * and old ones are purged.
   */
  private final Map<String, Long> topicSampledMs = new HashMap<>();

  private long sampledMs;

  /** The minimum time between two sampled events, or 0 if the overlay is not watched. */
  private volatile long intervalMs;

  /**
   * Creates an idle sampler.
   *
   * @param setTracer installs the sampler in the router, and removes it while it is idle, so that
   *     publishers do not contend for its lock
   */
  EventSampler(PeerId self, LongSupplier clockMs, Consumer<PubSub.@Nullable Tracer> setTracer) {
    this.self = self;
    this.clockMs = clockMs;
    this.setTracer = setTracer;
  }

  /** Samples at most one event per interval from now on. */
  void start(long newIntervalMs) {
    intervalMs = newIntervalMs;
    updateTracer();
  }

  /** Stops sampling for watchers, and discards the recorded events. */
  void stop() {
    intervalMs = 0;
    updateTracer();
    synchronized (recent) {
      recent.clear();
    }
  }

  /** Adds a listener, which is called in the router's actor. */
  Registration listen(Consumer<TraceEvent> listener) {
    listeners.add(listener);
    updateTracer();
    return () -> {
      listeners.remove(listener);
      updateTracer();
    };
  }

  private synchronized void updateTracer() {
    setTracer.accept(intervalMs == 0 && listeners.isEmpty() ? null : this);
  }

  /** Discards the events before a time, and returns the others, oldest first. */
  List<TraceEvent> since(long fromMs) {
    synchronized (recent) {
      while (!recent.isEmpty() && recent.element().atMs() < fromMs) {
        recent.remove();
      }
      return List.copyOf(recent);
    }
  }

  @Override
  public synchronized boolean shouldTrace(String topic, boolean requested) {
    long everyMs = intervalMs > 0 || listeners.isEmpty() ? intervalMs : LISTENER_INTERVAL_MS;
    if (everyMs == 0 || topic.equals(PubSub.OVERLAY_TOPIC)) {
      return false;
    }
    if (requested) {
      return true;
    }
    long nowMs = clockMs.getAsLong();
    if (nowMs - sampledMs < everyMs) {
      return false;
    }
    topicSampledMs.values().removeIf(atMs -> nowMs - atMs >= TOPIC_INTERVALS * everyMs);
    if (topicSampledMs.putIfAbsent(topic, nowMs) != null) {
      return false;
    }
    sampledMs = nowMs;
    return true;
  }

  /** Records a trace. A batch is represented by its first event. */
  @Override
  public void onDelivered(Delivered event) {
    GossipMessage message = event.message();
    Batch batch = message.isBatch() ? message.validBatch() : null;
    Bytes id = batch == null ? event.id() : batch.unpack(0).id(MessageIdFunction.ORIGIN);
    TraceEvent trace =
        new TraceEvent(
            id.hex(),
            message.topic(),
            author(message.from()),
            event.from().toString(),
            wallClockMs(),
            batch != null && batch.stream().author().equals(self) ? metadataOf(batch) : null);
    listeners.forEach(listener -> listener.accept(trace));
    synchronized (recent) {
      if (recent.size() == MemberStatus.MAX_TRACE_EVENTS) {
        recent.remove();
      }
      recent.add(trace);
    }
  }

  private static EventMetadata metadataOf(Batch batch) {
    EventAttributes first = EventAttributes.decode(batch.entry(0).attributes());
    return new EventMetadata(
            batch.stream().epoch().hex(),
            batch.first(),
            first.key(),
            first.subject(),
            first.headers())
        .sanitised();
  }

  private static String author(@Nullable Bytes multihash) {
    try {
      return multihash == null ? "" : PeerId.fromBytes(multihash).toString();
    } catch (MalformedException e) {
      return "";
    }
  }

  /** Returns the milliseconds since the epoch, with their fraction. */
  private static double wallClockMs() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1e3 + now.getNano() / 1e6;
  }
}
