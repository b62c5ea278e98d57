package io.kaiku.natlab;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A process with default event buses that check the sequence of a {@link FloodPublisher}'s events,
 * and respond to its probes. The arguments are the publisher's address, the number of topics, and
 * the data centre of each bus.
 */
public final class FloodSubscriber {
  private final AtomicLong received = new AtomicLong();
  private final AtomicReference<String> failure = new AtomicReference<>("");

  private FloodSubscriber() {}

  /** Runs until it is killed. */
  public static void main(String[] arguments) {
    var process = new FloodSubscriber();
    for (int i = 2; i < arguments.length; i++) {
      EventBus bus =
          EventBus.builder().dataCentre(arguments[i]).seeds(arguments[0]).startBlocking();
      serveProbes(bus);
      for (int topic = 0; topic < Integer.parseInt(arguments[1]); topic++) {
        process.subscribe(bus, FloodPublisher.FLOOD + topic);
      }
    }
    Lab.emit("ready", Map.of("pid", ProcessHandle.current().pid()));
    Lab.emitStates(
        () -> Map.of("received", process.received.get(), "failure", process.failure.get()));
  }

  private static void serveProbes(EventBus bus) {
    var unusedResponder =
        bus.requests(FloodPublisher.CALLS, Codec.utf8(), Codec.utf8()).respond(request -> "pong");
    var unusedSubscription =
        bus.topic(FloodPublisher.PROBES, Codec.utf8())
            .subscribe(event -> FloodPublisher.emitLatency(Long.parseLong(event.value())));
  }

  private void subscribe(EventBus bus, String topic) {
    // The first event may have any number, because a subscriber can join a running flood.
    var next = new AtomicLong(-1);
    var unused =
        bus.topic(topic, Codec.bytes())
            .subscribe(
                event -> {
                  long number = event.value().beLong(0);
                  long expected = next.getAndSet(number + 1);
                  if (expected >= 0 && number != expected) {
                    failure.compareAndSet(
                        "", topic + " delivered event " + number + " instead of " + expected);
                  }
                  received.incrementAndGet();
                });
  }
}
