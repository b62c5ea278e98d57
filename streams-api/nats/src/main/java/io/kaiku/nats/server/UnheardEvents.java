package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.internal.spi.Audience;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Holds the live events of topics to which only this gateway subscribes. Sealing them would take
 * most of the gateway's time. Like the bus, it keeps the latest for a first remote subscriber.
 */
final class UnheardEvents {
  private static final long HOLD_MS = 10_000;
  private static final long POLL_MS = 100;
  private static final long MAX_BYTES = 4 << 20;
  private static final int EVENT_OVERHEAD_BYTES = 128;

  /** A subscriber that is cut off can fetch events for a minute after their publication. */
  private static final long ABSENCE_MS = 120_000;

  private final Context context;

  /** Whether the gateway itself subscribes to a topic on the bus. */
  private final Predicate<String> isFed;

  private final Set<Hold> holding = new LinkedHashSet<>();
  private long bytes;
  private boolean isPolling;

  private record Event(Bytes payload, Meta meta, int weight, long sinceMs) {}

  /** The held events of one topic. */
  final class Hold {
    private final EventTopic<Bytes> topic;
    private final Audience audience;
    private final Deque<Event> events = new ArrayDeque<>();
    private long heardUntilMs = Long.MIN_VALUE;
    private long checkedMs;
    private long heldBytes;
    private int maxEventBytes = -1;
    private int discarded;

    Hold(EventTopic<Bytes> topic) {
      this.topic = topic;
      this.audience = new Audience(context.bus.peer(), topic.name());
    }

    /** Looks for subscribers. It must precede the events of each read from a client. */
    void check() {
      checkedMs = Context.nowMs();
      if (audience.mayBeRemote()) {
        heardUntilMs = checkedMs + ABSENCE_MS;
        publishAll();
      }
      boolean isHeard =
          checkedMs < heardUntilMs || audience.local() > (isFed.test(topic.name()) ? 1 : 0);
      maxEventBytes = isHeard ? -1 : audience.deferrableBytes();
      // A local subscriber gets no earlier events.
      while (!events.isEmpty() && (isHeard || checkedMs - events.getFirst().sinceMs >= HOLD_MS)) {
        discardFirst();
      }
      if (discarded > 0) {
        audience.recordUnclaimed(discarded);
        discarded = 0;
      }
    }

    /**
     * Takes an event, or returns false if it must be published now.
     *
     * @param size that of the client's message
     */
    boolean take(Bytes payload, Meta meta, int size) {
      if (payload.size() > maxEventBytes) {
        publishAll();
        return false;
      }
      if (events.isEmpty()) {
        holding.add(this);
        pollLater();
      }
      var event = new Event(payload, meta, size + EVENT_OVERHEAD_BYTES, checkedMs);
      events.add(event);
      count(event.weight);
      while (bytes > MAX_BYTES) {
        (heldBytes * holding.size() >= bytes ? this : largest()).discardFirst();
      }
      return true;
    }

    private void discardFirst() {
      count(-events.remove().weight);
      discarded++;
    }

    void publishAll() {
      while (!events.isEmpty()) {
        Event event = events.remove();
        count(-event.weight);
        var unused = topic.publishInTurn(event.payload, event.meta);
      }
    }

    private void count(long change) {
      heldBytes += change;
      bytes += change;
    }
  }

  UnheardEvents(Context context, Predicate<String> isFed) {
    this.context = context;
    this.isFed = isFed;
  }

  private Hold largest() {
    return Collections.max(holding, Comparator.comparingLong(hold -> hold.heldBytes));
  }

  private void pollLater() {
    if (!isPolling) {
      isPolling = true;
      context.schedule(POLL_MS, this::poll);
    }
  }

  private void poll() {
    isPolling = false;
    holding.forEach(Hold::check);
    holding.removeIf(hold -> hold.events.isEmpty());
    if (!holding.isEmpty()) {
      pollLater();
    }
  }

  /** Leaves the events to the bus, which outlives the gateway. */
  void publishAll() {
    holding.forEach(Hold::publishAll);
  }
}
