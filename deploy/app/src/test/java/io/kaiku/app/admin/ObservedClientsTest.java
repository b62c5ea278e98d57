package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.nats.NatsGateway;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a node does for its HTTP and NATS clients reaches its observer, in the client's trace. */
class ObservedClientsTest {
  private static final String PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

  private final List<String> ended = new CopyOnWriteArrayList<>();
  @AutoClose private KeeperNode node;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    node = new KeeperNode(directory, "durable.keep = [orders]", () -> "");
    node.bus
        .peer()
        .runtime()
        .observe(
            operation ->
                failure -> {
                  if (failure == null && PARENT.equals(operation.headers().get("traceparent"))) {
                    ended.add(operation.spanName());
                  }
                });
    node.bus.topic("news", Codec.bytes()).subscribe(event -> {});
  }

  @Test
  void anHttpClientPublishesAndConsumes() throws IOException {
    node.send("POST", "/api/topics/news/events", "tea", "traceparent", PARENT);
    node.send("POST", "/api/durable/orders/events", "tea", "traceparent", PARENT);

    try (var billing = node.open("/api/durable/orders/subscriptions/billing/events")) {
      assertThat(billing.next("message").at("/headers/traceparent").asText()).isEqualTo(PARENT);
      awaitEnded("publish news", "process news", "publish orders", "process orders");
    }
  }

  @Test
  void aNatsClientPublishesRequestsAndSubscribes() throws IOException {
    node.bus.requests("prices", Codec.utf8(), Codec.utf8()).respond(request -> "7");
    String headers = "NATS/1.0\r\ntraceparent: " + PARENT + "\r\n\r\n";
    String message = " " + headers.length() + " " + headers.length() + "\r\n" + headers + "\r\n";
    String commands =
        "CONNECT {\"headers\":true}\r\nSUB _INBOX.a 1\r\nSUB alerts 2\r\n"
            + ("HPUB news" + message)
            + ("HPUB prices _INBOX.a" + message);
    try (var gateway = NatsGateway.builder(node.bus).listen("0").allowAnonymous().start();
        var client =
            new Socket(InetAddress.getLoopbackAddress(), gateway.urls().getFirst().getPort())) {
      client.getOutputStream().write(commands.getBytes(UTF_8));
      awaitEnded("publish news", "process news", "request prices", "respond prices");
      ended.clear();

      node.send("POST", "/api/topics/alerts/events", "fire", "traceparent", PARENT);

      awaitEnded("publish alerts", "process alerts");
    }
  }

  private void awaitEnded(String... spans) {
    Wait.untilAsserted(() -> assertThat(ended).containsExactlyInAnyOrder(spans));
  }
}
