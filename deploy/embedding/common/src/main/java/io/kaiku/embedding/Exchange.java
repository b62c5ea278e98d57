package io.kaiku.embedding;

import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Sends a JSON event in each direction between a host's bus and a second bus, over loopback. */
final class Exchange {
  static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";
  static final String TCP = "/ip4/127.0.0.1/tcp/0";

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  record Order(String id, Instant placed) {}

  private Exchange() {}

  /** Exchanges the events and prints the transport that carried them, or throws. */
  static void with(EventBus host) {
    with(host, "");
  }

  /** Does the same with additional settings for the second bus. */
  static void with(EventBus host, String settings) {
    String seed = host.peer().addresses().getFirst().toString();
    try (EventBus other =
        EventBus.builder().listen().seeds(seed).config(settings).startBlocking()) {
      await(other.peer().seeded());
      send("requests", other, host);
      send("replies", host, other);
      List<String> transports =
          await(other.peer().peers()).stream()
              .flatMap(peer -> peer.connections().stream())
              .map(Exchange::transport)
              .distinct()
              .toList();
      System.out.println("exchanged events over " + transports);
    }
  }

  private static void send(String topic, EventBus from, EventBus to) {
    CompletableFuture<Order> received = new CompletableFuture<>();
    to.topic(topic, Codec.json(Order.class)).subscribe(event -> received.complete(event.value()));
    EventTopic<Order> orders = from.topic(topic, Codec.json(Order.class));
    orders.subscribe(event -> {});
    await(orders.ready(1, TIMEOUT));
    Order sent = new Order("42", Instant.EPOCH);
    await(orders.publish(sent));
    if (!await(received).equals(sent)) {
      throw new IllegalStateException("sent " + sent + ", but received " + received.join());
    }
  }

  private static String transport(RemotePeer.Link connection) {
    return connection.address().toString().contains("/quic-v1") ? "QUIC" : "TCP";
  }

  /** Avoids {@code orTimeout}, whose JVM-wide timer thread would retain this class loader. */
  static <T> T await(CompletionStage<T> stage) {
    try {
      return stage.toCompletableFuture().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    } catch (ExecutionException | TimeoutException e) {
      throw new IllegalStateException(e);
    }
  }
}
