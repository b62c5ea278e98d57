package io.kaiku.app.perf;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.observe.KamonObserver;
import io.kaiku.streams.rpc.RequestTopic;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * The part of {@link TrainCommand} that resembles a deployment: two sites with a border node and a
 * service each, in a closed network and with observers. Its loads are limited by time, so that a
 * slow machine does not prolong the training.
 */
final class SiteTraining {
  private static final long TIMEOUT_S = 30;
  private static final double TRACED_SHARE = 0.01;
  private static final int BURST = 2_000;
  private static final int CALLS_IN_FLIGHT = 500;

  private SiteTraining() {}

  /** Sends events and then calls through the border nodes, each for about the given time. */
  static void run(Duration each) {
    try (EventBus eu = border("eu").startBlocking();
        EventBus us = border("us").seeds(addressOf(eu)).startBlocking();
        EventBus sender = service("eu", eu);
        EventBus receiver = service("us", us)) {
      var stock = receiver.requests("stock", Codec.bytes(), Codec.bytes());
      var unusedResponder = stock.respond(request -> request.value());
      flood(sender, receiver, each);
      call(sender.requests("stock", Codec.bytes(), Codec.bytes()), each);
    }
  }

  private static EventBusBuilder border(String site) {
    return member(site).config("kaiku.border.enabled = on");
  }

  private static EventBus service(String site, EventBus border) {
    return member(site)
        .seeds(addressOf(border))
        .observer(KamonObserver.create().withNewTraces(TRACED_SHARE))
        .startBlocking();
  }

  /** Returns a builder whose ticket is for a network that exists only in this JVM. */
  private static EventBusBuilder member(String site) {
    return EventBus.builder()
        .listen(CommandPeer.LOOPBACK)
        .dataCentre(site)
        .config("kaiku.trust.home = off");
  }

  private static String addressOf(EventBus bus) {
    return PerfPeers.address(bus.peer());
  }

  private static void flood(EventBus sender, EventBus receiver, Duration time) {
    var counter = new EventCounter();
    var unusedSubscription =
        receiver.topic("orders", Codec.bytes()).consumer().start(message -> counter.add());
    var topic = sender.topic("orders", Codec.bytes());
    var found = new CompletableFuture<Boolean>();
    var unusedListener =
        topic
            .raw()
            .onPeers(
                now -> {
                  if (!now.peers().isEmpty()) {
                    found.complete(true);
                  }
                });
    // A publisher looks for subscribers only after it has published.
    var unusedProbe = topic.publish(Bytes.EMPTY);
    CommandFutures.await(found, "finding the subscriber", TIMEOUT_S);
    List<Bytes> payloads =
        List.of(random(128), random(1_024), Bytes.utf8("{\"sku\": \"tea\"}".repeat(64)));
    long endNanos = System.nanoTime() + time.toNanos();
    int bursts = 0;
    do {
      Bytes payload = payloads.get(bursts++ % payloads.size());
      for (int i = 0; i < BURST; i++) {
        var unused = topic.publish(payload);
      }
      counter.await(BURST);
    } while (System.nanoTime() - endNanos < 0);
  }

  private static void call(RequestTopic<Bytes, Bytes> stock, Duration time) {
    Bytes request = random(128);
    long endNanos = System.nanoTime() + time.toNanos();
    do {
      CommandFutures.await(stock.request(request), "calling", TIMEOUT_S);
      var calls =
          Stream.generate(() -> stock.request(request).toCompletableFuture())
              .limit(CALLS_IN_FLIGHT)
              .toArray(CompletableFuture<?>[]::new);
      CommandFutures.await(CompletableFuture.allOf(calls), "calling", TIMEOUT_S);
    } while (System.nanoTime() - endNanos < 0);
  }

  private static Bytes random(int size) {
    byte[] content = new byte[size];
    new SplittableRandom(size).nextBytes(content);
    return Bytes.wrap(content);
  }
}
