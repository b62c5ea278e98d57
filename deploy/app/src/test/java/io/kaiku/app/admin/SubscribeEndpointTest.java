package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class SubscribeEndpointTest {
  private static final int EVENTS = 100;
  private static final String SMALL_CACHE = "kaiku.gossipsub.ordering.cache-bytes = 256KiB";

  @Test
  void aClientLearnsHowManyEventsCouldNotBeRecovered() throws Exception {
    try (var publisher = bus();
        var witness = bus();
        var isolated = bus();
        var server = serve(isolated)) {
      var request =
          HttpRequest.newBuilder(URI.create(server.url()).resolve("/api/topics/orders/events"))
              .build();
      try (var lines = HttpClient.newHttpClient().send(request, BodyHandlers.ofLines()).body()) {
        Wait.value(isolated.peer().topic("orders").ready(0, Duration.ofSeconds(60)));
        publishBeyondTheCache(publisher, witness);

        connect(isolated, publisher);

        var fields =
            lines
                .filter(line -> line.startsWith("event: ") || line.startsWith("data: "))
                .iterator();
        assertThat(fields.next()).isEqualTo("event: missed");
        var missed = data(fields.next());
        assertThat(missed.path("topic").asText()).isEqualTo("orders");
        assertThat(missed.path("count").asLong()).isBetween(1L, EVENTS - 1L);
        assertThat(fields.next()).isEqualTo("event: message");
        assertThat(data(fields.next()).path("sequence").asLong())
            .isEqualTo(missed.path("count").asLong() + 1);
      }
    }
  }

  private static void publishBeyondTheCache(EventBus publisher, EventBus witness) {
    witness.topic("orders", Codec.utf8()).subscribe(event -> {});
    connect(witness, publisher);
    var orders = publisher.topic("orders", Codec.utf8());
    Wait.value(orders.ready());
    for (int i = 0; i < EVENTS; i++) {
      Wait.value(orders.publish("x".repeat(10_000)));
    }
  }

  private static void connect(EventBus from, EventBus to) {
    Wait.value(from.peer().connect(to.peer().addresses().getFirst()));
  }

  private static JsonNode data(String line) {
    return KaikuProcess.json(line.substring("data: ".length()));
  }

  private static EventBus bus() {
    return EventBus.builder().listen(CommandPeer.LOOPBACK).config(SMALL_CACHE).startBlocking();
  }

  private static AdminServer serve(EventBus bus) {
    var route =
        new HttpRoute("GET", "/api/topics/{topic}/events", new SubscribeEndpoint(bus)::serve);
    return AdminServer.start(AdminAddress.parse("0"), AdminAccess.openReads(null), List.of(route));
  }
}
